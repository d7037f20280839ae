using System.Collections.Immutable;
using OrleansKv.Providers.Journals;

namespace OrleansKv.GrainStorage.Journals;

public sealed class StateFieldsTests
{
    public static TheoryData<Func<int, object>> States =>
    [
        static number => new Dictionary<string, List<Hidden>> { ["a"] = [new(0), new(number)] },
        static number => (DateTimeOffset.UnixEpoch, new Uri("http://localhost/"), ImmutableArray.Create((decimal?)number)),
        static number => new Named(number) { 1, 2 },
        static number => new Named(0) { 1, number },
        static number => new object[] { new byte[] { (byte)number }, default(ImmutableArray<int>), DayOfWeek.Friday },
        static number => Enumerable.Range(0, 100_000).Aggregate(new Hidden(number), static (next, _) => new Hidden(0) { Next = next }),
    ];

    [Theory]
    [MemberData(nameof(States))]
    public void A_copy_differs_exactly_if_any_field_or_item_does(Func<int, object> make)
    {
        Assert.Null(StateFields.FindDifference(make(1), make(1)));
        Assert.NotNull(StateFields.FindDifference(make(1), make(2)));
    }

    [Fact]
    public void A_cycle_ends_and_a_difference_is_named()
    {
        var (one, other) = (new Hidden(1), new Hidden(2));
        (one.Next, other.Next) = (one, other);
        Assert.Contains("Hidden.<number>", StateFields.FindDifference(one, other), StringComparison.Ordinal);
    }

    [Fact]
    public void The_shape_follows_the_fields_of_the_types_within_collections() => Assert.Equal(
        3, new[] { typeof(List<Hidden[]>), typeof(List<Named[]>), typeof(List<int[]>) }.Select(StateFields.ShapeOf).Distinct().Count());

    /// <summary>Its own equality sees nothing.</summary>
    private sealed class Hidden(int number)
    {
        public Hidden? Next { get; set; }

        public override bool Equals(object? obj) => obj is Hidden;

        public override int GetHashCode() => number - number;
    }

    private sealed class Named(int number) : List<int>
    {
        public int Number { get; } = number;
    }
}
