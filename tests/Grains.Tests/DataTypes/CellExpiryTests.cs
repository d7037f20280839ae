using System.Buffers;
using OrleansKv.Primitives.Crdts;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Storage.Index;
using OrleansKv.Versioning;

namespace OrleansKv.DataTypes;

/// <summary>Cells whose changes expire.</summary>
public sealed class CellExpiryTests
{
    private const string Counter = "k\0c", Element = "k\0sx";
    private const long Minute = 60_000;

    private ulong _dots;

    [Theory]
    [InlineData(Counter)]
    [InlineData(Element)]
    public void A_change_shows_until_its_expiry_and_a_retry_does_not_bring_it_back(string cell)
    {
        var set = Apply(cell, VersionSet.Empty, id: 1, now: 0, Minute);
        Assert.Equal(Minute, Cells.Shown(cell, set, null, Minute - 1).Lifetime.ExpiresAt);
        var elsewhere = Apply(cell, VersionSet.Empty, id: 1, now: Minute, 2 * Minute, "other");
        Assert.All(
            [set, Apply(cell, set, id: 1, now: Minute, 2 * Minute), VersionSets.Sync(set, elsewhere)],
            each => Assert.True(Cells.Shown(cell, each, null, Minute).Bytes.IsEmpty));
        Assert.Equal(10 * Minute, set.EndsAt()?.ToUnixTimeMilliseconds());
        Assert.True(NodeMemory.AddsValue(("$data:b", cell), set));
    }

    [Fact]
    public void What_an_absent_replica_counted_does_not_enter_the_next_window()
    {
        var absent = Apply(Counter, VersionSet.Empty, id: 1, now: 0, Minute, "absent");
        var both = VersionSets.Sync(absent, Apply(Counter, VersionSet.Empty, id: 2, now: Minute, 2 * Minute));
        Assert.Equal(2, Cells.ReadCounter(both).At(Minute).Total().Number);
        Assert.Equal(5, Cells.ReadCounter(Apply(Counter, both, id: 3, now: Minute, 2 * Minute, "absent")).Total().Number);
    }

    [Theory]
    [InlineData(64_000, 1)]
    [InlineData(64_001, 2)]
    public void Expiries_within_a_sixteenth_are_one_window(long second, int parts) => Assert.Equal(
        parts, Cells.ReadCounter(Apply(Counter, Apply(Counter, VersionSet.Empty, 1, 0, Minute), 2, 0, second)).Parts.Length);

    [Fact]
    public void A_late_add_of_the_last_window_leaves_the_element_in_this_one() => Assert.Equal(
        2 * Minute, CellExpiry.EndOf(Apply(Element, Apply(Element, VersionSet.Empty, 1, Minute, 2 * Minute), 2, Minute, Minute)));

    [Fact]
    public void Joins_of_counters_are_commutative_associative_and_idempotent() => CheckLaws(
        Counter, static set => Cells.ReadCounter(set), CounterCell.Join, static (cell, now) => cell.At(now),
        static (cell, to) => cell.Write(to, null));

    [Fact]
    public void Joins_of_elements_are_commutative_associative_and_idempotent() => CheckLaws(
        Element, static set => Cells.ReadHeld(set), HeldCell.Join, static (cell, now) => cell.At(now), static (cell, to) => cell.Write(to));

    [Fact]
    public void The_index_tells_a_cell_that_expires_from_a_removed_one()
    {
        var added = Apply(Element, VersionSet.Empty, 1, 0, Minute);
        Assert.Equal((Minute, 0L), (EndOf(added), EndOf(Apply(Element, added, 2, 0, Minute, kind: CellOperationKind.Remove))));

        static long EndOf(VersionSet set) => IndexedKey.Of(("$data:b", Element), digest: 1, set).CellEnd;
    }

    /// <summary>Three replicas with skewed clocks write, remove, retry and sync at random.</summary>
    private void CheckLaws<T>(
        string cell, Func<VersionSet, T> read, Func<T, T, T> join, Func<T, long, T> at, Action<T, ArrayBufferWriter<byte>> write)
    {
        for (var seed = 0; seed < 50; seed++)
        {
            var (random, states) = (new Random(seed), new List<T>());
            VersionSet[] replicas = [VersionSet.Empty, VersionSet.Empty, VersionSet.Empty];
            for (var step = 0; step < 60; step++)
            {
                var (i, now) = (random.Next(3), (step + random.Next(3)) * Minute);
                var expiry = random.Next(8) == 0 ? CellExpiry.Never : ((now / Minute / 15) + random.Next(1, 3)) * 15 * Minute;
                CellOperationKind? kind = random.Next(8) switch { 0 => CellOperationKind.Remove, 1 => CellOperationKind.Join, _ => null };
                if (random.Next(3) == 0) replicas[i] = VersionSets.Sync(replicas[i], replicas[random.Next(3)]);
                replicas[i] = Apply(cell, replicas[i], step + random.Next(4), now, expiry, $"n{i}", kind);
                states.Add(read(replicas[i]));
                var (a, b, c) = (states[^1], states[random.Next(states.Count)], at(states[random.Next(states.Count)], now));
                Assert.Equal(Bytes(join(a, b)), Bytes(join(b, a)));
                Assert.Equal(Bytes(join(join(a, b), c)), Bytes(join(a, join(b, c))));
                Assert.Equal(Bytes(a), Bytes(join(a, a)));
                // A replica that has not dropped what expired adds nothing to one that has.
                Assert.Equal(Bytes(at(b, now)), Bytes(at(join(at(b, now), b), now)));
            }
        }

        string Bytes(T state)
        {
            var bytes = new ArrayBufferWriter<byte>();
            write(state, bytes);
            return Convert.ToHexString(bytes.WrittenSpan);
        }
    }

    /// <summary>Adds the element, or increments by the id.</summary>
    private VersionSet Apply(string cell, VersionSet set, long id, long now, long expiry, string node = "n", CellOperationKind? kind = null)
    {
        kind ??= cell == Counter ? CellOperationKind.Increment : CellOperationKind.Put;
        var operation = CellOperation.Read(new CellOperation(kind.Value, (ulong)id, id, []) { ExpiresAt = expiry }.ToContent());
        var (dot, time) = (new Dot(new Actor(node, 1), ++_dots), new HybridTimestamp(now << HybridTimestamp.LogicalBits));
        var (_, content) = Cells.Apply(("$data:b", cell), set, null, operation, dot, time, TimeSpan.FromMinutes(10), now);
        return VersionSets.Write(set, dot, content!, set.Context, time, ConflictPolicy.Merge, new VersioningOptions());
    }
}
