using System.Diagnostics;
using System.Globalization;
using System.Text;

namespace OrleansKv;

/// <summary>
/// Feeds a parser damaged copies of valid inputs. It must not throw, hang, or allocate without bound. KV_MUTATION_SECONDS makes a long
/// run, and KV_MUTATION_SEED sets the first seed.
/// </summary>
internal static class Mutations
{
    private const int MaxInput = 256 * 1024;
    private const long MaxAllocation = 128L * 1024 * 1024;
    private static readonly TimeSpan Hang = TimeSpan.FromSeconds(60);

    private static readonly byte[][] Tokens =
    [
        [0], [0x80], [0xFF, 0xFF, 0xFF, 0xFF], [0xFF, 0xFF, 0xFF, 0x7F], [0xFF, 0xFF, 0xFF, 0xFF, 0x07], [0xED, 0xA0, 0x80],
        [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0x7F], [0xEF, 0xBB, 0xBF],
        .. "\"|,|;|\n|\r|\\|{|}|[|]|{}|[]|\"\"|null|true|-1|0.5|1e999|9223372036854775808|\\ud800|\\u0000".Split('|')
            .Select(Encoding.UTF8.GetBytes),
    ];

    /// <summary>Runs the seeds, and returns a line that says how many.</summary>
    /// <param name="samples">Valid inputs.</param>
    /// <param name="accepts">Parses on the calling thread. It returns false for a refusal of the kind that the parser documents.</param>
    /// <param name="runs">How many seeds a quick run has.</param>
    public static async Task<string> RunAsync(IReadOnlyList<byte[]> samples, Func<byte[], bool> accepts, int runs = 5_000)
    {
        Assert.All(samples, sample => Assert.True(accepts([.. sample]), $"A sample was refused: {Convert.ToBase64String(sample)}"));
        var (first, time) = (Setting("KV_MUTATION_SEED"), TimeSpan.FromSeconds(Setting("KV_MUTATION_SECONDS")));
        var (seed, accepted, watch) = (first, 0, Stopwatch.StartNew());
        var running = Task.Factory.StartNew(Run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        for (var seen = first; await Task.WhenAny(running, Task.Delay(Hang)) != running; seen = Volatile.Read(ref seed))
            Assert.False(seen == Volatile.Read(ref seed), $"Seed {seen} hangs.");
        await running;
        Assert.True(accepted < seed - first, "No input was refused.");
        return $"{seed - first} inputs in {watch.Elapsed.TotalSeconds:0} s, {accepted} accepted";

        void Run()
        {
            for (; seed - first < runs || watch.Elapsed < time; Interlocked.Increment(ref seed))
            {
                var input = Mutate(samples, new Random(seed));
                var before = GC.GetAllocatedBytesForCurrentThread();
                if (Record.Exception(() => { accepted += accepts(input) ? 1 : 0; }) is { } crash)
                    Assert.Fail($"Seed {seed}, input {Convert.ToBase64String(input.AsSpan(0, Math.Min(input.Length, 600)))}: {crash}");
                var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
                if (allocated > MaxAllocation) Assert.Fail($"Seed {seed}: {input.Length} bytes of input allocated {allocated}.");
            }
        }
    }

    private static byte[] Mutate(IReadOnlyList<byte[]> samples, Random random)
    {
        var bytes = samples[random.Next(samples.Count)];
        do
        {
            var at = random.Next(bytes.Length + 1);
            var piece = bytes[at..Math.Min(bytes.Length, at + 1 + random.Next(16))];
            var (token, other) = (Tokens[random.Next(Tokens.Length)], samples[random.Next(samples.Count)]);
            (int Removed, byte[] Added) change = random.Next(9) switch
            {
                0 => (1, [(byte)(piece.FirstOrDefault() ^ (1 << random.Next(8)))]),
                1 => (1, [(byte)random.Next(256)]),
                2 => (piece.Length, []),
                3 => (bytes.Length, []),
                4 => (0, token),
                5 => (token.Length, token),
                6 => (piece.Length, token),
                7 => (bytes.Length, other[random.Next(other.Length + 1)..]),
                _ => (0, [.. Enumerable.Repeat(piece, 1 << random.Next(11)).SelectMany(static each => each)]),
            };
            bytes = [.. bytes.AsSpan(0, at), .. change.Added, .. bytes.AsSpan(Math.Min(bytes.Length, at + change.Removed))];
        }
        while (bytes.Length < MaxInput && random.Next(2) == 0);
        return bytes;
    }

    private static int Setting(string name) => int.Parse(Environment.GetEnvironmentVariable(name) ?? "0", CultureInfo.InvariantCulture);
}
