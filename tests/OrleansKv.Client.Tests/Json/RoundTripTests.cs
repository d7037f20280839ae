using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using OrleansKv.Client.Json.Values;

namespace OrleansKv.Client.Json;

/// <summary>A value comes back as it was written, or is refused. Each case runs with reflection and with generated contracts.</summary>
public abstract partial class RoundTripTests(IJsonTypeInfoResolver resolver)
{
    [Fact]
    public void Get_only_collections_have_exactly_the_stored_items()
    {
        var shelf = new Shelf();
        shelf.List.Add("a");
        shelf.Set.Add("b");
        shelf.Map["c"] = 1;
        shelf.Queue.Enqueue(1);
        shelf.Stack.Push(1);
        shelf.Stack.Push(2);
        shelf.Array[1] = 5;
        shelf.Inner.Hide("d");
        shelf.Others[4] = new Hidden().Hide("e");
        var back = Copy(Copy(shelf));
        Assert.Equal(["first", "a"], back.List);
        Assert.Equal(["b", "first"], back.Set.Order());
        Assert.Equal((1, 1, 2, 5), (back.Map["C"], back.Queue.Single(), back.Stack.Peek(), back.Array[1]));
        Assert.Equal(("d", "e"), (back.Inner.Items.Single(), back.Others[4].Items.Single()));
        back.List.Clear();
        Assert.Empty(Copy(back).List);
    }

    [Fact]
    public void Populating_options_do_not_double_the_items_of_an_initializer()
    {
        var populate = new JsonSerializerOptions { PreferredObjectCreationHandling = JsonObjectCreationHandling.Populate };
        Assert.Equal(["first"], Copy(new Shelf(), populate).List);
    }

    [Fact]
    public void Private_setters_get_only_properties_and_members_beside_a_constructor_survive()
    {
        var order = new Order("ada") { Lines = { new Hidden().Hide("tea") } };
        order.Ship();
        foreach (var options in new JsonSerializerOptions[] { new(), new(JsonSerializerDefaults.Web) { WriteIndented = true } })
        {
            var back = Copy(order, options);
            Assert.Equal((order.Id, "ada", DayOfWeek.Friday, "tea"), (back.Id, back.Owner, back.Shipped, back.Lines[0].Items[0]));
        }
    }

    [Fact]
    public void A_getter_gets_the_state_of_its_private_field_back_unless_that_is_a_cache()
    {
        var back = Copy(new Ledger().Book(5));
        Assert.Equal((5, 5, "5"), (back.Sum, back.Entries.Single(), back.Title));
        Assert.Equal("2", ValueReader.Read("""{"Sum":2,"Title":"stale"}"""u8, TypeOf<Ledger>(new()))!.Title);
    }

    [Fact]
    public void A_stack_keeps_its_order() => Assert.Equal([3, 2, 1], Copy(new Stack<int>([1, 2, 3])));

    [Fact]
    public void Computed_properties_are_fine_and_a_read_changes_nothing_through_them()
    {
        var computed = new Computed();
        computed.Add(4);
        Assert.Equal(4, Copy(computed).Last);
        var read = ValueReader.Read("""{"Shared":["stale"],"Tail":[9],"Numbers":[1]}"""u8, TypeOf<Computed>(new()))!;
        Assert.Equal((1, "all"), (read.Numbers.Single(), read.Shared.Single()));
    }

    [Fact]
    public void Unordered_collections_named_subtypes_and_references_are_fine()
    {
        Assert.Equal(3, Copy(ImmutableHashSet.Create(3, 1, 2)).Count);
        Assert.Equal("a", Assert.IsType<Dog>(Copy<Animal>(new Dog { Tricks = { "a" } })).Tricks.Single());
        var preserve = new JsonSerializerOptions { ReferenceHandler = ReferenceHandler.Preserve };
        Assert.Equal("a", Copy(new Hidden().Hide("a"), preserve).Items.Single());
        Assert.Equal((1, "a"), Copy((1, "a"), new() { IncludeFields = true }));
        Assert.Equal((1, "a"), Copy<(int, string)?>((1, "a"), new() { IncludeFields = true }));
        Assert.Equal(0, Copy(new Fields()).Count);
        Assert.Equal(0, Copy(new Switch { Note = 3 }).Note);
    }

    [Fact]
    public void What_would_be_lost_is_refused_with_its_path()
    {
        Refuses("$.Count", new Fields { Count = 1 });
        Refuses("$.Item1", (1, "a"));
        Refuses<List<Hidden>>("$[]", [new MoreHidden()]);
        Refuses("$.Value", new Tally().Add());
        Refuses("$.Total", new Page { Total = 2 });
        Refuses("$[]", ImmutableStack.Create(1, 2));
        Refuses("$", new Unreadable(1));
        Refuses("$.IsOn", new Switch { IsOn = false }, new() { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault });
    }

    [Fact]
    public void A_plain_put_may_write_a_type_that_cannot_be_read_at_all() =>
        Assert.Equal("""{"Twice":2}""", Encoding.UTF8.GetString(RoundTrip.WriteAny(new Unreadable(1), TypeOf<Unreadable>(new()))));

    private JsonTypeInfo<T> TypeOf<T>(JsonSerializerOptions options)
    {
        options = new(options) { TypeInfoResolver = resolver };
        options.MakeReadOnly();
        return (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T));
    }

    private T Copy<T>(T value, JsonSerializerOptions? options = null)
    {
        var type = TypeOf<T>(options ?? new());
        return ValueReader.Read(RoundTrip.Write(value, type), type)!;
    }

    private void Refuses<T>(string path, T value, JsonSerializerOptions? options = null) => Assert.Contains(
        $"read: {path} ", Assert.Throws<InvalidOperationException>(() => Copy(value, options)).Message, StringComparison.Ordinal);

    public sealed class WithReflection() : RoundTripTests(new DefaultJsonTypeInfoResolver());

    public sealed class WithGeneratedContracts() : RoundTripTests(Generated.Default);

    internal sealed class Shelf
    {
        public List<string> List { get; } = ["first"];

        public HashSet<string> Set { get; } = ["first"];

        public Dictionary<string, int> Map { get; } = new(StringComparer.OrdinalIgnoreCase);

        public Queue<int> Queue { get; } = [];

        public Stack<int> Stack { get; } = [];

        public int[] Array { get; } = new int[2];

        public Hidden Inner { get; } = new();

        public ConcurrentDictionary<int, Hidden> Others { get; set; } = [];
    }

    internal class Hidden
    {
        private readonly List<string> _items = [];

        public IReadOnlyList<string> Items => _items;

        public Hidden Hide(string item)
        {
            _items.Add(item);
            return this;
        }
    }

    internal sealed class MoreHidden : Hidden;

    internal sealed record Order(string Owner)
    {
        public Guid Id { get; } = Guid.NewGuid();

        [JsonConverter(typeof(JsonStringEnumConverter<DayOfWeek>))]
        public DayOfWeek Shipped { get; private set; }

        public List<Hidden> Lines { get; } = [];

        public void Ship() => Shipped = DayOfWeek.Friday;
    }

    internal sealed class Computed
    {
        private static readonly List<string> All = ["all"];
        private readonly List<int> _numbers = [];

        public int Last => _numbers[^1];

        public List<int> Tail => _numbers[1..];

        public IReadOnlyList<int> Numbers => _numbers;

        public IEnumerable<int> Even => _numbers.Where(static number => number % 2 == 0);

        public List<string> Shared => _numbers.Count >= 0 ? All : [];

        public long Age => DateTime.UtcNow.Ticks - _numbers.Count;

        public string Nonce => $"{_numbers.Count}{Guid.NewGuid()}";

        public void Add(int number) => _numbers.Add(number);
    }

    [JsonDerivedType(typeof(Dog), "dog")]
    internal class Animal;

    internal sealed class Dog : Animal
    {
        public List<string> Tricks { get; } = [];
    }

    internal sealed class Fields
    {
        public int Count;
    }

    internal sealed class Tally
    {
        private int _value;

        public int Value => 2 * _value;

        public Tally Add()
        {
            _value++;
            return this;
        }
    }

    internal sealed class Ledger
    {
        private readonly List<int> _entries = [];
        private int _sum;
        private string? _title;

        public ReadOnlyCollection<int> Entries => _entries.AsReadOnly();

        public int Sum => _sum;

        public string Title => _title ??= $"{_sum}";

        public Ledger Book(int amount)
        {
            _entries.Add(amount);
            _sum += amount;
            return this;
        }
    }

    internal sealed class Page : List<int>
    {
        public int Total { get; set; }
    }

    internal sealed class Unreadable(int once)
    {
        public int Twice => 2 * once;
    }

    internal sealed class Switch
    {
        public bool IsOn { get; set; } = true;

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenReading)]
        public int Note { get; set; }
    }

    [JsonSerializable(typeof(Shelf))]
    [JsonSerializable(typeof(Order))]
    [JsonSerializable(typeof(Computed))]
    [JsonSerializable(typeof(Animal))]
    [JsonSerializable(typeof(Fields))]
    [JsonSerializable(typeof(Tally))]
    [JsonSerializable(typeof(Ledger))]
    [JsonSerializable(typeof(List<int>))]
    [JsonSerializable(typeof(Page))]
    [JsonSerializable(typeof(Unreadable))]
    [JsonSerializable(typeof(Switch))]
    [JsonSerializable(typeof((int, string)?))]
    [JsonSerializable(typeof(ImmutableStack<int>))]
    [JsonSerializable(typeof(ImmutableHashSet<int>))]
    internal sealed partial class Generated : JsonSerializerContext;
}
