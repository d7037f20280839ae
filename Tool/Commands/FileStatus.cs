using System.Runtime.InteropServices;
using System.Text;

namespace OrleansKv.Silo;

/// <summary>What Linux knows of a file, and .NET does not tell.</summary>
internal sealed record FileStatus(bool IsRegular, uint Links, uint Owner, uint Group, ulong Mount, nint AttributeBytes)
{
    private const int WorkingDirectory = -100;
    private const int NoFollow = 0x100;
    private const uint BasicsAndMount = 0x17FF;
    private const int TypeBits = 0xF000;
    private const int Regular = 0x8000;

    /// <summary>Null if there is no such file, or the system does not tell.</summary>
    public static FileStatus? Of(string path, bool followLinks)
    {
        if (!OperatingSystem.IsLinux()) return null;
        var (name, status) = (Encoding.UTF8.GetBytes(path + '\0'), new byte[256]);
        try
        {
            if (Statx(WorkingDirectory, name, followLinks ? 0 : NoFollow, BasicsAndMount, status) != 0) return null;
        }
        catch (EntryPointNotFoundException)
        {
            // Older C libraries lack the call.
            return null;
        }

        // The offsets of struct statx are the same on all processors.
        return new FileStatus(
            (BitConverter.ToUInt16(status, 28) & TypeBits) == Regular, BitConverter.ToUInt32(status, 16), BitConverter.ToUInt32(status, 20),
            BitConverter.ToUInt32(status, 24), BitConverter.ToUInt64(status, 144), ListAttributes(name, 0, 0));
    }

    [DllImport("libc", EntryPoint = "statx")]
    private static extern int Statx(int directory, byte[] path, int flags, uint mask, [Out] byte[] status);

    [DllImport("libc", EntryPoint = "listxattr")]
    private static extern nint ListAttributes(byte[] path, nint list, nuint size);
}
