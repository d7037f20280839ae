using OrleansKv.Commands.Data;
using OrleansKv.Commands.Plans;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Commands.Kubernetes;

/// <summary><c>kubernetes</c>: what the pods of the Helm chart run before a node starts or stops, and before a shrink.</summary>
internal static class KubernetesCommand
{
    private const string NameVariable = "Kv__Node__Name";

    public static Command Create(TextWriter output, TextWriter error) =>
        new("kubernetes", "Runs in the pods of the Helm chart; see docs/operate/kubernetes.md.")
        {
            Zone(output), Shrink(output), BeforeStop(error),
        };

    /// <summary>The zone of a worker; empty if it has no such label.</summary>
    /// <exception cref="CommandException">Kubernetes does not tell.</exception>
    public static async Task<string> ReadZoneAsync(KubernetesApi kubernetes, string worker, string label, CancellationToken token)
    {
        try
        {
            var found = await kubernetes.FindWorkerAsync(worker, token) ?? throw new CommandException($"There is no worker '{worker}'.");
            return found.Metadata.Labels?.GetValueOrDefault(label) ?? "";
        }
        catch (Exception exception) when (exception is HttpRequestException or JsonException or TaskCanceledException)
        {
            throw new CommandException($"Kubernetes does not tell the zone of '{worker}': {exception.Message}", ExitCode.Unavailable);
        }
    }

    private static Command Zone(TextWriter output)
    {
        var file = new Argument<FileInfo>("FILE") { Description = "The file for Kv:Node:ZoneFile." };
        var worker = new Option<string>("--worker") { Description = "The pod's spec.nodeName.", Required = true };
        var label = new Option<string>("--label")
        {
            Description = "The worker's label that names its zone.",
            DefaultValueFactory = static _ => "topology.kubernetes.io/zone",
        };
        var command = Symbols.Command("zone", "Writes the zone of the pod's worker to a file.", [file, worker, label]);
        command.SetAction(async (parsed, token) =>
        {
            using var kubernetes = KubernetesApi.OfPod();
            var zone = await ReadZoneAsync(kubernetes, parsed.GetValue(worker)!, parsed.GetValue(label)!, token);
            await File.WriteAllTextAsync(parsed.GetValue(file)!.FullName, zone, token);
            await output.WriteLineAsync(zone.Length > 0 ? $"zone: {zone}" : $"The worker has no label {parsed.GetValue(label)}.");
        });
        return command;
    }

    private static Command Shrink(TextWriter output)
    {
        var size = Symbols.Number("--replicas", "The StatefulSet's new size.", 3, 1, HashRing.MaxMembers);
        (size.DefaultValueFactory, size.Required) = (null, true);
        var command = Symbols.Command("shrink", "Lets the nodes leave whose pods a smaller StatefulSet would not have, and waits.", [size]);
        var door = DoorOptions.OfCluster(command);
        command.SetAction((parsed, token) =>
        {
            var at = door.Read(parsed);
            return at.UseAsync(
                http => new PlanSession(new(http), at, output).ResizeAsync(nodes => Resizing.Below(parsed.GetValue(size), nodes), token),
                token);
        });
        return command;
    }

    private static Command BeforeStop(TextWriter error)
    {
        var command = new Command("before-stop", "Waits until the pod may stop. Its node leaves first if the StatefulSet has shrunk.");
        var door = DoorOptions.OfCluster(command);
        command.SetAction(async (parsed, token) =>
        {
            if (Environment.GetEnvironmentVariable(NameVariable) is not { } name || Resizing.NumberOf(name) is null)
                throw new CommandException($"{NameVariable} must be the name of a StatefulSet's pod.", ExitCode.WrongCommandLine);
            using var kubernetes = KubernetesApi.OfPod();
            using var node = door.Read(parsed).Connect();
            // Longer than a plan takes, and short enough to notice a node that is frozen.
            node.Timeout = TimeSpan.FromSeconds(20);
            await new StopGuard(name, kubernetes, node, error, TimeProvider.System).RunAsync(token);
        });
        return command;
    }
}
