using System.Collections.Immutable;
using System.Text;

namespace OrleansKv.Client;

/// <summary>What a read found. Two are equal when they found the same; as text it has the sizes of the values, and no bytes.</summary>
/// <param name="Siblings">The values: none when the key is absent, deleted or expired; several when concurrent writes left several.</param>
/// <param name="Context">The context to send with the write that replaces what was read; null when nothing is known of the key. A deleted key has one.</param>
/// <param name="ETag">The entity tag of the key's version set, without quotes; null when there is no value.</param>
public sealed record KvGetResult(ImmutableArray<KvValue> Siblings, string? Context, string? ETag)
{
    /// <summary>True when there is a value.</summary>
    public bool IsFound => !Siblings.IsEmpty;

    /// <summary>True when there are several values, which the application has to make one of.</summary>
    public bool HasSiblings => Siblings.Length > 1;

    /// <summary>The value; null when there is none.</summary>
    /// <exception cref="InvalidOperationException">There are several: see <see cref="Siblings"/>, or read with a <see cref="KvGetOptions.Resolver"/>.</exception>
    public KvValue? Value => Siblings.Length switch
    {
        0 => null,
        1 => Siblings[0],
        _ => throw new InvalidOperationException($"The key has {Siblings.Length} siblings: resolve them, or read with a resolver."),
    };

    /// <summary>
    /// When the cluster read a value that expires, by its own clock; null when none does, or a node of an earlier release answered. What
    /// <see cref="KvValue.ExpiresAt"/> is beyond it is how long the value still lives, whatever the time is here.
    /// </summary>
    public DateTimeOffset? ReadAt { get; init; }

    /// <summary>The ring that the coordinator goes by; 0 when the answer does not tell.</summary>
    internal long RingVersion { get; init; }

    /// <inheritdoc/>
    public bool Equals(KvGetResult? other) => other is not null
        && Siblings.AsSpan().SequenceEqual(other.Siblings.AsSpan()) && (Context, ETag) == (other.Context, other.ETag);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Siblings.AsSpan().Length, Context, ETag);

    private bool PrintMembers(StringBuilder text)
    {
        text.Append("Siblings = [").AppendJoin(", ", Siblings.IsDefault ? [] : Siblings).Append("], ETag = ").Append(ETag);
        return true;
    }
}
