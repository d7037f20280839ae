using OrleansKv.Client.Api;
using OrleansKv.Client.Api.Access.Hot;
using OrleansKv.Commands.Data.Screen;
using Spectre.Console;

namespace OrleansKv.Commands.Data.Access;

/// <summary><c>kv hot</c>: the keys that are requested most at a front door.</summary>
internal static class HotCommand
{
    public static Command Create(DataConsole console)
    {
        var seconds = new Option<int>("--seconds")
        {
            Description = "How long requests are counted, 1 to 60.",
            DefaultValueFactory = static _ => 10,
        };
        var limit = new Option<int>("--limit") { Description = "How many keys are shown, 1 to 100.", DefaultValueFactory = static _ => 20 };
        var json = DataCommand.Json();
        const string description = "Counts for some seconds which keys are requested most, and shows them.";
        return DataCommand.Create("hot", description, [seconds, limit, json], console, async (parsed, cluster, cancellationToken) =>
        {
            var path = string.Create(
                CultureInfo.InvariantCulture, $"v1/cluster/hot?seconds={parsed.GetValue(seconds)}&limit={parsed.GetValue(limit)}");
            var body = await KeysCommand.SendAsync(cluster.Http, HttpMethod.Get, path, null, cancellationToken);
            var hot = JsonSerializer.Deserialize(body, ApiJson.Default.HotKeysDocument)!;
            if (parsed.GetValue(json)) await console.WriteJsonAsync(body, cancellationToken);
            else await console.ShowAsync(screen => screen.Write(TableOf(hot)), cancellationToken);
            return ExitCode.Done;
        });
    }

    private static Table TableOf(HotKeysDocument hot)
    {
        var table = DataConsole.TableOf("requests/s", "bucket", "key");
        table.Columns[0].RightAligned();
        foreach (var key in hot.Keys)
            table.AddRow(new Text(RateOf(key)), new Text(key.Bucket), new Text(TerminalText.OneLine(key.Key)));
        return table;
    }

    private static string RateOf(HotKeyDocument key) => key.AtLeast == key.PerSecond
        ? string.Create(CultureInfo.InvariantCulture, $"{key.PerSecond:0.0}")
        : string.Create(CultureInfo.InvariantCulture, $"{key.AtLeast:0.0} to {key.PerSecond:0.0}");
}
