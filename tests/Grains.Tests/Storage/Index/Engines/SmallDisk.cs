using System.Diagnostics;
using OrleansKv.Storage.Index.Engines;

namespace OrleansKv.Storage.Index;

/// <summary>A file system of 16 MiB. It is mounted in a child's own namespace, so it ends with the child.</summary>
internal sealed class SmallDisk : IDisposable
{
    private readonly Process _holder;

    private SmallDisk(Process holder) => _holder = holder;

    public string Root => $"/proc/{_holder.Id}/root/mnt";

    public static SmallDisk? TryMount()
    {
        if (!OperatingSystem.IsLinux()) return null;
        const string Command = "exec unshare -Urm sh -c 'mount -t tmpfs -o size=16m none /mnt && echo mounted && read end' 2>&1";
        var start = new ProcessStartInfo("sh", ["-c", Command]) { RedirectStandardInput = true, RedirectStandardOutput = true };
        var disk = new SmallDisk(Process.Start(start)!);
        if (disk._holder.StandardOutput.ReadLine() == "mounted") return disk;
        disk.Dispose();
        return null;
    }

    public void Fill() => File.WriteAllBytes(Path.Combine(Root, "filler"), new byte[IndexDirectory.SpaceOf(Root)!.Value.Free]);

    public void Free() => File.Delete(Path.Combine(Root, "filler"));

    public void Dispose()
    {
        _holder.StandardInput.Close();
        _holder.WaitForExit();
        _holder.Dispose();
    }
}

[AttributeUsage(AttributeTargets.Method)]
public sealed class SmallDiskFactAttribute : FactAttribute
{
    public SmallDiskFactAttribute()
    {
        using var disk = SmallDisk.TryMount();
        if (disk is null) Skip = "This user cannot mount a file system in a namespace.";
    }
}
