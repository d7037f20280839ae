using OrleansKv.Client.Api;
using OrleansKv.Commands.Data.Screen;

namespace OrleansKv.Commands.Data.Status;

/// <summary><c>kv pace</c>: how fast nodes move data.</summary>
internal static class PaceCommand
{
    public static Command Create(DataConsole console)
    {
        var pace = new Argument<string>("PERCENT") { Description = "1 to 100, or auto to follow the clients' latency." };
        const string description = "Sets the share of time that each node gives to repair and rebalancing, until it restarts.";
        return DataCommand.Create("pace", description, [pace], console, async (parsed, cluster, cancellationToken) =>
        {
            var text = parsed.GetValue(pace);
            var isFixed = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var percent)
                && percent is >= 1 and <= 100;
            if (!isFixed && text != "auto") throw new CommandException("The pace is 1 to 100, or auto.", ExitCode.WrongCommandLine);
            var set = await cluster.Http.CallAsync(
                new(HttpMethod.Post, isFixed ? $"v1/cluster/pace?percent={text}" : "v1/cluster/pace"), cancellationToken,
                static status => ($"The cluster answers {status}: does its release have a pace?", Failures.ExitCodeOf(status)))
                .ReadAsync(ApiJson.Default.PaceDocument);
            await console.SayAsync((isFixed ? $"The pace is {percent} %" : "The pace is automatic") + (set.Unreached.IsEmpty ? "."
                : $", except on nodes that did not answer: {string.Join(", ", set.Unreached)}."));
            return set.Unreached.IsEmpty ? ExitCode.Done : ExitCode.Unavailable;
        });
    }
}
