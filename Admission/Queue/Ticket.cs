using System.Net;
using OrleansKv.Access;

namespace OrleansKv.Admission.Queue;

/// <summary>Who sends a request: the name of its access key, and its address. Either may be unknown.</summary>
internal readonly record struct Requester(string? Key, string? Address)
{
    /// <summary>The name under which a front door sends the address along with calls of grains, in Orleans' request context.</summary>
    public const string ContextName = "kv.address";

    /// <summary>What shares are fair between: the key, or else the address.</summary>
    public string Name => Key ?? Address ?? "(in process)";

    public static Requester Of(AccessKey? key, IPAddress? address) =>
        new(key?.Name, (address is { IsIPv4MappedToIPv6: true } ? address.MapToIPv4() : address)?.ToString());
}

internal enum TicketState
{
    New,
    Waiting,

    /// <summary>It runs, and holds a share.</summary>
    Inside,

    /// <summary>It runs, and has given its share back.</summary>
    Idle,
    Ended,
}

/// <summary>One request in the <see cref="AdmissionControl"/>. Its owner disposes it when the request has ended.</summary>
internal sealed class Ticket : IDisposable
{
    /// <summary>What costs about as much as one small request: so many bytes, further keys, or listed rows.</summary>
    internal const int BytesPerUnit = 32 * 1024, KeysPerUnit = 2, RowsPerUnit = 8;

    private int _units;

    public Ticket(AdmissionControl control, Flow flow, Requester who, TimeSpan arrivedAt, long bytes, int keys)
    {
        (Control, Flow, Who, ArrivedAt, Bytes, _units) = (control, flow, who, arrivedAt, bytes, keys / KeysPerUnit);
        (Place, KnownCost) = (new(this), Cost);
    }

    public AdmissionControl Control { get; }
    public Flow Flow { get; }
    public Requester Who { get; }

    /// <summary>Its place in its flow's queue, and then among the running requests.</summary>
    public LinkedListNode<Ticket> Place { get; }

    public TicketState State { get; set; }
    public TaskCompletionSource<bool>? Turn { get; set; }
    public TimeSpan? Patience { get; set; }
    public TimeSpan ArrivedAt { get; private set; }
    public TimeSpan QueuedAt { get; set; }
    public TimeSpan AdmittedAt { get; set; }
    public TimeSpan EndedAt { get; set; }

    /// <summary>Its time in the fair queue.</summary>
    public TimeSpan Waited { get; set; }

    /// <summary>The share that it holds now.</summary>
    public int Held { get; set; }

    /// <summary>Bytes in and out.</summary>
    public long Bytes { get; private set; }

    /// <summary>How many requests it stands for: Redis commands for one key run together.</summary>
    public int Requests { get; set; } = 1;

    /// <summary>Whether a fixed limit has refused it after its admission.</summary>
    public bool IsRefused { get; set; }

    /// <summary>What it was known to cost when it arrived.</summary>
    public int KnownCost { get; private set; }

    /// <summary>In small requests.</summary>
    public int Cost => (int)Math.Min(1 + _units + (Bytes / BytesPerUnit), ConcurrencyLimit.Most);

    public bool IsAdmitted => State is TicketState.Inside or TicketState.Idle;

    /// <summary>Adds what has turned out while the request ran. The flow's next requests are expected to cost as much.</summary>
    public void Charge(long bytes = 0, int keys = 0, int rows = 0)
    {
        var before = Cost;
        (Bytes, _units) = (Bytes + bytes, _units + (keys / KeysPerUnit) + (rows / RowsPerUnit));
        if (Cost > before) Control.Recharge(this);
    }

    /// <summary>What is left of a client's time-out after the wait.</summary>
    public TimeSpan? LeftOf(TimeSpan? timeout) => Waited < timeout * 0.75 ? timeout - Waited : timeout / 4;

    /// <summary>Ends it. If true, the request was slow, and <see cref="RecordSlow"/> should follow.</summary>
    public bool End() => Control.Leave(this);

    public void RecordSlow(string operation, ObjectKey? key) => Control.Slow.Add(this, operation, key);

    /// <summary>Waits for its turn however long that takes, for clients that expect no refusal.</summary>
    /// <exception cref="OperationCanceledException">The client has left.</exception>
    public async ValueTask WaitAsync(CancellationToken cancellationToken)
    {
        if (!IsAdmitted && !await Control.WaitAsync(this, timeout: null, isCrowded: false, cancellationToken))
            throw new OperationCanceledException(cancellationToken);
    }

    /// <summary>Ends one page of a long request, and waits for the turn of the next.</summary>
    /// <exception cref="OperationCanceledException">The client has left.</exception>
    public ValueTask AgainAsync(CancellationToken cancellationToken)
    {
        Control.Renew(this);
        return WaitAsync(cancellationToken);
    }

    public void Renew(TimeSpan now) => (State, ArrivedAt, Waited, Bytes, _units, KnownCost) = (TicketState.New, now, default, 0, 0, 1);

    public void Dispose() => End();
}
