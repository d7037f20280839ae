using System.ComponentModel;
using System.Runtime.InteropServices;

namespace OrleansKv.Faults;

/// <summary>Makes a process stand still for 400 of each 500 ms, until this is disposed.</summary>
internal sealed class Stutter : IDisposable
{
    private const int Continue = 18, Stop = 19;
    private static readonly TimeSpan Still = TimeSpan.FromMilliseconds(400), Running = TimeSpan.FromMilliseconds(100);

    private readonly ManualResetEventSlim _ended = new();
    private readonly Task _signals;

    public Stutter(int process) => _signals = Task.Factory.StartNew(() => Run(process), TaskCreationOptions.LongRunning);

    public void Dispose()
    {
        _ended.Set();
        _signals.GetAwaiter().GetResult();
        _ended.Dispose();
    }

    private void Run(int process)
    {
        do
        {
            if (Signal(process, Stop) != 0) throw new Win32Exception();
            _ended.Wait(Still);
            if (Signal(process, Continue) != 0) throw new Win32Exception();
        }
        while (!_ended.Wait(Running));
    }

    [DllImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static extern int Signal(int process, int signal);
}
