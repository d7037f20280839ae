using System.Runtime.InteropServices;
using FsCheck;
using FsCheck.Fluent;
using OrleansKv.Replicas;

namespace OrleansKv.Storage.Log;

public sealed class KeyPlacesTests
{
    /// <summary>Few keys, so that steps meet. The long ones fill arrays, and have the table copy its keys after a few removals.</summary>
    private static readonly Arbitrary<(ObjectKey Key, bool Removes)[]> Steps = Arb.From((
        from bucket in Gen.Elements("a", "ab")
        from letter in Gen.Elements('b', '\u00e9', '\ud83d')
        from length in Gen.Elements(0, 1, KeyPlaces.ArrayChars - 1, KeyPlaces.ArrayChars, KeyPlaces.ArrayChars + 1, KeyPlaces.MaxDeadChars)
        from removes in Gen.Elements(false, true)
        select (new ObjectKey(bucket, new string(letter, length)), removes)).ArrayOf());

    private readonly KeyPlaces _places = new();

    [Fact]
    public void It_holds_what_a_dictionary_holds() =>
        Prop.ForAll(Steps, static steps =>
        {
            var (places, expected) = (new KeyPlaces(), new Dictionary<ObjectKey, RecordPlace>());
            foreach (var (number, (key, removes)) in steps.Index())
            {
                Assert.Equal(expected.TryGetValue(key, out var place), places.TryFind(key, out var found));
                Assert.Equal(place, found);
                if (removes)
                {
                    places.Remove(key);
                    expected.Remove(key);
                    continue;
                }

                places.FindOrAdd(key, out var isKnown) = Place(number);
                Assert.Equal(expected.ContainsKey(key), isKnown);
                expected[key] = Place(number);
            }

            Assert.Equal(expected.Count, places.Count);
            foreach (var (text, place) in places.All) Assert.Equal(expected[text.ToKey()], place);
        }).Check(Config.QuickThrowOnFailure.WithEndSize(400));

    [Fact]
    public void Keys_share_an_array_and_a_known_key_takes_no_more_of_it()
    {
        for (var i = 0; i <= KeyPlaces.ArrayChars; i++) Add("first");
        Add("second");

        Assert.Same(ArrayOf("first"), ArrayOf("second"));
    }

    [Theory]
    [InlineData(4, KeyPlaces.MaxDeadChars, false)]
    [InlineData(4, KeyPlaces.MaxDeadChars + 1, true)]
    [InlineData(2 * KeyPlaces.MaxDeadChars, 2 * KeyPlaces.MaxDeadChars, false)]
    [InlineData(2 * KeyPlaces.MaxDeadChars, (2 * KeyPlaces.MaxDeadChars) + 1, true)]
    public void Live_keys_leave_their_arrays_once_removed_keys_have_too_much_text(int liveChars, int deadChars, bool leaves)
    {
        var (live, dead) = (new string('l', liveChars), new string('d', deadChars));
        Add(live);
        Add(dead);
        var before = ArrayOf(live);

        _places.Remove(new ObjectKey("b", dead));

        Assert.Equal(leaves, before != ArrayOf(live));
    }

    [Fact]
    public void After_live_keys_have_moved_the_next_removal_does_not_move_them_again()
    {
        var dead = new string('d', KeyPlaces.MaxDeadChars + 1);
        foreach (var key in new[] { "live", "next", dead }) Add(key);
        _places.Remove(new ObjectKey("b", dead));
        var moved = ArrayOf("live");

        _places.Remove(new ObjectKey("b", "next"));

        Assert.Same(moved, ArrayOf("live"));
    }

    [Fact]
    public void Removing_a_third_of_many_keys_frees_their_text()
    {
        for (var i = 0; i < 300; i++) Add($"{i}");
        var before = ArrayOf("0");

        for (var i = 1; i <= 100; i++) _places.Remove(new ObjectKey("b", $"{i}"));

        Assert.NotSame(before, ArrayOf("0"));
    }

    /// <summary>The dictionary compares hashes first, so only keys with the same hash would show a wrong answer here.</summary>
    [Theory]
    [InlineData("b", "key", true)]
    [InlineData("c", "key", false)]
    [InlineData("b", "Key", false)]
    [InlineData("b", "key!", false)]
    public void A_part_of_an_array_equals_only_the_same_key_of_the_same_bucket(string bucket, string key, bool isEqual) =>
        Assert.Equal(isEqual, new KeyText("b", "a key!".ToCharArray().AsMemory(2, 3)).Equals(KeyText.Of(new ObjectKey(bucket, key))));

    [Fact]
    public void A_text_that_was_handed_out_stays_the_same_after_its_key_is_removed()
    {
        Add("first");
        var text = TextOf("first");

        _places.Remove(new ObjectKey("b", "first"));
        Add("other");

        Assert.Equal(new ObjectKey("b", "first"), text.ToKey());
    }

    private static RecordPlace Place(int number) => new(1, number, 1, 0);

    private void Add(string key) => _places.FindOrAdd(new ObjectKey("b", key), out _) = Place(0);

    private KeyText TextOf(string key) => _places.All.Single(entry => entry.Key.ToKey().Key == key).Key;

    private char[] ArrayOf(string key)
    {
        Assert.True(MemoryMarshal.TryGetArray(TextOf(key).Key, out var array));
        return array.Array!;
    }
}
