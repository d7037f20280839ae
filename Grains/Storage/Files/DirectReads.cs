using System.Buffers;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace OrleansKv.Storage.Files;

/// <summary>
/// Reads past Linux's page cache, with <c>O_DIRECT</c>. A cached page hides what has become of the disk's copy, and a read of a whole
/// log through the cache would push out what clients need.
/// </summary>
internal static class DirectReads
{
    /// <summary>Offset, length and memory must be multiples of the disk's block.</summary>
    private const int BlockBytes = 4096;
    private const int CloseOnExec = 0x80000;
    private const int Invalid = 22;

    /// <summary>The flag differs between processors; 0 where it is not known.</summary>
    private static readonly int Direct = !OperatingSystem.IsLinux() ? 0 : RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 => 0x4000,
        Architecture.Arm64 => 0x10000,
        _ => 0,
    };

    /// <summary>Returns the bytes read; null where the system or the file system has no such reads. It blocks.</summary>
    public static int? TryRead(SafeFileHandle file, Span<byte> buffer, long offset)
    {
        if (Direct == 0) return null;
        using var direct = Reopen(file);
        if (direct.IsInvalid) return null;
        var lead = (int)(offset % BlockBytes);
        var length = (lead + buffer.Length + BlockBytes - 1) / BlockBytes * BlockBytes;
        var rented = ArrayPool<byte>.Shared.Rent(length + BlockBytes);
        try
        {
            using var pinned = new PinnedGCHandle<byte[]>(rented);
            var blocks = rented.AsSpan((int)(-Marshal.UnsafeAddrOfPinnedArrayElement(rented, 0) & (BlockBytes - 1)), length);
            var read = Math.Clamp(RandomAccess.Read(direct, blocks, offset - lead) - lead, 0, buffer.Length);
            blocks.Slice(lead, read).CopyTo(buffer);
            // A short read need not be the end of the file. An ordinary one tells.
            return read == buffer.Length ? read : null;
        }
        catch (IOException exception) when (exception.HResult == Invalid)
        {
            // The disk has larger blocks.
            return null;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(rented);
        }
    }

    /// <summary>By its descriptor, which must not be closed and reused meanwhile. The name may be another file's by now.</summary>
    private static SafeFileHandle Reopen(SafeFileHandle file)
    {
        var isHeld = false;
        try
        {
            file.DangerousAddRef(ref isHeld);
            return Posix.OpenToRead($"/proc/self/fd/{file.DangerousGetHandle()}", Direct | CloseOnExec);
        }
        finally
        {
            if (isHeld) file.DangerousRelease();
        }
    }
}
