using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using OrleansKv.Configuration;

namespace OrleansKv.Client.Api.Access;

/// <summary>
/// How much each client may send and get in a second: an access key or, without one, an address. It is the generic cell rate algorithm: of
/// a client there is only the moment until which its budget is spent. .NET's rate limiters want to know beforehand how much is taken, which
/// nobody does of bytes, and keep a queue for each client.
/// </summary>
internal sealed class ClientLimits(ApiOptions options, TimeProvider time)
{
    /// <summary>Addresses that are told apart. If there are more at a time, those that come last share a budget.</summary>
    internal const int MaxClients = 65_536;

    private readonly ConcurrentDictionary<string, ClientBudget> _budgets = new(StringComparer.Ordinal);
    private readonly ClientBudget _others = new();
    private long _clearedAt;

    public bool AreOn => options.ClientRequestsPerSecond > 0 || options.ClientBytesPerSecond > 0;

    /// <summary>A client's budget.</summary>
    /// <param name="key">The id of its access key; null: it has none.</param>
    /// <param name="address">Its address.</param>
    public ClientBudget BudgetOf(string? key, IPAddress? address)
    {
        var client = key ?? NameOf(address);
        if (_budgets.TryGetValue(client, out var budget))
            return budget;
        if (_budgets.Count >= MaxClients)
            ForgetIdle();
        // Keys are few, and share with nobody.
        return key is not null || _budgets.Count < MaxClients ? _budgets.GetOrAdd(client, static _ => new ClientBudget()) : _others;
    }

    /// <summary>Takes a request off a budget; else says how long the client has to wait.</summary>
    public TimeSpan? WaitOf(ClientBudget budget)
    {
        var now = time.GetTimestamp();
        var second = time.TimestampFrequency;
        if (WaitForBytesOf(budget) is { } wait)
            return wait;
        return options.ClientRequestsPerSecond > 0
            ? Take(ref budget.RequestsUntil, second / options.ClientRequestsPerSecond, now, now + second)
            : null;
    }

    /// <summary>How long a client has to wait because of the bytes that it has spent; null: not at all.</summary>
    public TimeSpan? WaitForBytesOf(ClientBudget budget) =>
        options.ClientBytesPerSecond > 0
        && Interlocked.Read(ref budget.BytesUntil) - time.GetTimestamp() - time.TimestampFrequency is > 0 and var excess
            ? time.GetElapsedTime(0, excess)
            : null;

    /// <summary>Takes bytes off the budget of a request's client, if it has one. They have gone their way already.</summary>
    public void Spend(ClientBudget? budget, long bytes)
    {
        if (bytes <= 0 || options.ClientBytesPerSecond == 0 || budget is null)
            return;
        var cost = (long)((double)bytes / options.ClientBytesPerSecond * time.TimestampFrequency);
        Take(ref budget.BytesUntil, cost, time.GetTimestamp(), long.MaxValue);
    }

    /// <summary>Counts further requests that came with an admitted one. The client's next ones wait for them.</summary>
    public void SpendRequests(ClientBudget budget, int count)
    {
        if (count <= 0 || options.ClientRequestsPerSecond == 0) return;
        var cost = count * (time.TimestampFrequency / options.ClientRequestsPerSecond);
        Take(ref budget.RequestsUntil, cost, time.GetTimestamp(), long.MaxValue);
    }

    /// <summary>What a client has not used within a second it may use at once.</summary>
    private TimeSpan? Take(ref long until, long cost, long now, long most)
    {
        while (true)
        {
            var spent = Interlocked.Read(ref until);
            var next = Math.Max(spent, now) + cost;
            if (next > most)
                return time.GetElapsedTime(0, next - most);
            if (Interlocked.CompareExchange(ref until, next, spent) == spent)
                return null;
        }
    }

    /// <summary>Who has the whole budget again is as good as unknown.</summary>
    private void ForgetIdle()
    {
        var now = time.GetTimestamp();
        var last = Interlocked.Read(ref _clearedAt);
        if (now - last < time.TimestampFrequency || Interlocked.CompareExchange(ref _clearedAt, now, last) != last)
            return;
        foreach (var (client, budget) in _budgets)
        {
            if (budget.RequestsUntil <= now && budget.BytesUntil <= now)
                _budgets.TryRemove(client, out _);
        }
    }

    /// <summary>Whoever has one address of IPv6 has as many as 64 bits can tell apart.</summary>
    private static string NameOf(IPAddress? address)
    {
        if (address is null)
            return "";
        if (address.IsIPv4MappedToIPv6)
            address = address.MapToIPv4();
        return address.AddressFamily == AddressFamily.InterNetworkV6
            ? Convert.ToHexStringLower(address.GetAddressBytes().AsSpan(0, 8))
            : address.ToString();
    }
}

/// <summary>Until when a client has spent its budgets, as timestamps.</summary>
internal sealed class ClientBudget
{
    public long RequestsUntil;
    public long BytesUntil;
}

/// <summary>
/// How many requests the front door has under way, and how many bytes of values it holds for them. What is over a bound is refused before its
/// body is read: memory is taken for no more than that.
/// </summary>
internal sealed class FrontDoorAdmission(ApiOptions options)
{
    private readonly WorkUnderWay _requests = new(options.MaxConcurrentRequests, options.MaxValueBytesInFlight);

    /// <summary>Readers of change feeds have bounds of their own, so that idle and slow ones keep no writer out.</summary>
    private readonly WorkUnderWay _watchers = new(options.MaxWatchers, options.MaxValueBytesInFlight);

    /// <summary>Lets a request in, which must <see cref="Leave"/>; false when as many as may be are under way.</summary>
    public bool TryEnter() => _requests.TryBegin() || Refuse("requests");

    /// <summary>Notes that a request has been answered.</summary>
    public void Leave() => _requests.End();

    /// <summary>Takes room for a value; null when there is none.</summary>
    public Room? Reserve(long bytes) => _requests.TryHold(bytes) || Refuse("bytes") ? new Room(_requests, bytes) : null;

    /// <summary>Counts an admitted request as a watcher instead, until <see cref="EndWatch"/>. False if there are too many.</summary>
    public bool TryBeginWatch()
    {
        if (!_watchers.TryBegin()) return Refuse("watchers");
        _requests.End();
        ApiMeter.CountWatchers(1);
        return true;
    }

    public void EndWatch()
    {
        ApiMeter.CountWatchers(-1);
        _requests.Begin(0);
        _watchers.End();
    }

    /// <summary>Takes room for a page of changes; null when there is none.</summary>
    public Room? ReserveForWatcher(long bytes) => _watchers.TryHold(bytes) ? new Room(_watchers, bytes) : null;

    private static bool Refuse(string limit)
    {
        ApiMeter.Refusals.Add(1, limit);
        return false;
    }

    /// <summary>Room for a value. To be disposed once, which gives it back.</summary>
    public readonly struct Room(WorkUnderWay requests, long bytes) : IDisposable
    {
        public void Dispose() => requests.Release(bytes);
    }
}
