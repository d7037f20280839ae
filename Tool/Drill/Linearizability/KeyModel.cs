using static System.Globalization.CultureInfo;
using static System.Globalization.NumberStyles;

namespace OrleansKv.Tool.Drill.Linearizability;

/// <summary>The sequential specification: a single copy of a key. The default is a key that was never written.</summary>
/// <param name="Value">Null if the key has no value.</param>
/// <param name="Revision">The highest revision that a client has seen.</param>
/// <param name="Seen">The value has that revision. Otherwise it has a higher one, which no client has seen yet.</param>
/// <param name="Expires">The value may expire.</param>
internal readonly record struct KeyModel(string? Value, long Revision, bool Seen, bool Expires)
{
    public KeyModel Expired => new(null, Revision, false, false);

    /// <summary>The state after the call, or null if this state cannot give its answer. An unknown call takes effect here.</summary>
    public KeyModel? After(KeyCall call)
    {
        var holds = (!call.IfAbsent || Value is null) && (call.IfRevision is null || (Seen && call.IfRevision == Revision));
        return call switch
        {
            { Outcome: CallOutcome.Missing } => Value is null ? this : null,
            { Outcome: CallOutcome.ConditionFailed } => holds ? null : this,
            _ when !holds => null,
            { Kind: CallKind.Read } => Read(call),
            { Kind: CallKind.Put } => Write(call, call.Value, call.Expires),
            { Kind: CallKind.Delete } => Write(call, null, false),
            { Kind: CallKind.Touch } => Value is null ? null : Write(call, Value, call.Expires),
            _ => Increment(call),
        };
    }

    public static long? Number(string? value) =>
        long.TryParse(value, AllowLeadingSign, InvariantCulture, out var number) ? number : null;

    public override string ToString() =>
        (Value is null ? "no value" : $"\"{Value}\"") + (Seen ? " at" : " after") + $" revision {Revision}";

    private KeyModel? Read(KeyCall call)
    {
        if (call.Value != Value)
        {
            return null;
        }

        if (call.Revision is null || (Seen && call.Revision == Revision))
        {
            return this;
        }

        return Seen ? null : Write(call, Value, Expires);
    }

    private KeyModel? Increment(KeyCall call)
    {
        if (Number(Value ?? "0") is not { } number || (Int128)number + call.By != unchecked(number + call.By))
        {
            return null;
        }

        var sum = (number + call.By).ToString(InvariantCulture);
        return call.Value is null || call.Value == sum ? Write(call, sum, Expires) : null;
    }

    private KeyModel? Write(KeyCall call, string? value, bool expires) =>
        call.Revision <= Revision ? null : new(value, call.Revision ?? Revision, value is not null && call.Revision is not null, expires);
}
