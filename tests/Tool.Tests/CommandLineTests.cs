using System.Net;
using System.Net.Sockets;

namespace OrleansKv.Tool;

/// <summary>What people and their scripts type keeps working from release to release.</summary>
public sealed class CommandLineTests
{
    /// <summary>Each command with each option that the help of an earlier release has.</summary>
    public static TheoryData<string> Released =>
    [
        // Of 6c9cf6a.
        "up --nodes 5 --port 8080 --data data --store log --fsync always --faults",
        "up --store postgres --fsync never",
        "up --store memory --fsync interval:250ms",
        "store check DIR",
        "store stats DIR",
        "node start NAME --weight 2 --zone Z --port 8080",
        "node kill NAME --port 8080",
        "node restart NAME --port 8080",
        "node pause NAME",
        "node resume NAME",
        "node cut NAME",
        "node heal NAME",
        "node wipe NAME",
        "node join NAME --weight 2 --zone Z",
        "node leave NAME",
        "node remove NAME",
        "node replace NAME --by OTHER",
        "node weight NAME 2",
        "node plan",
        "node plan ID",
        "node commit ID",
        "node cancel ID",
        "node status",
        "cluster up --nodes 5 --postgres CONN --port 8080 --data data/cluster --detach",
        "cluster up --silo-port 11111 --gateway-port 30000 --postgres-port 54329 --fsync always",
        "cluster stop",
        "cluster stop NAME --data data/cluster",
        "cluster status",
        "cluster status --port 8080 --nodes 3 --detach",
        "cluster kill NAME",
        "cluster restart NAME",
        "cluster freeze NAME",
        "cluster thaw NAME",
        "drill --nodes 5 --connections 64 --seconds-per-step 10 --seed 1 --faults kill pause cut wipe --plain",
        "drill --story changes --connections 64 --seconds-per-step 10 --seed 1 --plain",
        "help",
        // Later ones.
        "node join NAME --now --port 8080",
        "cluster add NAME --weight 2 --zone Z",
        "cluster remove NAME --yes",
        "backup DIR --data data --port 8080",
        "restore DIR DIR --port 8080",
        "drill --story failures",
    ];

    [Theory]
    [MemberData(nameof(Released))]
    public void Every_command_line_of_an_earlier_release_is_understood(string line)
    {
        var parsed = ToolCommandLine.Create(TextWriter.Null, TextWriter.Null).Parse(line.Split(' '));

        Assert.Empty(parsed.Errors);
        Assert.Empty(parsed.UnmatchedTokens);
        Assert.NotNull(parsed.CommandResult.Command.Action);
    }

    [Theory]
    [InlineData(0, "")]
    [InlineData(0, "help")]
    [InlineData(0, "--help")]
    [InlineData(0, "-h")]
    [InlineData(2, "frobnicate")]
    [InlineData(2, "up --nodes none")]
    [InlineData(2, "up --frobnicate")]
    [InlineData(2, "node")]
    [InlineData(2, "node frobnicate node-1")]
    [InlineData(2, "node kill")]
    [InlineData(2, "node kill a/b")]
    [InlineData(2, "node kill node-1 --port none")]
    [InlineData(2, "node kill node-1 --weight 2")]
    [InlineData(2, "node start node-1 --weight none")]
    [InlineData(2, "node replace node-1")]
    [InlineData(2, "cluster")]
    [InlineData(2, "cluster frobnicate")]
    [InlineData(2, "cluster up --frobnicate")]
    [InlineData(1, "cluster up --nodes")]
    [InlineData(1, "cluster up --nodes none")]
    [InlineData(1, "cluster up --no-postgres --postgres-port 54329")]
    [InlineData(1, "cluster kill")]
    [InlineData(1, "cluster add postgres")]
    [InlineData(2, "drill --nodes 2")]
    [InlineData(2, "store frobnicate")]
    public async Task A_command_ends_with_the_code_of_earlier_releases(int code, string line) =>
        Assert.Equal(code, await ToolCommandLine.RunAsync(line.Split(' ', StringSplitOptions.RemoveEmptyEntries), TextWriter.Null, TextWriter.Null));

    [Fact]
    public async Task A_node_command_says_so_where_no_cluster_runs()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var port = ((IPEndPoint)listener.LocalEndpoint).Port;
        listener.Stop();
        using var error = new StringWriter();

        Assert.Equal(1, await ToolCommandLine.RunAsync(["node", "kill", "node-1", "--port", $"{port}"], TextWriter.Null, error));
        Assert.Equal($"kv: nothing listens on port {port}.\n", error.ToString());
    }

    [Fact]
    public async Task An_unknown_command_is_named_and_the_help_follows()
    {
        using var error = new StringWriter();

        await ToolCommandLine.RunAsync(["frobnicate"], TextWriter.Null, error);

        Assert.StartsWith("kv: unknown command 'frobnicate'.\n\nUsage: ", error.ToString(), StringComparison.Ordinal);
    }
}
