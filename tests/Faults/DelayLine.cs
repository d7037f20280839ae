using System.Collections.Concurrent;
using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;

namespace OrleansKv.Faults;

/// <summary>A TUN device that returns each packet after a delay. It stands in for netem, which not every kernel has.</summary>
internal sealed class DelayLine : IDisposable
{
    public const string Device = "delay";
    private const nuint TunSetInterface = 0x400454ca;
    private readonly BlockingCollection<(long Arrival, byte[] Bytes)> _packets = [];
    private readonly NetworkNamespace _namespace;
    private readonly FileStream _device;
    private readonly Task _relay;

    public DelayLine(NetworkNamespace space, TimeSpan delay)
    {
        _namespace = space;
        _device = space.Inside(static () => new FileStream("/dev/net/tun", FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite, 0));
        // A struct ifreq: the name, the flag IFF_TUN, and padding.
        byte[] request = [.. Encoding.ASCII.GetBytes(Device.PadRight(16, '\0')), .. BitConverter.GetBytes((short)1), .. new byte[22]];
        if (Control(_device.SafeFileHandle, TunSetInterface, request) != 0) throw new Win32Exception();
        space.Run($"ip link set dev {Device} up");
        _relay = Task.WhenAll(
            Task.Factory.StartNew(Receive, TaskCreationOptions.LongRunning),
            Task.Factory.StartNew(() => Send(delay), TaskCreationOptions.LongRunning));
    }

    public void Dispose()
    {
        // Nothing else ends a blocked read. The relay fails by it, which WaitAny does not rethrow.
        _namespace.Run($"ip link delete dev {Device}");
        _packets.CompleteAdding();
        Task.WaitAny(_relay);
        _device.Dispose();
    }

    private void Receive()
    {
        var buffer = new byte[ushort.MaxValue];
        while (_device.Read(buffer) is > 0 and var length) _packets.Add((Stopwatch.GetTimestamp(), buffer[..length]));
    }

    private void Send(TimeSpan delay)
    {
        foreach (var (arrival, bytes) in _packets.GetConsumingEnumerable())
        {
            var left = delay - Stopwatch.GetElapsedTime(arrival);
            if (left > TimeSpan.Zero) Thread.Sleep((int)Math.Ceiling(left.TotalMilliseconds));
            _device.Write(bytes);
        }
    }

    [DllImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static extern int Control(SafeHandle file, nuint request, byte[] argument);
}
