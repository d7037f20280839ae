using System.IO.MemoryMappedFiles;

namespace OrleansKv.Faults;

/// <summary>Slows or stops the calls on a directory's files, in processes that start with <see cref="Variables"/>.</summary>
internal sealed class SlowDisk : IDisposable
{
    // The layout of the switch in slow-disk.c: each kind of call has a delay, and a count of the calls that met it.
    private const int Writes = 0, Reads = 8, Syncs = 16, Count = 4, Uncached = 24, Bytes = 28;
    private const int Forever = -1;

    private readonly MemoryMappedFile _file;
    private readonly MemoryMappedViewAccessor _switch;

    /// <param name="library">What <see cref="Compile"/> returned.</param>
    /// <param name="directory">The directory. Its switch is put beside it.</param>
    public SlowDisk(string library, string directory)
    {
        var path = $"{Directory.CreateDirectory(directory).FullName}.switch";
        _file = MemoryMappedFile.CreateFromFile(path, FileMode.Create, null, Bytes);
        _switch = _file.CreateViewAccessor();
        Variables = new() { ["LD_PRELOAD"] = library, ["SLOW_DISK_SWITCH"] = path, ["SLOW_DISK_DIRECTORY"] = directory };
    }

    public Dictionary<string, string> Variables { get; }

    /// <summary>How many calls have had to wait. It shows that a fault has reached the process.</summary>
    public int DelayedCalls => _switch.ReadInt32(Writes + Count) + _switch.ReadInt32(Reads + Count) + _switch.ReadInt32(Syncs + Count);

    /// <summary>How many reads were told that the system's cache lacks their data.</summary>
    public int UncachedReads => _switch.ReadInt32(Uncached);

    /// <summary>Builds the library in a directory, and returns its path.</summary>
    public static string Compile(string directory)
    {
        var (source, library) = (Path.Combine(directory, "slow-disk.c"), Path.Combine(directory, "slow-disk.so"));
        using var text = new StreamReader(typeof(SlowDisk).Assembly.GetManifestResourceStream("slow-disk.c")!);
        File.WriteAllText(source, text.ReadToEnd());
        Shell.Run("""gcc -O2 -U_FORTIFY_SOURCE -shared -fPIC -o "$1" "$2" -ldl""", library, source);
        return library;
    }

    public void DelayWrites(TimeSpan delay) => _switch.Write(Writes, (int)delay.TotalMilliseconds);

    public void DelayReads(TimeSpan delay) => _switch.Write(Reads, (int)delay.TotalMilliseconds);

    /// <summary>No write, sync or read returns until the disk heals.</summary>
    public void Hang() => SetAll(Forever);

    public void Heal() => SetAll(0);

    public void Dispose()
    {
        _switch.Dispose();
        _file.Dispose();
    }

    private void SetAll(int delay)
    {
        foreach (var calls in new[] { Writes, Reads, Syncs }) _switch.Write(calls, delay);
    }
}
