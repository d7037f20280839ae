using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using OrleansKv.Client.Json.Values;

namespace OrleansKv.Client.Json;

/// <summary>An update keeps the stored fields that its type lacks, here <c>x</c>, with the objects that they belong to.</summary>
public sealed class UnknownFieldTests
{
    private const string TwoLines = "{'Lines':[{'Sku':'tea','Count':1,'x':1},{'Sku':'jam','Count':1,'x':2}]}";

    private static readonly JsonSerializerOptions Options = new()
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        PropertyNameCaseInsensitive = true,
        TypeInfoResolver = new DefaultJsonTypeInfoResolver(),
    };

    [Fact]
    public void Fields_stay_at_every_depth_and_numbers_keep_their_digits() => Assert.Equal(
        "{'Note':'b','Main':{'Sku':'jam','Count':1,'x':[1.10]},'x':12345678901234567890123}",
        Update(
            "{'note':'a','Main':{'Sku':'tea','Count':1,'x':[1.10]},'x':12345678901234567890123}",
            static doc => doc with { Note = "b", Main = doc.Main! with { Sku = "jam" } }));

    [Fact]
    public void What_the_update_removed_or_set_to_null_stays_away() => Assert.Equal(
        "{'Map':{'b':{'Sku':'b','Count':2,'x':2},'c':{'Sku':'a','Count':1}}}",
        Update(
            "{'Note':'a','Main':{'Sku':'m','x':0},'Map':{'a':{'Sku':'a','Count':1,'x':1},'b':{'Sku':'b','x':2}}}",
            static _ => new() { Map = new() { ["b"] = new("b", 2), ["c"] = new("a", 1) } }));

    [Fact]
    public void Items_keep_their_fields_when_they_are_moved_copied_or_rebuilt()
    {
        Assert.Equal(
            "{'Lines':[{'Sku':'new','Count':1},{'Sku':'jam','Count':1,'x':2},{'Sku':'tea','Count':5,'x':1}]}",
            Update(TwoLines, static doc => new() { Lines = [new("new", 1), doc.Lines![1], doc.Lines[0] with { Count = 5 }] }));
        Assert.Equal("{'Lines':[{'Sku':'jam','Count':1,'x':2}]}", Update(TwoLines, static _ => new() { Lines = [new("jam", 1)] }));
        Assert.Equal(
            "{'Main':{'Sku':'tea','Count':3,'x':1}}", Update(TwoLines, static doc => new() { Main = doc.Lines![0] with { Count = 3 } }));
    }

    [Fact]
    public void Items_that_are_changed_in_place_keep_their_fields_even_if_they_were_equal() => Assert.Equal(
        "{'Lines':[{'Sku':'jam','Count':9,'x':2}]}",
        Update("{'Lines':[{'Sku':'tea','x':1},{'Sku':'tea','x':2}]}", static doc =>
        {
            doc.Lines!.RemoveAt(0);
            (doc.Lines[0].Sku, doc.Lines[0].Count) = ("jam", 9);
            return doc;
        }));

    [Fact]
    public void An_id_identifies_an_item() => Assert.Equal(
        "{'Users':[{'Id':3,'Name':'a'},{'Id':2,'Name':'c','x':2}]}",
        Update(
            "{'Users':[{'Id':1,'Name':'a','x':1},{'Id':2,'Name':'b','x':2}]}",
            static doc => new() { Users = [doc.Users![0] with { Id = 3 }, new(2, "c")] }));

    [Fact]
    public void Objects_that_change_places_take_their_fields_along() => Assert.Equal(
        "{'Main':{'Sku':'b','Count':0},'Spare':{'Sku':'a','Count':0,'x':1}}",
        Update("{'Main':{'Sku':'a','x':1},'Spare':{'Sku':'b'}}", static doc => doc with { Main = doc.Spare, Spare = doc.Main }));

    [Fact]
    public void A_set_that_sorts_its_items_keeps_their_fields() => Assert.Equal(
        "{'Sorted':[{'Id':1,'Name':'a','x':1},{'Id':2,'Name':'a','x':2}]}",
        Update("{'Sorted':[{'Id':2,'Name':'a','x':2},{'Id':1,'Name':'a','x':1}]}", static doc => doc));

    [Fact]
    public void A_computed_list_of_the_same_items_does_not_take_their_fields()
    {
        Options.MakeReadOnly();
        var type = (JsonTypeInfo<Team>)Options.GetTypeInfo(typeof(Team));
        var read = Original.Read("""{"Named":[{"Id":7,"y":0}],"Users":[{"Id":1,"Name":"a","x":1}]}"""u8, type);
        Assert.Equal(
            """{"Named":[{"Id":1,"Name":"a"}],"View":[{"Id":1,"Name":"a"}],"Users":[{"Id":1,"Name":"a","x":1}]}""",
            Encoding.UTF8.GetString(UpdateWriter.Write((Team)read.Value!, type, [read])));
    }

    [Fact]
    public void A_discriminator_that_the_type_does_not_know_stays_first() =>
        Assert.Equal("{'$type':'gift','Note':'b'}", Update("{'$type':'gift','Note':'a'}", static doc => doc with { Note = "b" }));

    [Fact]
    public void An_item_that_cannot_be_identified_is_refused_only_if_it_has_unknown_fields()
    {
        static Doc Change(Doc doc) => new() { Lines = [new("oil", 2), doc.Lines![1]] };
        var refusal = Assert.Throws<InvalidOperationException>(() => Update(TwoLines, Change));
        Assert.Contains("$.Lines[]", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(
            "{'Lines':[{'Sku':'oil','Count':2},{'Sku':'jam','Count':0,'x':2}]}",
            Update("{'Lines':[{'Sku':'tea'},{'Sku':'jam','x':2}]}", Change));
        Assert.Throws<InvalidOperationException>(
            () => Update("{'Lines':[{'Sku':'a','x':1},{'Sku':'a','x':2}]}", static _ => new() { Lines = [new("a", 0)] }));
    }

    [Fact]
    public void Siblings_that_differ_in_an_unknown_field_are_refused_unless_the_merge_chooses_one()
    {
        string[] siblings = ["{'Note':'a','x':1}", "{'Note':'b','x':2}"];
        Assert.Throws<InvalidOperationException>(() => Merge(siblings, static _ => new() { Note = "ab" }));
        Assert.Equal(siblings[0], Merge(siblings, static all => all[0]));
        Assert.Equal(
            "{'Lines':[{'Sku':'tea','Count':1,'x':1,'y':3},{'Sku':'jam','Count':1,'x':2}]}",
            Merge(
                [TwoLines, "{'Lines':[{'Sku':'tea','Count':1,'y':3}]}"],
                static all => new() { Lines = [.. all.SelectMany(static doc => doc.Lines!).Distinct()] }));
    }

    [Fact]
    public void Restored_structs_and_items_of_sets_keep_their_fields()
    {
        const string Users = "[{'Id':1,'Name':'Ada'}]";
        Assert.Equal(
            $"{{'Price':{{'Cents':100,'x':1}},'Teams':[{{'Named':{Users},'View':{Users},'Users':{Users},'x':2}}]}}",
            Update($"{{'Price':{{'Cents':100,'x':1}},'Teams':[{{'Users':{Users},'x':2}}]}}", static doc => doc));
    }

    private static JsonTypeInfo<Doc> Type
    {
        get
        {
            Options.MakeReadOnly();
            return (JsonTypeInfo<Doc>)Options.GetTypeInfo(typeof(Doc));
        }
    }

    private static Original Read(string json) => Original.Read(Encoding.UTF8.GetBytes(json.Replace('\'', '"')), Type);

    private static string Write(Doc value, List<Original> replaced) =>
        Encoding.UTF8.GetString(UpdateWriter.Write(value, Type, replaced)).Replace('"', '\'');

    private static string Update(string stored, Func<Doc, Doc> change)
    {
        var read = Read(stored);
        return Write(change((Doc)read.Value!), [read]);
    }

    private static string Merge(string[] siblings, Func<IReadOnlyList<Doc>, Doc> merge)
    {
        var (value, replaced) = UpdateWriter.Merge([.. siblings.Select(Read)], merge, Type);
        return Write(value, replaced);
    }

    private sealed record Doc
    {
        public string? Note { get; init; }

        public Line? Main { get; init; }

        public Line? Spare { get; init; }

        public List<Line>? Lines { get; init; }

        public User[]? Users { get; init; }

        public SortedSet<User>? Sorted { get; init; }

        public Dictionary<string, Line>? Map { get; init; }

        public Money? Price { get; init; }

        public HashSet<Team>? Teams { get; init; }
    }

    private readonly struct Money(int amount)
    {
        public int Cents { get; } = amount;
    }

    private sealed class Team
    {
        public IEnumerable<User> Named => Users.Where(static user => user.Name != "");

        public IReadOnlyList<User> View => Users;

        public List<User> Users { get; } = [];
    }

    private sealed record Line(string Sku, int Count)
    {
        public string Sku { get; set; } = Sku;

        public int Count { get; set; } = Count;
    }

    private sealed record User(int Id, string Name) : IComparable<User>
    {
        public int CompareTo(User? other) => Id.CompareTo(other?.Id);
    }
}
