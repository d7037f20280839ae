using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace OrleansKv.Client.Json;

public abstract partial class StoredStateTests
{
    internal sealed class Wrapped
    {
        private readonly List<string> _list = [];
        private readonly List<Money> _money = [];
        private readonly Dictionary<string, int> _counts = [];
        private ImmutableList<string> _fixed = [];
        private List<string>? _lazy;
        private readonly List<string> _remarks = [];
        private string? _who;
        private Address? _place;

        public Wrapped() => Notes = _remarks.AsReadOnly();

        public ReadOnlyCollection<string> Notes { get; }

        public Address Place => _place ??= new();

        public int Count => _list.Count;

        public IEnumerable<string> Long => _list.Where(static tag => tag.Length > 1);

        public IReadOnlyList<string> Tags => _list.AsReadOnly();

        public IReadOnlyList<Money> Coins => _money.AsReadOnly();

        public ImmutableList<string> Frozen => _fixed;

        public IReadOnlyList<string> Late => (_lazy ??= []).AsReadOnly();

        public IReadOnlyDictionary<string, int> Stock => new ReadOnlyDictionary<string, int>(_counts);

        public string? Owner => _who;

        public void Give(string owner) => (_who, _fixed) = (owner, _fixed.Add(owner));
    }

    internal sealed class Address
    {
        public string? City { get; set; }
    }

    internal sealed class Card
    {
        private string _number = "";

        public string Masked => _number.Length == 0 ? "" : $"***{_number[^1]}";

        public void Pay(string number) => _number = number;
    }

    internal abstract class Ranked
    {
        public int Level => Rank();

        protected abstract int Rank();
    }

    internal sealed class Lossy : Ranked
    {
        private readonly List<string> _words = [];
        private readonly List<string> _steps = [];
        private readonly List<DateTime> _times = [];
        private readonly Address _address = new();
        private readonly Guid _id = Guid.NewGuid();
        private Address? _other;
        private int _width, _height;
        private int _left = 3;
        private long _cents;
        private int _points;
        private string _card = "";

        public int Field;

        public decimal Price => _cents / 100m;

        public string[] Copies => [.. _words];

        public Address Home => _address;

        public string? Town => _other?.City;

        public int Area => _width * _height;

        public string Lives => $"{_left} left";

        public string Token => _id.ToString("N");

        public string Label => $"#{Number}";

        public IEnumerable<string> Loud => _words.Select(static word => word.ToUpperInvariant());

        public IEnumerable<string> Walked
        {
            get
            {
                foreach (var step in _steps) yield return step;
            }
        }

        public IEnumerable<DateTime> Recent => _times.Where(static time => time < DateTime.UtcNow);

        public int Size => _words.Count;

        public string Masked => Mask(_card);

        public HashSet<Lossy> Parts { get; set; } = [];

        [JsonIgnore]
        public bool IsEmpty => _words.Count == 0;

        private int Number { get; set; }

        public void Pay(string card) => (_card, _cents, _points, Number) = (card, 1, 1, 1);

        public void Move(Address other) => (_other, _width, _height, _left, Field) = (other, 1, 1, 1, 1);

        protected override int Rank() => _points / 10;

        private static string Mask(string card) => card.Length == 0 ? "" : $"***{card[^1]}";
    }

    internal readonly record struct Money
    {
        public Money(int amount) => Cents = amount;

        public int Cents { get; }
    }

    internal readonly struct Box()
    {
        public List<string> Items { get; } = [];
    }

    internal sealed record Team(int Id) : IComparable<Team>
    {
        public List<string> Items { get; } = [];

        public int CompareTo(Team? other) => Id.CompareTo(other?.Id);
    }

    internal sealed class Priced(Money price)
    {
        public Money Price { get; } = price;
    }

    internal sealed class Nested
    {
        public HashSet<Team>? Set { get; set; }

        public SortedSet<Team>? Sorted { get; set; }

        public ImmutableHashSet<Team>? FrozenSet { get; set; }

        public Dictionary<DayOfWeek, Team>? ByDay { get; set; }

        public Dictionary<DateOnly, Team> ByDate { get; } = [];

        public IReadOnlyDictionary<DateTime, Money>? ByTime { get; set; }

        public Box Box { get; set; } = new();

        public Money Price { get; set; }

        public Money? Maybe { get; set; }

        public Priced? Bound { get; set; }

        public List<Money>? List { get; set; }

        public Money[]? Array { get; set; }

        public HashSet<Money>? Coins { get; set; }

        public ImmutableArray<Money> FrozenList { get; set; } = [];

        public ImmutableDictionary<string, Money>? FrozenMap { get; set; }
    }

    internal sealed class User
    {
        private readonly List<string> _events = [];
        private readonly string _greeting = string.Concat("Hello", ",");
        private string _name = "";
        private string? _secret;

        public string Name { get => _name; set => _name = value.Trim(); }

        [JsonIgnore]
        public string? Password { get; set; }

        [JsonIgnore]
        public string? Token { get => _secret; set => _secret = value?.Trim(); }

        [JsonIgnore]
        public IReadOnlyList<string> Events => _events;

        public bool HasPassword => Password is not null;

        public bool HasToken => _secret is not null;

        public int Pending => _events.Count;

        public string Welcome => $"{_greeting} {_name} {Password?.Length}";

        public void Raise(string name) => _events.Add(name);
    }

    internal sealed record Summary(int Count);

    internal sealed class Session
    {
        private readonly List<string> _list = [];
        private readonly Lock _gate = new();
        private readonly decimal _tax = 0.2m;
        private readonly Lazy<int> _lazy;
        private TimeProvider _time = TimeProvider.System;
        private DateTime _end;
        private bool _isRevoked, _isSummed;
        private decimal _sum;
        private decimal _rate = 0.1m;
        private string? _text;

        public Session() => _lazy = new(() => (int)Net);

        public DateTime Until { get => _end; set => _end = value < DateTime.UnixEpoch ? DateTime.UnixEpoch : value; }

        public decimal Net { get; set; }

        public IReadOnlyList<string> Tags => _list.AsReadOnly();

        public List<DateTime> Visits { get; } = [];

        public bool IsExpired => DateTime.UtcNow > Until;

        public bool IsValid => !_isRevoked && Until > DateTime.UtcNow;

        public decimal Fee => Net * _rate;

        public decimal Sum
        {
            get
            {
                if (!_isSummed) (_sum, _isSummed) = (Net + 1, true);
                return _sum;
            }
        }

        public bool IsOld => DateTime.UtcNow > _end;

        public bool IsDue => _time.GetUtcNow().UtcDateTime > Until;

        public IEnumerable<DateTime> Live => Visits.Where(static visit => visit > DateTime.UtcNow);

        public int Count => _list.Count;

        public int Locked
        {
            get
            {
                lock (_gate) return Visits.Count;
            }
        }

        public decimal Gross => Net * (1 + _tax);

        public string Cached => _text ??= $"{Net}";

        public int Deferred => _lazy.Value;

        public List<string> Upper => _list.ConvertAll(static tag => tag.ToUpperInvariant());

        public Summary Summary => new(Count);

        public string Kind => GetType().Name;

        public void Use(TimeProvider time) => (_time, _isRevoked, _rate) = (time, true, 0);
    }

    internal sealed record Person(string First, string Last)
    {
        public string Full => $"{First} {Last}";
    }

    internal sealed class Amount(decimal value, IReadOnlyList<string> tags)
    {
        private readonly long _cents = (long)(value * 100);
        private readonly List<string> _list = [.. tags];

        public decimal Value => _cents / 100m;

        public IReadOnlyList<string> Tags => _list.AsReadOnly();

        public string Text => $"{_cents}";
    }

    internal sealed class Point(int x)
    {
        public int X => x;

        public int Twice => 2 * x;
    }

    [JsonDerivedType(typeof(Square), "square")]
    internal abstract class Figure
    {
        private readonly List<string> _remarks = [];

        public abstract int Area { get; }

        public IReadOnlyCollection<string> Notes => _remarks.AsReadOnly();
    }

    internal sealed class Square : Figure
    {
        public int Side { get; init; }

        public override int Area => Side * Side;
    }

    [JsonConverter(typeof(CodeConverter))]
    internal sealed class Code(string text)
    {
        private readonly string[] _parts = text.Split('-');

        public string Text => string.Join('-', _parts);
    }

    internal sealed class CodeConverter : JsonConverter<Code>
    {
        public override Code Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => new(reader.GetString()!);

        public override void Write(Utf8JsonWriter writer, Code value, JsonSerializerOptions options) => writer.WriteStringValue(value.Text);
    }

    internal sealed class Page<T>
    {
        private readonly List<T> _rows = [];

        public IReadOnlyList<T> Items => _rows.AsReadOnly();

        public int Size => _rows.Count(row => row is not null && _rows.Contains(row));
    }

    internal sealed class Tree : IJsonOnDeserialized
    {
        private Tree? _parent;

        public required string Name { get; init; }

        public List<Tree> Children { get; init; } = [];

        public string Path => _parent is null ? Name : $"{_parent.Path}/{Name}";

        public void OnDeserialized() => Children.ForEach(child => child._parent = this);
    }

    internal sealed class Ordinary
    {
        public Person? Person { get; set; }

        public Amount? Amount { get; set; }

        public Point? Point { get; set; }

        public List<Figure> Shapes { get; } = [];

        public Code? Code { get; private set; }

        [JsonConverter(typeof(JsonStringEnumConverter<DayOfWeek>))]
        public DayOfWeek Day { get; private set; }

        public Page<Money> Page { get; } = new();

        public List<KeyValuePair<string, Team>>? Pairs { get; set; }

        public JsonElement? Any { get; set; }

        public Uri? Link { get; set; }

        public Version? Version { get; set; }

        public Tree? Tree { get; set; }
    }
}
