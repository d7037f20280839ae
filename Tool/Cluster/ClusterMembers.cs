using System.Net.Http.Json;
using OrleansKv.Commands;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Data.Access;
using OrleansKv.Commands.Data.Status;
using OrleansKv.Commands.Plans;
using OrleansKv.Commands.Processes;
using OrleansKv.Commands.Up;

namespace OrleansKv.Tool.Cluster;

/// <summary>Adds a node to a running cluster, or removes it.</summary>
internal sealed class ClusterMembers(LocalCluster cluster, string name, TextWriter output)
{
    private const int AnswerSeconds = 15;
    private readonly ClusterDirectory _files = cluster.Files;
    private readonly ClusterProcess _node = cluster.Files[name];
    private readonly string? _key = ToolKey.Read(null);
    private readonly string _command = $"{TypedCommand.Name} cluster";

    public async Task AddAsync(string? program, string[] more, CancellationToken stopping)
    {
        var settings = await cluster.RunningAsync();
        if (_node.Exists)
        {
            if (!_node.IsRunning)
                throw new CommandException($"{name} is a node of this cluster and does not run: {_command} restart {name} starts it.");
            if (await AskAsync(settings.Port) is { Role: "member" })
                throw new CommandException($"{name} is a node of this cluster already.");
            await ChangeRingAsync("join", settings, stopping);
            return;
        }
        await cluster.CheckProgramAsync(program ??= settings.Silo);
        settings = await cluster.RunningAsync() with { Silo = program };
        var place = _files.Nodes.Max(static node => node.Place) + 1;
        int[] rows = [settings.Port, settings.SiloPort - 1, settings.GatewayPort - 1];
        while (!rows.All(row => NodePorts.IsFree(row + place))) place++;
        _files.WriteNode(settings, name, place, more);
        _files.Nodes = [.. _files.Nodes, (name, place, more)];
        _files.WriteClustering(settings);
        try
        {
            await cluster.StartAsync([_node], stopping);
            output.WriteLine($"{name}: ready, {_node.Url}");
            // Any node may get the plan, so all that answer must have heard of the new one.
            await Task.WhenAll(_files.Nodes.Select(other => Programs.UntilAsync(
                async () => await AskAsync(settings.Port + other.Place) is null or { Status: "up", Belief.Status: "alive" },
                AnswerSeconds, stopping)));
            await ChangeRingAsync("join", settings, stopping);
        }
        catch
        {
            // A node that is a member by now, or may be one, stays.
            if (await AskAsync(settings.Port) is { Role: not "member" }) await _files.ForgetAsync(_node, settings);
            throw;
        }
    }

    public async Task RemoveAsync(bool isConfirmed)
    {
        var settings = await cluster.RunningAsync();
        if (!_files.Nodes.Exists(node => node.Name == name))
            throw new CommandException($"there is no node {name} in this cluster: {_command} status lists them.");
        var state = await AskAsync(settings.Port) ?? throw new CommandException(
            $"the front door does not answer, and has to say what {name} is to the cluster: see {_command} status.");
        if (state.Role != "spare")
            await (_node.IsRunning ? ChangeRingAsync("leave", settings, CancellationToken.None) : GiveUpAsync(settings, isConfirmed));
        await _files.ForgetAsync(_node, settings);
        output.WriteLine($"{name}: removed");
    }

    private async Task GiveUpAsync(ClusterSettings settings, bool isConfirmed)
    {
        output.WriteLine(
            $"{name} does not run. If it is removed, the others copy what it had from each other, and it can never come back: "
            + $"what only {name} has is lost.\nTo keep it, start it: {_command} restart {name}");
        if (!isConfirmed && Console.IsInputRedirected)
            throw new CommandException($"{name} was not removed: there is no terminal to ask at. Add --yes if you mean it.");
        _node.KeepDown();
        if (!isConfirmed)
        {
            Console.Error.Write("Remove it for good? (yes/no) ");
            if (Console.ReadLine()?.Trim() != "yes") throw new CommandException($"{name} was not removed.");
        }
        // The others need some seconds to see that it has ended.
        await Programs.UntilAsync(async () => await AskAsync(settings.Port) is { Status: "down" }, ClusterProcess.StopSeconds);
        await ChangeRingAsync("remove", settings, CancellationToken.None, action => isConfirmed
            ? Task.FromResult(true)
            : throw new CommandException($"{name} was not removed: this would {action}. Add --yes if you mean it."));
    }

    private Task ChangeRingAsync(
        string change, ClusterSettings settings, CancellationToken stopping, Func<string, Task<bool>>? consent = null)
    {
        var door = Door.OnPort(settings.Port) with { Key = _key };
        return door.UseAsync(
            http => new PlanSession(new(http), door, output) { Consent = consent }.CarryOutAsync(new(change, name), stopping), stopping);
    }

    /// <summary>What a front door says of the node; null without an answer. A node that it does not know is a spare.</summary>
    private async Task<NodeState?> AskAsync(int port)
    {
        using var http = (Door.OnPort(port) with { Key = _key }).Connect();
        http.Timeout = TimeSpan.FromSeconds(AnswerSeconds);
        try
        {
            var answer = await http.GetFromJsonAsync("v1/cluster/nodes", StatusJson.Default.NodeStates);
            return answer!.Nodes.FirstOrDefault(node => node.Node == name) ?? new NodeState(name, "", "spare", "down");
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException or JsonException)
        {
            return null;
        }
    }
}
