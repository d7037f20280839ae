using System.ComponentModel;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace OrleansKv.Faults;

/// <summary>A network namespace without a name, so that the kernel removes it with its last process.</summary>
internal sealed class NetworkNamespace : IDisposable
{
    private const int CloseOnExec = 0x80000;

    // The holder outlasts Ctrl-C, because what cleans up after that still has to enter the namespace.
    private readonly Process _holder = Shell.Start("trap '' INT TERM; exec unshare --net sh -ec 'ip link set lo up; echo made; read -r _'");

    public NetworkNamespace()
    {
        // Until the holder says so, it may still be in the host's namespace.
        if (_holder.StandardOutput.ReadLine() is null) throw new IOException(_holder.StandardError.ReadToEnd());
    }

    public string Path => $"/proc/{_holder.Id}/ns/net";

    public void Run(string script) => Shell.Run("""nsenter --net="$1" sh -ec "$2" """, Path, script);

    public async ValueTask<Stream> ConnectAsync(IPEndPoint endPoint, CancellationToken cancellationToken)
    {
        var descriptor = Inside(static () => OpenSocket((int)AddressFamily.InterNetwork, (int)SocketType.Stream | CloseOnExec, 0));
        var socket = new Socket(new SafeSocketHandle(descriptor, ownsHandle: true)) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(endPoint, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Opens something in the namespace. <paramref name="open"/> must start no thread: that would stay inside.</summary>
    public T Inside<T>(Func<T> open)
    {
        using var outside = File.OpenHandle("/proc/thread-self/ns/net");
        using var inside = File.OpenHandle(Path);
        Enter(inside);
        try
        {
            return open();
        }
        finally
        {
            Enter(outside);
        }
    }

    public void Dispose() => Shell.End(_holder);

    private static void Enter(SafeHandle space)
    {
        if (SetNamespace(space, 0) != 0) throw new Win32Exception();
    }

    [DllImport("libc", EntryPoint = "setns", SetLastError = true)]
    private static extern int SetNamespace(SafeHandle file, int type);

    [DllImport("libc", EntryPoint = "socket")]
    private static extern int OpenSocket(int family, int type, int protocol);
}
