using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using OrleansKv.Access;

namespace OrleansKv.Admission.Gate;

/// <summary>
/// How much each client may send and get in a second: an access key or, without one, an address. It is the generic cell rate algorithm: of
/// a client there is only the moment until which its budget is spent. .NET's rate limiters want to know beforehand how much is taken, which
/// nobody does of bytes, and keep a queue for each client.
/// </summary>
internal sealed class ClientLimits(int requestsPerSecond, long bytesPerSecond, TimeProvider time)
{
    /// <summary>Addresses that are told apart. If there are more at a time, those that come last share a budget.</summary>
    internal const int MaxClients = 65_536;

    private readonly ConcurrentDictionary<string, ClientBudget> _budgets = new(StringComparer.Ordinal);
    private readonly ClientBudget _others = new();
    private long _clearedAt;

    public bool AreOn => requestsPerSecond > 0 || bytesPerSecond > 0;

    /// <summary>A client's budget.</summary>
    /// <param name="key">The id of its access key; null: it has none.</param>
    /// <param name="address">Its address.</param>
    /// <param name="own">The limits of its key. The lower of those and the settings' applies.</param>
    public ClientBudget BudgetOf(string? key, IPAddress? address, KeyLimits? own = null)
    {
        var budget = Find(key, address);
        var rates = (Lower(requestsPerSecond, own?.RequestsPerSecond), Lower(bytesPerSecond, own?.BytesPerSecond));
        if (budget.Rates == rates) return budget;
        // A debt from a lower limit must not outlast it.
        (budget.Rates, budget.RequestsUntil, budget.BytesUntil) = (rates, 0, 0);
        return budget;

        static long Lower(long setting, long? own) => own is not { } limit || (setting > 0 && setting < limit) ? setting : limit;
    }

    private ClientBudget Find(string? key, IPAddress? address)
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
        return budget.Rates.Requests is > 0 and var rate ? Take(ref budget.RequestsUntil, second / rate, now, now + second) : null;
    }

    /// <summary>How long a client has to wait because of the bytes that it has spent; null: not at all.</summary>
    public TimeSpan? WaitForBytesOf(ClientBudget budget) =>
        budget.Rates.Bytes > 0
        && Interlocked.Read(ref budget.BytesUntil) - time.GetTimestamp() - time.TimestampFrequency is > 0 and var excess
            ? time.GetElapsedTime(0, excess)
            : null;

    /// <summary>Takes bytes off the budget of a request's client, if it has one. They have gone their way already.</summary>
    public void Spend(ClientBudget? budget, long bytes)
    {
        if (bytes <= 0 || budget?.Rates.Bytes is not (> 0 and var rate))
            return;
        var cost = (long)((double)bytes / rate * time.TimestampFrequency);
        Take(ref budget.BytesUntil, cost, time.GetTimestamp(), long.MaxValue);
    }

    /// <summary>Counts further requests that came with an admitted one. The client's next ones wait for them.</summary>
    public void SpendRequests(ClientBudget budget, int count)
    {
        if (count <= 0 || budget.Rates.Requests is not (> 0 and var rate)) return;
        var cost = count * (time.TimestampFrequency / rate);
        Take(ref budget.RequestsUntil, cost, time.GetTimestamp(), long.MaxValue);
    }

    /// <summary>Undoes the count of an admitted request that only carries others, which are counted themselves.</summary>
    public void GiveBack(ClientBudget budget)
    {
        if (budget.Rates.Requests is > 0 and var rate) Interlocked.Add(ref budget.RequestsUntil, -(time.TimestampFrequency / rate));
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

    /// <summary>What it may send in a second; 0: no limit.</summary>
    public (long Requests, long Bytes) Rates { get; set; }
}
