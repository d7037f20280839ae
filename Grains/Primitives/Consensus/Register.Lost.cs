using System.Text;
using OrleansKv.Redis.Commands;

namespace OrleansKv.Primitives.Consensus;

/// <summary>A key that all replicas have lost to damage. Only an operation that does not depend on its value may run.</summary>
internal sealed partial class Register
{
    /// <summary>True until an operation has replaced the state. Such a state must not be proposed.</summary>
    public bool IsLost { get; private set; }

    /// <summary>The key gets a value that nobody sees, so that a delete finds something to delete.</summary>
    public void MarkLost() => (IsLost, _content) = (true, ValueChecksum.Create([], null));

    private static bool IgnoresValue(byte[][] command) => WordOf(command[0]) switch
    {
        "SET" => !command.Skip(3).Any(static option => WordOf(option) is "GET" or "NX" or "XX" or "KEEPTTL" or ['I', 'F', ..]),
        "SETEX" or "PSETEX" or "MSET" or "DEL" or "UNLINK" => true,
        _ => false,
    };

    private static string WordOf(byte[] bytes) => Encoding.Latin1.GetString(bytes).ToUpperInvariant();

    /// <summary>A prepare never does: its abort would leave the key missing.</summary>
    private bool Replaces(RegisterOperation operation, long now) => operation switch
    {
        { Condition: not null } => false,
        // A command that fails would show the stand-in value to the next one.
        { Commands: { } batch } => batch is { Watched: null, Commands: [{ Items: [_, ..] first }, ..] } && IgnoresValue(first)
            && KeyCommands.Run(Value, [first], CommandContext with { Now = now }).IsChanged,
        { Part: { } part } =>
            operation.Action == RegisterAction.Commands && part is { Stamp: null, Steps: [var step, ..] } && Replaces(step, now),
        _ => operation.Action is RegisterAction.Put or RegisterAction.Delete or RegisterAction.Restore or RegisterAction.Copy
            or RegisterAction.StoreEntry or RegisterAction.Trim,
    };
}
