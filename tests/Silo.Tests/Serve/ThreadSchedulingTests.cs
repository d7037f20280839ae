using System.Globalization;
using OrleansKv.Silo.Export;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Serve;

public sealed class ThreadSchedulingTests : IDisposable
{
    private static readonly bool HasSlices = Environment.OSVersion.Version >= new Version(6, 12);
    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("orleanskv-scheduling-");

    public void Dispose() => _data.Delete(recursive: true);

    [Fact]
    public async Task Threads_of_a_node_run_long_without_a_break_and_only_those_of_the_disk_interrupt_them()
    {
        var ports = NodePorts.Find(3).Select(static each => each.Silo).ToArray();
        await using var node = KvProcess.Serve(
            new Dictionary<string, string> { ["DOTNET_PROCESSOR_COUNT"] = "2" }, "--Kv:Members=node-1", "--Kv:Node:Name=node-1",
            $"--Kv:Store:Directory={_data.FullName}", $"--urls=http://127.0.0.1:{ports[0]}", $"--Kv:Node:SiloPort={ports[1]}",
            $"--Kv:Node:GatewayPort={ports[2]}", $"--Kv:Clustering:PrimaryPort={ports[1]}");
        var batch = (ThreadScheduling.BatchPolicy, SliceOrNone(ThreadScheduling.LongSlice.TotalNanoseconds));
        var disk = (ThreadScheduling.UsualPolicy, SliceOrNone(ThreadScheduling.ShortSlice.TotalNanoseconds));

        await Eventually.TrueAsync(
            () => Task.FromResult(
                SchedulingOf(node, ThreadScheduling.DiskThreadName).SequenceEqual([disk, disk])
                && SchedulingOf(node, ".NET Sockets").Distinct().SequenceEqual([batch])
                && SchedulingOf(node, ".NET TP Worker").Contains(batch)),
            () => $"both threads of the disk have {disk}, and the others {batch}:\n{node.Said}");
    }

    private static double SliceOrNone(double nanoseconds) => HasSlices ? nanoseconds : 0;

    private static IEnumerable<(uint Policy, double Slice)> SchedulingOf(KvProcess node, string name) =>
        from directory in Directory.GetDirectories($"/proc/{node.Id}/task")
        where ThreadScheduling.NameOf(directory) == name
        let attributes = ThreadScheduling.Of(int.Parse(Path.GetFileName(directory), CultureInfo.InvariantCulture))
        where attributes is not null
        select (attributes.Value.Policy, SliceOrNone(attributes.Value.SliceNanoseconds));
}
