using System.Buffers.Binary;

namespace OrleansKv.Trips;

/// <summary>
/// A trip is one HTTP request that carries several calls, each of them an ordinary request for one key. Its body and its answer are rows of
/// frames: see docs/reference/http-api.md.
/// </summary>
internal static class TripFormat
{
    public const string Path = "/v1/trips";
    public const string MediaType = "application/vnd.orleanskv.trip";
    public const int MaxCalls = 128;

    /// <summary>The size of a request's body. More would save little, and take arrays that only a full garbage collection frees.</summary>
    public const int MaxBytes = 64 * 1024;

    /// <summary>What precedes a frame's content: the number of its call, its kind, and the content's length.</summary>
    public const int PrefixBytes = 6;

    /// <summary>Writes a frame, and returns its size.</summary>
    public static int Write(Span<byte> target, int call, FrameKind kind, ReadOnlySpan<byte> content)
    {
        (target[0], target[1]) = ((byte)call, (byte)kind);
        BinaryPrimitives.WriteInt32BigEndian(target[2..], content.Length);
        content.CopyTo(target[PrefixBytes..]);
        return PrefixBytes + content.Length;
    }

    /// <summary>Takes the first frame off some bytes. False if they do not hold a whole one.</summary>
    public static bool TryRead(ref ReadOnlyMemory<byte> bytes, out Frame frame)
    {
        frame = default;
        var span = bytes.Span;
        if (span.Length < PrefixBytes) return false;
        var length = BinaryPrimitives.ReadUInt32BigEndian(span[2..]);
        if (length > span.Length - PrefixBytes) return false;
        frame = new(span[0], (FrameKind)span[1], bytes.Slice(PrefixBytes, (int)length));
        bytes = bytes[(PrefixBytes + (int)length)..];
        return true;
    }
}

internal enum FrameKind
{
    /// <summary>A request's method and target, or an answer's status, and then the headers.</summary>
    Head = 1,

    /// <summary>A request's body, or a piece of an answer's.</summary>
    Body = 2,

    /// <summary>The answer is whole.</summary>
    End = 3,

    /// <summary>The answer will not be whole. A single request's connection would have been reset.</summary>
    Broken = 4,
}

internal readonly record struct Frame(int Call, FrameKind Kind, ReadOnlyMemory<byte> Content);
