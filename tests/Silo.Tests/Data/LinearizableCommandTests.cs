using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using OrleansKv.Commands.Processes;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;

namespace OrleansKv.Silo.Data;

/// <summary>The commands for keys and locks in linearizable buckets.</summary>
public sealed partial class LinearizableCommandTests(LinearizableCommandTests.Nodes nodes) : IClassFixture<LinearizableCommandTests.Nodes>
{
    private readonly string _name = Guid.NewGuid().ToString("N");

    [Fact]
    public async Task A_plain_bucket_takes_ids_too()
    {
        await EndsWithAsync(0, "put", _name, "k", "1", "--id", "a");
        await EndsWithAsync(0, "delete", _name, "k");
        await EndsWithAsync(0, "put", _name, "k", "1", "--id", "a");
        await EndsWithAsync(1, "put", _name, "k", "2", "--id", "a");
        await EndsWithAsync(3, "get", _name, "k");
    }

    [Fact]
    public async Task Writes_show_revisions_and_take_conditions_and_ids()
    {
        await EndsWithAsync(1, "put", _name, "k", "1", "--if-revision", "1");
        await EndsWithAsync(0, "bucket", _name, "consistency=linearizable");
        var first = await RevisionAsync("put", _name, "k", "1", "--if-absent", "--id", "a");
        var second = await RevisionAsync("put", _name, "k", "5", "--if-revision", first);
        Assert.Equal(first, await RevisionAsync("put", _name, "k", "1", "--if-absent", "--id", "a"));
        await EndsWithAsync(5, "put", _name, "k", "9", "--if-revision", first);
        await EndsWithAsync(5, "delete", _name, "k", "--if-revision", "1");
        await EndsWithAsync(2, "delete", _name, "k", "--if-revision", "0");
        Assert.Equal(second, await RevisionAsync("get", _name, "k"));
        Assert.Equal("6\n", (await EndsWithAsync(0, "increment", _name, "k")).Text);
        await EndsWithAsync(0, "delete", _name, "k", "--if-revision", await RevisionAsync("touch", _name, "k", "--ttl", "1h", "--id", "t"));
        await EndsWithAsync(3, "get", _name, "k");
    }

    [Fact]
    public async Task A_locked_command_has_its_streams_its_token_and_its_exit_code()
    {
        var (code, output, error) = await Locked("cat; yes | head -1; echo $KV_FENCING_TOKEN >&2; exit 42").RunAsync("in");
        Assert.Equal((42, "iny\n"), (code, output));
        Assert.Matches(@"^\d+\n$", error);
        await EndsWithAsync(3, "get", "locks", _name);
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_held_lock_keeps_others_out_until_a_signal_ends_its_command()
    {
        using var holder = Locked("trap 'exit 9' TERM; sleep 60 & echo $!; wait").Start();
        var child = await IdAsync(holder);
        var (code, output, _) = await Locked("echo ran", "--wait", "0").RunAsync();
        Assert.Equal((5, ""), (code, output));
        await new ChildProgram("sh", "-c", $"kill {holder.Id}").SucceedAsync();
        await holder.WaitForExitAsync();
        Assert.Equal((9, true), (holder.ExitCode, HasEnded(child)));
        await EndsWithAsync(3, "get", "locks", _name);
    }

    [Fact]
    public async Task A_lost_lock_ends_even_a_detached_child_that_ignores_signals()
    {
        using var holder = Locked("trap '' TERM; (setsid sleep 60 & echo $!); sleep 60", "--lease", "4s").Start();
        var child = await IdAsync(holder);
        await EndsWithAsync(0, "delete", "locks", _name);
        await holder.WaitForExitAsync();
        Assert.Equal((7, true), (holder.ExitCode, HasEnded(child)));
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_command_dies_with_the_holder_of_its_lock()
    {
        using var holder = Locked("trap 'echo passed' USR1; sleep 60 & echo $!; wait; wait").Start();
        var child = await IdAsync(holder);
        // The holder passes signals on only once it guards the command.
        await new ChildProgram("sh", "-c", $"kill -USR1 {holder.Id}").SucceedAsync();
        Assert.Equal("passed", await holder.StandardOutput.ReadLineAsync());
        holder.Kill();
        await Eventually.TrueAsync(() => Task.FromResult(HasEnded(child)), "the command has ended");
    }

    private static bool HasEnded(int id) => Programs.StateOf(id) is null or 'Z';

    private static async Task<int> IdAsync(Process holder) => int.Parse(
        await holder.StandardOutput.ReadLineAsync() ?? await holder.StandardError.ReadToEndAsync(), CultureInfo.InvariantCulture);

    /// <summary>In a process of its own: the command handles the signals and the children of its process.</summary>
    private ChildProgram Locked(string script, params string[] options) =>
        new(["dotnet", Programs.Node, "lock", _name, "--url", nodes.Up.Url, .. options, "--", "sh", "-c", script]);

    private async Task<string> RevisionAsync(params string[] args) =>
        JsonElement.Parse((await EndsWithAsync(0, [.. args, "--json"])).Text).GetProperty("revision").GetRawText();

    private async Task<CommandRun.Result> EndsWithAsync(int code, params string[] args)
    {
        var result = await CommandRun.RunAsync(nodes.Up.Url, [], isTerminal: false, args);
        Assert.True(code == result.Code, $"{string.Join(' ', args)} ended with {result.Code}: {result.Error}");
        return result;
    }

    public sealed class Nodes : IAsyncLifetime
    {
        internal UpApplication Up { get; private set; } = null!;

        public async Task InitializeAsync() =>
            Up = await UpApplication.StartAsync(new UpSettings(3, 0, StoreSettings.Memory), CancellationToken.None);

        public async Task DisposeAsync() => await Up.DisposeAsync();
    }
}
