using System.Globalization;

namespace OrleansKv.Time;

/// <summary>A machine's time since its boot, which nobody can set.</summary>
internal interface IUptime
{
    /// <summary>Readings compare between processes with the same id. Null if the system has none.</summary>
    string? BootId { get; }

    TimeSpan Read();
}

/// <summary>
/// The monotonic clock, checked against the kernel's uptime on Linux. That also counts a suspension, and tells a process that stood
/// still from one whose monotonic clock has jumped.
/// </summary>
internal sealed class MachineUptime(TimeProvider machine, Func<string, string?> readFile) : IUptime
{
    /// <summary>Some containers show whole seconds.</summary>
    private static readonly TimeSpan Resolution = TimeSpan.FromSeconds(1.5);

    private readonly Lock _lock = new();
    private TimeSpan _correction;

    public static MachineUptime System { get; } = new(TimeProvider.System, TryRead);

    public string? BootId { get; } = readFile("/proc/sys/kernel/random/boot_id")?.Trim();

    public TimeSpan Read()
    {
        lock (_lock)
        {
            var (before, text, after) = (machine.GetElapsedTime(0), readFile("/proc/uptime"), machine.GetElapsedTime(0));
            if (!double.TryParse(text?.Split(' ')[0], CultureInfo.InvariantCulture, out var seconds)) return after + _correction;
            var kernel = TimeSpan.FromSeconds(seconds);
            if ((after - before).Duration() > Resolution) return kernel;
            if ((kernel - after - _correction).Duration() > Resolution) _correction = kernel - after;
            return after + _correction;
        }
    }

    private static string? TryRead(string path)
    {
        try
        {
            return OperatingSystem.IsLinux() && File.Exists(path) ? File.ReadAllText(path) : null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // A sandbox may hide the file. The monotonic clock then serves alone.
            return null;
        }
    }
}
