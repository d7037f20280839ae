using System.IO.Pipelines;
using System.Net;
using System.Text;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Access;
using OrleansKv.Admission.Gate;
using OrleansKv.Admission.Load;
using OrleansKv.Admission.Memory;
using OrleansKv.Coordination;
using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Commands.Table;
using OrleansKv.Redis.Listener;
using OrleansKv.Redis.Listener.Connections;
using OrleansKv.Redis.Listener.Keyspace;
using OrleansKv.Redis.Listener.Pipelines;

namespace OrleansKv.Redis;

/// <summary>A connection with free order, in front of a store that answers when and what the test says.</summary>
public sealed class SessionTests : IKeyStore
{
    private static readonly RequestError NoQuorum = new(KvErrorCode.QuorumNotMet, "Why.") { Outcome = FailureOutcome.Unknown };

    private readonly BufferShare _uploads;
    private readonly Channel<(string Commands, TaskCompletionSource<CommandResult> Answer)> _calls =
        Channel.CreateUnbounded<(string, TaskCompletionSource<CommandResult>)>();

    private readonly Session _session;
    private readonly StreamReader _replies;

    public SessionTests()
    {
        var pipe = new Loop(new());
        var connection = new DefaultConnectionContext { Transport = pipe };
        var overload = new RecentOverload(TimeProvider.System, NullLogger<RecentOverload>.Instance);
        _uploads = new BufferShare(BufferKind.Upload, 1, 1 << 20, overload, TimeProvider.System);
        var options = new RedisOptions { MaxPipelineDepth = 4, StrictOrder = false };
        _session = new(1, connection, this, new(0, 0, TimeProvider.System), options, _uploads, 0);
        _replies = new(pipe.Input.AsStream());
    }

    public int MaxValueBytes => 4 << 20;

    [Fact]
    public async Task Reads_of_several_keys_keep_the_order_of_each_key_and_like_ones_go_together()
    {
        Send("INCR a");
        var first = await NextAsync("INCR a");
        await DispatchAsync("EXISTS a b");
        await DispatchAsync("EXISTS b c");
        Send("INCR c");
        await DispatchAsync("EXISTS a c");
        await DispatchAsync("EXISTS x y");
        (await NextAsync("EXISTS x y")).SetResult(Done(6));
        first.SetResult(Done(1));
        (await NextAsync("EXISTS a b; EXISTS b c")).SetResult(Done(2, 3));
        (await NextAsync("INCR c")).SetResult(Done(4));
        (await NextAsync("EXISTS a c")).SetResult(new(NoQuorum));
        await ExpectAsync(":1", ":2", ":3", ":4", "-UNAVAILABLE The command changed nothing. Why.", ":6");
    }

    [Fact]
    public async Task Commands_that_went_together_do_not_share_the_outage_of_one_key()
    {
        Send("INCR a");
        await DispatchAsync("DEL a down");
        await DispatchAsync("DEL a b");
        (await NextAsync("INCR a")).SetResult(Done(1));
        (await NextAsync("DEL a down; DEL a b")).SetResult(new(NoQuorum.NotDone()));
        (await NextAsync("DEL a down")).SetResult(new(NoQuorum.NotDone()));
        (await NextAsync("DEL a b")).SetResult(Done(2));
        await ExpectAsync(":1", "-UNAVAILABLE The command changed nothing. Why.", ":2");
    }

    [Theory]
    [InlineData(1_000, 1, null), InlineData(1_001, 1, "1000 keys")]
    [InlineData(2, 2 << 20, null), InlineData(2, (2 << 20) + 1, "4194304 bytes of values on several keys")]
    public async Task An_MSET_is_one_transaction_or_refused(int keys, int bytes, string? limit)
    {
        var command = $"MSET {SeveralKeysTests.Each(keys, $"# {new string('v', bytes)}")}";
        await DispatchAsync(command);
        if (limit is null) await NextAsync(command);
        else await ExpectAsync($"-ERR the transaction exceeds {limit}");
        Assert.Equal(0, _calls.Reader.Count);
    }

    [Fact]
    public async Task A_slow_key_holds_up_only_its_own_commands_which_then_go_together()
    {
        Send("INCR a");
        var first = await NextAsync("INCR a");
        Send("DECR a", "INCR b");
        Assert.True(_session.Keys.WhenRoom().IsCompleted && _session.Replies.WhenRoom().IsCompleted);
        Send("STRLEN a");
        Task[] room = [_session.Keys.WhenRoom(), _session.Replies.WhenRoom()];
        Assert.DoesNotContain(room, static wait => wait.IsCompleted);
        (await NextAsync("INCR b")).SetResult(Done(3));
        first.SetResult(Done(1));
        (await NextAsync("DECR a; STRLEN a")).SetResult(Done(2, 4));
        await ExpectAsync(":1", ":2", ":3", ":4");
        await Task.WhenAll(room).WaitAsync(TimeSpan.FromSeconds(30));
    }

    [Fact]
    public async Task A_batch_has_only_as_many_reads_as_fit_in_one_message()
    {
        Send([.. Enumerable.Repeat("GET a", 5)]);
        await NextAsync("GET a; GET a; GET a; GET a");
    }

    [Fact]
    public async Task A_batch_with_an_unknown_outcome_is_not_sent_again()
    {
        Send("INCR a", "GET a");
        (await NextAsync("INCR a; GET a")).SetResult(new(NoQuorum));
        await ExpectAsync("-UNKNOWN The command may have taken effect. Why.", "-UNAVAILABLE The command changed nothing. Why.");
    }

    [Theory]
    [InlineData(KvErrorCode.ReadOnly, "-NOTWRITABLE Why.")]
    [InlineData(KvErrorCode.StoreFull, "-OOM Why.")]
    public async Task A_refused_write_does_not_fail_the_read_in_its_batch(KvErrorCode code, string reply)
    {
        var refused = new CommandResult(new RequestError(code, "Why.").NotDone());
        Send("INCR a", "STRLEN a");
        (await NextAsync("INCR a; STRLEN a")).SetResult(refused);
        (await NextAsync("INCR a")).SetResult(refused);
        (await NextAsync("STRLEN a")).SetResult(Done(0));
        await ExpectAsync(reply, ":0");
    }

    [Theory]
    [InlineData(KvErrorCode.QuorumNotMet, FailureOutcome.Unknown, "UNKNOWN")]
    [InlineData(KvErrorCode.QuorumNotMet, FailureOutcome.NotDone, "UNAVAILABLE")]
    [InlineData(KvErrorCode.Overloaded, FailureOutcome.NotDone, "UNAVAILABLE")]
    [InlineData(KvErrorCode.StoreFull, FailureOutcome.NotDone, "OOM")]
    [InlineData(KvErrorCode.ReadOnly, FailureOutcome.NotDone, "NOTWRITABLE")]
    public async Task A_barrier_waits_for_a_write_and_names_its_failure(KvErrorCode code, FailureOutcome outcome, string word)
    {
        Assert.Null(await CheckAsync("DEL a b"));
        await DispatchAsync("DEL a b");
        var barrier = CheckAsync("WAIT 0 1");
        Assert.False(barrier.IsCompleted);
        (await NextAsync("DEL a b")).SetResult(new(new RequestError(code, "Why.") { Outcome = outcome }));

        Assert.Matches($"^-BARRIER .*: {word} ", $"{await barrier}");
        Assert.StartsWith("-BARRIER", $"{await CheckAsync("SET ready 1")}");
        _session.Barrier.Open();
        Assert.True(FailedWrites.IsOfStore((await _replies.ReadLineAsync())![1..]));

        ValueTask<Reply?> CheckAsync(string text) => _session.Barrier.CheckAsync(Parse(CommandOf(text)), CommandOf(text));
    }

    [Fact]
    public async Task A_transaction_does_not_run_after_its_WATCH_has_failed()
    {
        var (transaction, command) = (_session.Transaction, CommandOf("INCR a"));
        var watch = transaction.WatchAsync(CommandOf("WATCH a"));
        (await NextAsync("")).SetResult(new(NoQuorum));
        Assert.StartsWith("-UNAVAILABLE", $"{await watch}");
        transaction.Begin();
        transaction.Queue(Parse(command));
        Assert.StartsWith("-UNAVAILABLE", $"{await transaction.ExecuteAsync(null!, null!)}");
        Assert.True(_session.Keys.WhenIdle().IsCompleted);
    }

    [Fact]
    public async Task A_failed_WATCH_does_not_tie_the_connection_to_its_key()
    {
        var transaction = _session.Transaction;
        var failed = transaction.WatchAsync(CommandOf("WATCH a"));
        (await NextAsync("")).SetResult(new(NoQuorum));
        await failed;
        var next = transaction.WatchAsync(CommandOf("WATCH b"));
        Assert.False(next.IsCompleted);
        (await NextAsync("")).SetResult(Done());
        Assert.Equal(Reply.Ok, await next);
        transaction.Begin();
        Assert.StartsWith("-UNAVAILABLE", $"{await transaction.ExecuteAsync(null!, null!)}");
    }

    [Theory]
    [InlineData("GET a", "^-UNAVAILABLE ")]
    [InlineData("SELECT 1", "^$")]
    [InlineData("MULTI", "^$")]
    public async Task A_node_that_is_not_ready_refuses_all_but_what_later_commands_depend_on(string text, string refusal)
    {
        using var databases = new Databases(new(), null!, null!, TimeProvider.System, null!);
        var access = new Keyless(AccessState.Unknown);
        var (permissions, command) = (new Permissions(access, new(0, 0, TimeProvider.System), databases), CommandOf(text));
        Assert.Matches(refusal, $"{await permissions.CheckAsync(_session, Parse(command))}");
    }

    [Theory]
    [InlineData("192.0.2.1:1", false, "^-DENIED .*Kv:Access:AdminKey.*Kv:Access:OpenToAnyone=true")]
    [InlineData("192.0.2.1:1", true, "^$")]
    [InlineData("127.0.0.1:1", false, "^$")]
    public async Task Without_keys_another_machine_is_served_only_if_the_risk_is_named(string from, bool isOpen, string refusal)
    {
        using var databases = new Databases(new(), null!, null!, TimeProvider.System, null!);
        var limits = new ClientLimits(0, 0, TimeProvider.System);
        var connection = new DefaultConnectionContext { Transport = new Loop(new()), RemoteEndPoint = IPEndPoint.Parse(from) };
        var permissions = new Permissions(new Keyless(AccessState.Off, isOpen), limits, databases);
        var session = new Session(2, connection, this, limits, new(), _uploads, 0);
        Assert.Matches(refusal, $"{await permissions.CheckAsync(session, Parse(CommandOf("GET a")))}");
    }

    [Fact]
    public void The_listener_does_not_use_the_HTTP_project() =>
        Assert.DoesNotContain(typeof(Session).Assembly.GetReferencedAssemblies(), static used => used.Name == "OrleansKv.Client.Api");

    ValueTask<CommandResult> IKeyStore.RunAsync(KeyBatch batch, long arrivedAt, StoreCaller caller)
    {
        var answer = new TaskCompletionSource<CommandResult>();
        var commands = batch.Commands.Select(static command => string.Join(' ', command.Words.Select(Encoding.ASCII.GetString)));
        _calls.Writer.TryWrite((string.Join("; ", commands), answer));
        return new(answer.Task);
    }

    private static CommandResult Done(params int[] replies) =>
        new(null, ByteStrings.Of([.. replies.Select(static n => Reply.Integer(n).Encode(false))]));

    private static byte[][] CommandOf(string text) => Array.ConvertAll(text.Split(' '), Encoding.ASCII.GetBytes);

    private static ParsedCommand Parse(byte[][] command) => new(CommandTable.RowOf(command)!, command, 0);

    private async Task DispatchAsync(string text)
    {
        var limits = new NodeLimits(1_024, MaxValueBytes, 1, 1, default, false);
        var dispatcher = new Dispatcher(null!, null!, null!, null!, null!, limits, null!, null!, null!, null!, new(), null!);
        if (await dispatcher.QueueAsync(_session, Parse(CommandOf(text))) is { } refusal) _session.Reply(refusal);
        _session.Keys.Start();
    }

    private void Send(params string[] commands)
    {
        foreach (var command in commands.Select(CommandOf))
            _session.Keys.Add(new(new([Parse(command)], [new(0, command[1])], false), _session.ReplyLater().Send));
        _session.Keys.Start();
    }

    private async Task<TaskCompletionSource<CommandResult>> NextAsync(string expected)
    {
        var (commands, answer) = await _calls.Reader.ReadAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Equal(expected, commands);
        return answer;
    }

    private async Task ExpectAsync(params string[] replies)
    {
        foreach (var reply in replies) Assert.Equal(reply, await _replies.ReadLineAsync().WaitAsync(TimeSpan.FromSeconds(30)));
    }

    private sealed class Keyless(AccessState state, bool isOpen = false) : INodeAccess
    {
        public AccessState State => state;

        public AccessKey? KeyOf(string? text) => null;

        public ValueTask<AccessAnswer> FindAsync(string? text, CancellationToken cancellationToken) =>
            new(new AccessAnswer(State, null) { IsOpenToAnyone = isOpen });
    }

    private sealed class Loop(Pipe pipe) : IDuplexPipe
    {
        public PipeReader Input => pipe.Reader;

        public PipeWriter Output => pipe.Writer;
    }
}
