using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace OrleansKv.Storage.Files;

/// <summary>
/// The one place where blocking calls of the system leave the caller's turn: the disk has no asynchronous sync, open or
/// rename, and grains must not block. A simulated disk takes the place of all that uses it.
/// </summary>
internal static class BlockingCalls
{
    private const string Reason = "The real disk is outside of the grains' deterministic world; the simulator replaces it as a whole.";

    /// <summary>Enough for many reads to wait for the disk at once.</summary>
    private static readonly BlockingThreads Threads = new("Store calls", maxThreads: 32);

    internal static Task RunAsync(Action call) => RunAsync(() => { call(); return true; });

    internal static Task<T> RunAsync<T>(Func<T> call) => DiskThread.IsCurrent ? Task.FromResult(Translated(call)) : RunAsideAsync(call);

    /// <summary>For the calls of each batch: on a <see cref="DiskThread"/> it allocates nothing.</summary>
    internal static Task RunAsync<TState>(TState state, Action<TState> call)
    {
        if (!DiskThread.IsCurrent) return RunAsync(Bound(state, call));
        Translated((state, call), static each => { each.call(each.state); return true; });
        return Task.CompletedTask;

        static Action Bound(TState state, Action<TState> call) => () => call(state);
    }

    /// <summary>Runs a call on a thread that serves neither requests nor batches.</summary>
    internal static Task<T> RunAsideAsync<T>(Func<T> call)
    {
        var done = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        Threads.Run(() =>
        {
            try
            {
                done.SetResult(Translated(call));
            }
            catch (Exception exception)
            {
                done.SetException(exception);
            }
        });
        return done.Task;
    }

    /// <summary>Runs work that waits for a server, outside of all turns.</summary>
    [SuppressMessage("ApiDesign", "RS0030:Do not use banned APIs", Justification = Reason)]
    internal static Task RunInPoolAsync(Func<ValueTask> work) => Task.Run(() => work().AsTask());

    /// <summary>Makes a call on this thread. Its failure is an I/O exception, of its own type for a full disk.</summary>
    internal static T Translated<T>(Func<T> call) => Translated(call, static call => call());

    private static T Translated<TState, T>(TState state, Func<TState, T> call)
    {
        try
        {
            return call(state);
        }
        catch (IOException exception) when (IsFull(exception))
        {
            throw new StoreFullException($"No space is left on the disk: {exception.Message}", exception);
        }
        catch (UnauthorizedAccessException exception)
        {
            throw new IOException(exception.Message, exception);
        }
    }

    private static bool IsFull(IOException exception)
    {
        if (OperatingSystem.IsWindows()) return (exception.HResult & 0xFFFF) is 39 or 112;
        // ENOSPC and EDQUOT: on Unix, .NET keeps the error's number in HResult.
        return exception.HResult == 28 || exception.HResult == (OperatingSystem.IsLinux() ? 122 : 69);
    }
}

/// <summary>
/// What .NET does not offer: the sync of a directory, which it refuses to open, the sync of a file's data without its
/// times, which saves a write of the file system's journal when the file was preallocated, hard links, and reads that do
/// not wait for the disk.
/// </summary>
internal static class Posix
{
    internal const int StatusBytes = 256;
    internal const uint ChangeTime = 0x80, Inode = 0x100;
    private const int ReadOnly = 0;
    private const int Interrupted = 4;
    private const int NotPermitted = 1;
    private const int Invalid = 22;
    private const int NoSuchCall = 38;
    private const int NotSupported = 95;
    private const int NoWait = 8;
    private const int WorkingDirectory = -100;
    private const int NoFollow = 0x100;
    private const uint BasicsBirthAndMount = 0x1FFF;

    /// <summary>Linux only; false also once the system, its C library or a file system has said that it has no such reads.</summary>
    private static volatile bool _canReadCached = OperatingSystem.IsLinux() && Environment.Is64BitProcess;

    private static volatile bool _hasStatx = OperatingSystem.IsLinux();

    /// <summary>A path as the C library takes it.</summary>
    internal static byte[] TextOf(string path) => Encoding.UTF8.GetBytes(path + '\0');

    internal static void SyncDirectory(string directoryPath)
    {
        // Windows has no such call: its file system keeps names in a journal of their own.
        if (OperatingSystem.IsWindows()) return;
        var text = TextOf(directoryPath);
        var directory = Call(static path => Open(path, ReadOnly), text, $"Cannot open the directory {directoryPath} to sync it");
        try
        {
            Call(Sync, directory, $"Cannot sync the directory {directoryPath}");
        }
        finally
        {
            _ = Close(directory);
        }
    }

    /// <summary>Linux only: elsewhere a sync of the data alone does not reach the disk, or does not exist.</summary>
    internal static void SyncData(SafeFileHandle file, string? path) =>
        Call(DataSync, file, path is null ? "Cannot sync the file" : $"Cannot sync the file {path}");

    /// <summary>Opens a file to read it, with flags that .NET lacks. The handle is invalid where that fails.</summary>
    internal static SafeFileHandle OpenToRead(string path, int flags) => new(Open(TextOf(path), ReadOnly | flags), ownsHandle: true);

    /// <summary>Gives a file a second name; false where that cannot be, as between two file systems, or where there is no file.</summary>
    internal static bool TryLink(string path, string newPath) =>
        Link(TextOf(path), TextOf(newPath)) == 0;

    /// <summary>Reads what the system's cache has of a part of a file, from its start on, without waiting for the disk; 0 where that is nothing.</summary>
    internal static int ReadCached(SafeFileHandle file, ArraySegment<byte> buffer, long offset)
    {
        if (!_canReadCached || buffer.Count == 0) return 0;
        try
        {
            using var pinned = new PinnedGCHandle<byte[]>(buffer.Array!);
            var part = new Part(Marshal.UnsafeAddrOfPinnedArrayElement(buffer.Array!, buffer.Offset), buffer.Count);
            var read = (int)ReadParts(file, part, 1, offset, NoWait);
            // Any other error is told by the read that waits.
            if (read < 0 && Marshal.GetLastPInvokeError() is NotPermitted or Invalid or NoSuchCall or NotSupported) _canReadCached = false;
            return Math.Max(0, read);
        }
        catch (EntryPointNotFoundException)
        {
            _canReadCached = false;
            return 0;
        }
    }

    /// <summary>A file's <c>struct statx</c>, which has one layout on all processors. Null if the system does not tell.</summary>
    internal static byte[]? StatusOf(string path, bool followLinks)
    {
        var (name, status) = (TextOf(path), new byte[StatusBytes]);
        return TryGetStatus(name, BasicsBirthAndMount, status, followLinks) ? status : null;
    }

    /// <summary>As <see cref="StatusOf"/>, for some fields and without allocations. The path ends with a zero.</summary>
    internal static bool TryGetStatus(byte[] path, uint fields, Span<byte> status, bool followLinks = true)
    {
        try
        {
            return _hasStatx && Statx(WorkingDirectory, path, followLinks ? 0 : NoFollow, fields, ref status[0]) == 0;
        }
        catch (EntryPointNotFoundException)
        {
            // Older C libraries lack the call.
            return _hasStatx = false;
        }
    }

    /// <summary>Calls the system until no signal interrupts it.</summary>
    private static int Call<T>(Func<T, int> call, T argument, string what)
    {
        while (true)
        {
            var result = call(argument);
            if (result >= 0) return result;
            var error = Marshal.GetLastPInvokeError();
            if (error != Interrupted) throw new IOException($"{what}: {Marshal.GetPInvokeErrorMessage(error)}", error);
        }
    }

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    private static extern int Open(byte[] path, int flags);

    [DllImport("libc", EntryPoint = "statx")]
    private static extern int Statx(int directory, byte[] path, int flags, uint mask, ref byte status);

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static extern int Sync(int descriptor);

    [DllImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static extern int DataSync(SafeFileHandle descriptor);

    [DllImport("libc", EntryPoint = "link", SetLastError = true)]
    private static extern int Link(byte[] path, byte[] newPath);

    [DllImport("libc", EntryPoint = "close", SetLastError = true)]
    private static extern int Close(int descriptor);

    [DllImport("libc", EntryPoint = "preadv2", SetLastError = true)]
    private static extern nint ReadParts(SafeFileHandle descriptor, in Part parts, int count, long offset, int flags);

    /// <summary>The system's <c>iovec</c>.</summary>
    private readonly record struct Part(nint Start, nint Length);
}
