using System.Text;

namespace OrleansKv.Versioning;

/// <summary>Limits of version vectors (vector clocks) and siblings. Sibling limits bind clients, never repairs.</summary>
public sealed record VersioningOptions
{
    /// <summary>The highest <see cref="MaxVectorEntries"/>.</summary>
    public const int MaxVectorEntriesLimit = 100;

    /// <summary>The highest <see cref="MaxSingleDots"/>.</summary>
    public const int MaxSingleDotsLimit = 100;

    /// <summary>The highest <see cref="MaxSiblings"/>.</summary>
    public const int MaxSiblingsLimit = 10_000;

    /// <summary>The highest <see cref="MaxSiblingBytes"/>: a version set travels as one message, and those are bounded by <see cref="Configuration.MessageSize"/>.</summary>
    public const int MaxSiblingBytesLimit = 64 * 1024 * 1024;

    /// <summary>The fewest characters of a <see cref="ContextSecret"/> that is not empty.</summary>
    public const int MinContextSecretLength = 16;

    /// <summary>The longest <see cref="MaxClockDrift"/>.</summary>
    public static readonly TimeSpan MaxClockDriftLimit = TimeSpan.FromDays(1);

    /// <summary>Vector entries to which a client's context is pruned if it exceeds 2,048 characters. 1 to 100; default 10.</summary>
    public int MaxVectorEntries { get; init; } = 10;

    /// <summary>Dots outside the vector that a writer's context keeps, not counting those of siblings. 1 to 100; default 8.</summary>
    public int MaxSingleDots { get; init; } = 8;

    /// <summary>Siblings at which a write that would add another is refused. 1 to 10,000; default 100.</summary>
    public int MaxSiblings { get; init; } = 100;

    /// <summary>The same limit for the total size of a key's siblings. 1 byte to 64 MiB; default 16 MiB.</summary>
    public int MaxSiblingBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>How far ahead of its own clock a node follows another's timestamp. Above 0 to 1 day; default 1 min.</summary>
    public TimeSpan MaxClockDrift { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The secret that signs context tokens, the same on every node. If empty, it is derived from the cluster's name, which detects
    /// accidents but not forgery. At least 16 characters; default empty.
    /// </summary>
    public string ContextSecret { get; init; } = "";

    /// <summary>Checks every setting.</summary>
    /// <exception cref="ArgumentOutOfRangeException">A setting is outside its bounds; the message names it.</exception>
    public void Validate()
    {
        OptionRange.Check(MaxVectorEntries, 1, MaxVectorEntriesLimit);
        OptionRange.Check(MaxSingleDots, 1, MaxSingleDotsLimit);
        OptionRange.Check(MaxSiblings, 1, MaxSiblingsLimit);
        OptionRange.Check(MaxSiblingBytes, 1, MaxSiblingBytesLimit);
        OptionRange.Check(MaxClockDrift, TimeSpan.FromTicks(1), MaxClockDriftLimit);
        if (ContextSecret is null or { Length: > 0 and < MinContextSecretLength })
        {
            throw new ArgumentOutOfRangeException(
                nameof(ContextSecret), $"{nameof(ContextSecret)} must be empty or have at least {MinContextSecretLength} characters.");
        }
    }

    /// <summary>Keeps the secret out of <see cref="object.ToString"/>.</summary>
    private bool PrintMembers(StringBuilder text)
    {
        text.Append($"{nameof(MaxVectorEntries)} = {MaxVectorEntries}, {nameof(MaxSingleDots)} = {MaxSingleDots}, ");
        text.Append($"{nameof(MaxSiblings)} = {MaxSiblings}, {nameof(MaxSiblingBytes)} = {MaxSiblingBytes}, {nameof(MaxClockDrift)} = {MaxClockDrift}, ");
        text.Append($"{nameof(ContextSecret)} = {(ContextSecret.Length == 0 ? "(from the cluster's name)" : "(set)")}");
        return true;
    }
}
