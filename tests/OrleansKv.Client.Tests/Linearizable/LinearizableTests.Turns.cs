using System.Globalization;
using System.Text;
using OrleansKv.Client.Fixtures;

namespace OrleansKv.Client.Linearizable;

/// <summary>Many callers of one client on one key.</summary>
public sealed partial class LinearizableTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Callers_of_one_client_take_turns_at_a_busy_key(bool isTransaction)
    {
        const int Callers = 16, Each = 10;
        await using var client = cluster.Client(Way.Http);
        var numbers = client.Bucket<long>(Bucket);

        await Task.WhenAll(Enumerable.Range(0, Callers).Select(async _ =>
        {
            for (var i = 0; i < Each; i++)
            {
                await (isTransaction
                    ? client.TransactAsync(async tx => tx.Set(numbers, Key(0), Next(await tx.GetAsync(numbers, Key(0)))))
                    : client.UpdateAsync(Bucket, Key(0), NextOf));
            }
        }));

        Assert.Equal(Callers * Each, await numbers.GetAsync(Key(0)));
        // Each caller's first run knows of no rival yet.
        Assert.InRange(_runs, Callers * Each, Callers * Each * 3 / 2);

        byte[] NextOf(byte[]? text) =>
            Encoding.ASCII.GetBytes($"{Next(text is null ? 0 : long.Parse(text, CultureInfo.InvariantCulture))}");

        long Next(long count)
        {
            Interlocked.Increment(ref _runs);
            return count + 1;
        }
    }

    [Fact]
    public async Task A_callback_that_has_its_turn_and_hangs_stops_no_other_caller()
    {
        await using var client = cluster.Client(Way.Http);
        var (numbers, hangs, goesOn) = (client.Bucket<long>(Bucket), new TaskCompletionSource(), new TaskCompletionSource());
        var slow = client.TransactAsync(async tx =>
        {
            tx.Set(numbers, Key(0), await tx.GetAsync(numbers, Key(0)) + 1);
            if (++_runs == 1) await Numbers.SetAsync(Key(0), 10);
            if (_runs != 2) return;
            hangs.SetResult();
            await goesOn.Task;
        });
        await hangs.Task;

        Assert.Equal(110, await numbers.UpdateAsync(Key(0), static count => count + 100).WaitAsync(Eventually.Patience));

        goesOn.SetResult();
        await slow;
        Assert.Equal(111, await numbers.GetAsync(Key(0)));
    }
}
