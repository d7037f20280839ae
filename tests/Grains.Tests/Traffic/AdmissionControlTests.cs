using FsCheck;
using FsCheck.Fluent;
using OrleansKv.Admission.Queue;
using OrleansKv.Services.Traffic;

namespace OrleansKv.Traffic;

public sealed class AdmissionControlTests
{
    private const int MostWaiting = 400;

    private static readonly Requester Greedy = new("greedy", "10.0.0.1"), Modest = new("modest", "10.0.0.2");
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly ManualTime _time = new();
    private readonly AdmissionControl _control;

    /// <summary>No probe of the pool ever returns, so work counts as queueing.</summary>
    public AdmissionControlTests()
    {
        var pool = new PoolDelay(_time, static _ => { });
        while (!pool.IsLong) pool.Probe();
        _control = new(new("node-1", MostWaiting, 1 << 20, Timeout), _time, pool);
    }

    [Fact]
    public void A_modest_client_passes_the_requests_that_a_greedy_one_has_waiting()
    {
        Fill(Greedy, "a");
        var waiting = Wait(Greedy, "a");

        Assert.True(_control.Arrive(Modest, "a").IsAdmitted);
        Assert.True(_control.Arrive(Greedy, "b").IsAdmitted);
        Assert.False(waiting.Turn.IsCompleted);
    }

    [Fact]
    public void A_client_with_many_buckets_leaves_room_for_a_modest_one()
    {
        for (var i = 0; i < 100; i++) Fill(Greedy, $"b{i}");

        Assert.False(_control.Arrive(Greedy, "another").IsAdmitted);
        Assert.True(_control.Arrive(Modest, "a").IsAdmitted);
    }

    [Fact]
    public void Clients_that_both_wait_come_to_hold_the_same_cost_whatever_their_requests_cost_and_however_many_buckets_they_use()
    {
        var running = new Queue<Ticket>(Fill(Greedy, "a"));
        var waiting = Enumerable.Range(0, 180).SelectMany(i => new[] { Wait(Greedy, $"b{i % 2}", keys: 14), Wait(Modest, "c") }).ToList();
        for (var left = running.Count; left > 0; left--) running.Dequeue().Dispose();

        var held = waiting.GroupBy(static each => each.Ticket.Who, static each => each.Ticket.Held).Select(Enumerable.Sum).ToList();
        Assert.InRange(held[0] - held[1], -16, 16);
        Assert.InRange(held.Sum(), _control.Limit, 2 * _control.Limit);
    }

    [Fact]
    public async Task A_request_is_refused_while_a_quarter_of_its_time_is_left_and_one_without_a_time_out_never()
    {
        Fill(Greedy, "a");
        var (hurried, patient) = (Wait(Greedy, "a", TimeSpan.FromMilliseconds(200)), Wait(Greedy, "a"));

        _time.Advance(TimeSpan.FromMilliseconds(140));
        Assert.Equal(TicketState.Waiting, hurried.Ticket.State);
        _time.Advance(TimeSpan.FromMilliseconds(20));
        Assert.False(await hurried.Turn);
        _time.Advance(AdmissionControl.LongestHold);
        Assert.True(await patient.Turn);
        Assert.Equal(1, Assert.Single(_control.Report().Flows).Refused);
    }

    [Fact]
    public async Task A_full_queue_refuses_only_flows_that_already_wait()
    {
        Fill(Greedy, "a");
        Fill(Modest, "a");
        for (var i = 0; i < MostWaiting; i++) Assert.False(Wait(Greedy, "a", Timeout).Turn.IsCompleted);

        Assert.False(await Wait(Greedy, "a", Timeout).Turn);
        Assert.False(Wait(Modest, "a", Timeout).Turn.IsCompleted);
    }

    [Fact]
    public void A_flow_that_has_overflowed_is_refused_at_once_until_its_overload_is_over()
    {
        var running = Fill(Greedy, "a");
        for (var i = 0; i < 3 * MostWaiting; i++) Wait(Greedy, "a", Timeout);
        running.Take(10).ToList().ForEach(static each => each.Dispose());
        Assert.Equal(TicketState.Ended, Wait(Greedy, "a", Timeout).Ticket.State);

        _time.Advance(AdmissionControl.OverloadPatience);
        for (var i = _control.Waiting; i < MostWaiting; i++) Assert.NotEqual(TicketState.Ended, Wait(Greedy, "a", Timeout).Ticket.State);
    }

    [Fact]
    public async Task A_client_that_leaves_gives_up_its_place()
    {
        using var left = new CancellationTokenSource();
        Fill(Greedy, "a");
        var turn = _control.WaitAsync(_control.Arrive(Greedy, "a"), Timeout, isCrowded: false, left.Token);

        await left.CancelAsync();

        Assert.Equal((false, 0), (await turn, _control.Waiting));
    }

    [Fact]
    public void Reads_that_turn_out_large_make_the_next_ones_of_their_flow_cost_more()
    {
        for (var i = 0; i < 30; i++)
        {
            using var read = _control.Arrive(Greedy, "a");
            read.Charge(10 * Ticket.BytesPerUnit);
        }

        Assert.InRange(_control.Arrive(Greedy, "a").Held, 9, 11);
        Assert.Equal(1, _control.Arrive(Greedy, "b").Held);
    }

    [Fact]
    [Trait("Part", "long")]
    public void Nothing_stays_held_or_waiting_after_any_sequence_of_requests() => Prop.ForAll(
        Gen.Choose(0, 999).ListOf(400).ToArbitrary(), static steps =>
        {
            var test = new AdmissionControlTests();
            var tickets = new List<Ticket>();
            foreach (var step in steps)
            {
                var (who, timeout) = (new Requester($"{step % 3}", null), step % 4 == 0 ? Timeout : (TimeSpan?)null);
                if (step % 10 < 6) tickets.Add(test.Wait(who, $"{step % 7}", timeout, step / 20).Ticket);
                else if (step % 10 == 6) test._time.Advance(TimeSpan.FromMilliseconds(step));
                else if (tickets.Count > 0 && step % 10 == 7) tickets[step % tickets.Count].Charge(step * 1_000);
                else if (tickets.Count > 0) tickets[step % tickets.Count].Dispose();
            }

            while (tickets.Find(static each => each.IsAdmitted) is { } running) running.Dispose();
            return test._control.Report() is { Running: 0, Waiting: 0 }
                && tickets.TrueForAll(static each => each.State == TicketState.Ended);
        }).QuickCheckThrowOnFailure();

    [Fact]
    public void Clients_and_buckets_without_end_take_bounded_memory_and_are_forgotten()
    {
        for (var i = 0; i < 10_000; i++) _control.Arrive(new(null, $"{i % 2_000}"), $"b{i}").Dispose();
        var flows = _control.Report().Flows;
        Assert.InRange(flows.Length, FlowTable.MaxFlows, FlowTable.MaxFlows + FlowTable.MaxClients + 1);
        Assert.Equal(10_000, flows.Sum(static flow => flow.Requests));

        _time.Advance(3 * Flow.Period);
        _control.Arrive(Modest, "a").Dispose();
        Assert.Equal(("modest", "a"), _control.Report().Flows.Select(static flow => (flow.Client, flow.Bucket)).Single());
    }

    [Fact]
    public void A_slow_request_is_recorded_with_the_waits_for_its_key()
    {
        var (ticket, began) = (_control.Arrive(Modest, "a"), _time.GetTimestamp());
        _time.Advance(TimeSpan.FromMilliseconds(40));
        _control.Slow.NoteLock(("a", "k"), began);
        _time.Advance(TimeSpan.FromMilliseconds(80));
        _control.Slow.NoteReplica(("a", "k"), began, "node-3", TimeSpan.FromMilliseconds(70));

        Assert.True(ticket.End());
        ticket.RecordSlow("PUT", new("a", "k"));

        var slow = Assert.Single(_control.Slow.Latest());
        Assert.Equal((120, 0, 40, "node-3", 120, 70), (slow.TotalMs, slow.QueueMs, slow.LockMs, slow.Replica, slow.ReplicaMs, slow.DiskMs));
    }

    [Fact]
    public void The_summary_names_who_waits_now_and_not_who_has_done_the_most()
    {
        var earlier = _control.Arrive(Modest, "import", keys: 100);
        _time.Advance(TimeSpan.FromMilliseconds(200));
        earlier.Dispose();
        Assert.StartsWith("No overload. Busiest is the access key 'modest' from 10.0.0.2 in the bucket 'import': 100 %", Summary());

        Fill(Greedy, "orders");
        for (var i = 0; i < 7; i++) Wait(Greedy, "orders");
        Assert.Matches("^Overload by the access key 'greedy' from 10.0.0.1 in the bucket 'orders': .*, 7 waiting.$", Summary());

        string Summary() => TopViews.Of([_control.Report()], [], [], 10).Summary;
    }

    /// <summary>Admits requests until one would have to wait.</summary>
    private List<Ticket> Fill(Requester who, string bucket) =>
        [.. Enumerable.Range(0, 1_000).Select(_ => _control.Arrive(who, bucket)).TakeWhile(static each => each.IsAdmitted)];

    private (Ticket Ticket, Task<bool> Turn) Wait(Requester who, string bucket, TimeSpan? timeout = null, int keys = 1)
    {
        var ticket = _control.Arrive(who, bucket, 0, keys);
        return (ticket, _control.WaitAsync(ticket, timeout, isCrowded: false, CancellationToken.None).AsTask());
    }
}
