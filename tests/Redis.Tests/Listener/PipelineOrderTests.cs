using System.IO.Pipelines;
using System.Text;
using System.Threading.Channels;
using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Commands.Table;
using OrleansKv.Redis.Listener;
using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Redis.Listener.Scripts;

namespace OrleansKv.Redis;

/// <summary>Runs random pipelines against a store that finishes their batches in a random order.</summary>
public sealed class PipelineOrderTests
{
    private static readonly string[] Commands =
        ["GET #", "GET #", "SET # v", "SET # v", "INCR #", "DEL #", "DEL #", "ZREM # m", "MGET a# b#", "MSET a# v # v", "RENAME # b#"];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task No_command_begins_before_those_that_it_must_not_overtake_have_ended(bool isStrict)
    {
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            var (kinds, keys) = (random.GetItems(Commands, 1 + (seed % 6)), 1 + random.Next(seed % 2 == 0 ? 4 : 200));
            var lines = random.GetItems(kinds, 60).Select(line => line.Replace("#", $"{random.Next(keys)}")).ToArray();
            var batches = await RunAsync(lines, isStrict, random);
            var (began, ended) = (new int[lines.Length], new int[lines.Length]);
            foreach (var (numbers, from, to) in batches)
            {
                Assert.Equal(numbers.Order(), numbers);
                foreach (var number in numbers) (began[number], ended[number]) = (from, to);
            }

            var parsed = Array.ConvertAll(lines, Parse);
            for (var later = 0; later < lines.Length; later++)
            {
                for (var earlier = 0; earlier < later; earlier++)
                {
                    if (ended[earlier] < began[later] || began[earlier] == began[later]) continue;
                    var isWrong = isStrict || MustFollow(parsed[earlier..(later + 1)]);
                    Assert.False(isWrong, $"Seed {seed}: '{lines[later]}' overlaps '{lines[earlier]}'.");
                }
            }
        }
    }

    [Theory]
    [InlineData("SET # v", false, 50)]
    [InlineData("DEL #", false, 50)]
    [InlineData("GET #; SET a# v", false, 100)]
    [InlineData("MSET a# v b# v", false, 1)]
    [InlineData("DEL a#; ZREM b# m", false, 1)]
    [InlineData("SET k v; DEL k", false, 1)]
    [InlineData("SET # v; GET #", true, 1)]
    public async Task A_pipeline_takes_one_turn_concurrently_or_as_one_batch(string commands, bool isStrict, int batches)
    {
        var lines = Enumerable.Range(0, 50).SelectMany(key => commands.Replace("#", $"{key}").Split("; "));
        var ran = await RunAsync([.. lines], isStrict, random: null);
        Assert.Equal(batches, ran.Count);
        Assert.True(ran.Max(static batch => batch.Began) < ran.Min(static batch => batch.Ended));
    }

    /// <summary>The manual's rule, for the first and the last of some commands.</summary>
    private static bool MustFollow(ParsedCommand[] commands)
    {
        var (earlier, later) = (commands[0], commands[^1]);
        if (earlier.KeysAmong(1).Intersect(later.KeysAmong(1)).Any()) return true;
        if (!later.Spec.IsWrite) return false;
        if (!later.StaysOnOneKey || earlier is { StaysOnOneKey: false, Spec.IsWrite: true }) return true;
        var isRun = earlier.Spec == later.Spec && commands.All(each => each.Spec == later.Spec || !each.Spec.IsWrite);
        return later.Spec.Name is "del" or "zrem" && !isRun;
    }

    private static ParsedCommand Parse(string line)
    {
        var words = Array.ConvertAll(line.Split(' '), Encoding.ASCII.GetBytes);
        return new(CommandTable.Find(words, out _)!, words, 0);
    }

    /// <summary>With chance, it also adds commands while others run, and refuses some of the chains.</summary>
    private static async Task<List<(int[] Numbers, int Began, int Ended)>> RunAsync(string[] lines, bool isStrict, Random? random)
    {
        var (store, options, commands) = (new HeldStore(), new RedisOptions { StrictOrder = isStrict }, Array.ConvertAll(lines, Parse));
        var queues = new KeyQueues(store, new(new(new Pipe().Writer, options), default), options);
        var (ran, open) = (new List<(int[], int, int)>(), new List<Call>());
        var replies = Array.ConvertAll(lines, static _ => new TaskCompletionSource<CommandResult>());
        for (var (added, done) = (0, 0); done < lines.Length;)
        {
            for (var more = random?.Next(30) ?? lines.Length; added < lines.Length && (more-- > 0 || added == done); added++)
                queues.Add(new(new([commands[added]], [.. commands[added].KeysAmong(1).Distinct()], false), replies[added].SetResult));
            queues.Start();
            if (open.Count == 0) await store.Calls.Reader.WaitToReadAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(30));
            while (store.Calls.Reader.TryRead(out var begun)) open.Add(begun);
            var call = open[random?.Next(open.Count) ?? 0];
            open.Remove(call);
            var isRefused = call.Batch.IsChain && random?.Next(3) == 0;
            if (!isRefused) ran.Add(([.. call.Batch.Commands.Select(each => Array.IndexOf(commands, each))], call.Began, store.Tick()));
            if (!isRefused) done += call.Batch.Commands.Length;
            call.Result.SetResult(isRefused ? ScriptTerms.TooMuch : new(null, ByteStrings.Of([.. call.Batch.Commands.Select(NameOf)])));
        }

        foreach (var (command, reply) in commands.Zip(await Task.WhenAll(replies.Select(static each => each.Task))))
            Assert.Same(NameOf(command), Assert.Single(reply.Replies.Items));
        await queues.WhenIdle();
        return ran;

        static byte[] NameOf(ParsedCommand command) => command.Words[0];
    }

    private sealed record Call(KeyBatch Batch, int Began, TaskCompletionSource<CommandResult> Result);

    private sealed class HeldStore : IKeyStore
    {
        private int _clock;

        public Channel<Call> Calls { get; } = Channel.CreateUnbounded<Call>();

        public int MaxValueBytes => 1_000;

        public int Tick() => Interlocked.Increment(ref _clock);

        public ValueTask<CommandResult> RunAsync(KeyBatch batch, long arrivedAt, StoreCaller caller)
        {
            var call = new Call(batch, Tick(), new());
            Calls.Writer.TryWrite(call);
            return new(call.Result.Task);
        }
    }
}
