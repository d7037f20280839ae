using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using OrleansKv.Client.Json.Values;

namespace OrleansKv.Client.Json;

/// <summary>What another program has stored is restored, or the read throws. A computed property may be stale.</summary>
public abstract partial class StoredStateTests(IJsonTypeInfoResolver resolver)
{
    private readonly JsonSerializerOptions _options = new() { TypeInfoResolver = resolver };

    [Theory]
    [InlineData("{'Tags':['a','b']}")]
    [InlineData("{'Coins':[{'Cents':1,'x':2}]}")]
    [InlineData("{'Notes':['a']}")]
    [InlineData("{'Place':{'City':'Oslo','x':1}}")]
    [InlineData("{'Frozen':['a']}")]
    [InlineData("{'Late':['a']}")]
    [InlineData("{'Stock':{'a':1}}")]
    [InlineData("{'Owner':'ada'}")]
    public void An_update_keeps_what_a_getter_shows_of_a_private_field_with_another_name(string stored) => Keeps<Wrapped>(stored);

    [Theory]
    [InlineData("{'Price':1.5}", "Price")]
    [InlineData("{'Label':'#7'}", "Label")]
    [InlineData("{'Loud':['A']}", "Loud")]
    [InlineData("{'Walked':['a']}", "Walked")]
    [InlineData("{'Recent':['2020-01-01T00:00:00']}", "Recent")]
    [InlineData("{'Size':2}", "Size")]
    [InlineData("{'Masked':'***1'}", "Masked")]
    [InlineData("{'Level':3}", "Level")]
    [InlineData("{'Copies':['a']}", "Copies")]
    [InlineData("{'Home':{'City':'Oslo'}}", "Home")]
    [InlineData("{'Town':'Oslo'}", "Town")]
    [InlineData("{'Area':6}", "Area")]
    [InlineData("{'Lives':'1 left'}", "Lives")]
    [InlineData("{'Token':'abc'}", "Token")]
    [InlineData("{'Field':1}", "Field")]
    [InlineData("{'Parts':[{'Price':2}]}", "Price")]
    public void A_read_and_an_update_throw_if_stored_state_cannot_be_restored(string stored, string member)
    {
        Assert.Contains($".{member}", Assert.ThrowsAny<InvalidOperationException>(() => Read<Lossy>(stored)).Message);
        Assert.Contains($".{member}", Assert.ThrowsAny<InvalidOperationException>(() => Update<Lossy>(stored)).Message);
    }

    [Fact]
    public void Private_state_that_is_stored_as_a_read_gives_it_is_no_loss() =>
        Assert.Equal(0, Read<Lossy>("{'Price':0.00,'Label':'#0','Loud':[],'Size':0,'Field':0,'Town':null}").Price);

    [Theory]
    [InlineData("{'Set':[{'Id':1,'Items':['a']},{'Id':2,'Items':['b']}]}")]
    [InlineData("{'Sorted':[{'Id':1,'Items':['a']},{'Id':2,'Items':['b']}]}")]
    [InlineData("{'ByDay':{'Monday':{'Id':1,'Items':['a']}}}")]
    [InlineData("{'ByDate':{'2020-01-02':{'Id':1,'Items':['a']}}}")]
    [InlineData("{'ByTime':{'2020-01-02T03:04:05Z':{'Cents':1}}}")]
    [InlineData("{'Box':{'Items':['a']}}")]
    [InlineData("{'Price':{'Cents':1},'Maybe':{'Cents':2},'Bound':{'Price':{'Cents':3}}}")]
    [InlineData("{'List':[{'Cents':1}],'Array':[{'Cents':2}],'Coins':[{'Cents':1},{'Cents':2}]}")]
    public void Get_only_members_are_restored_in_sets_structs_and_dictionaries(string stored) => Keeps<Nested>(stored);

    [Theory]
    [InlineData("{'FrozenSet':[{'Id':1,'Items':['a']}]}", "$.FrozenSet[]")]
    [InlineData("{'FrozenList':[{'Cents':1}]}", "$.FrozenList[]")]
    [InlineData("{'FrozenMap':{'a':{'Cents':2}}}", "$.FrozenMap[]")]
    public void A_read_throws_if_an_immutable_collection_cannot_take_restored_items(string stored, string path) =>
        Assert.Contains($"stored at {path}.", Assert.Throws<LostStateException>(() => Read<Nested>(stored)).Message);

    [Fact]
    public void Private_state_that_a_getter_only_hints_at_is_not_written()
    {
        var card = new Card();
        card.Pay("4111");
        Assert.Contains("$.Masked", Assert.Throws<InvalidOperationException>(() => RoundTrip.Write(card, TypeOf<Card>())).Message);
    }

    [Fact]
    public void A_cache_that_is_stale_does_not_stop_a_write()
    {
        var session = new Session { Until = DateTime.UnixEpoch };
        Assert.Equal(("0", 0), (session.Cached, session.Deferred));
        session.Net = 2;
        Assert.Equal("2", Read<Session>(Encoding.UTF8.GetString(RoundTrip.Write(session, TypeOf<Session>()))).Cached);
    }

    [Fact]
    public void Restored_items_are_found_under_their_keys_and_in_their_sets()
    {
        var read = Read<Nested>("{'ByDay':{'1':{'Items':['a']}},'Coins':[{'Cents':7}],'Sorted':[{'Id':2,'Items':['b']},{'Id':1}]}");
        Assert.Equal(("a", "b"), (read.ByDay![DayOfWeek.Monday].Items.Single(), read.Sorted!.Max!.Items.Single()));
        Assert.Contains(new Money(7), read.Coins!);
    }

    [Fact]
    public void A_computed_property_over_an_ignored_member_is_fine()
    {
        var user = new User { Name = "ada", Password = "secret", Token = "t" };
        user.Raise("created");
        var back = Read<User>(Encoding.UTF8.GetString(RoundTrip.Write(user, TypeOf<User>())));
        Assert.Equal(("ada", false, false, 0), (back.Name, back.HasPassword, back.HasToken, back.Pending));
    }

    [Theory]
    [InlineData("'IsExpired':false")]
    [InlineData("'IsOld':false")]
    [InlineData("'IsDue':false")]
    [InlineData("'IsValid':true")]
    [InlineData("'Fee':9")]
    [InlineData("'Sum':9")]
    [InlineData("'Live':['2020-01-01T00:00:00']")]
    [InlineData("'Count':9")]
    [InlineData("'Locked':9")]
    [InlineData("'Gross':9")]
    [InlineData("'Cached':'stale'")]
    [InlineData("'Deferred':9")]
    [InlineData("'Upper':['STALE']")]
    [InlineData("'Summary':{'Count':9}")]
    [InlineData("'Kind':'stale'")]
    public void A_computed_property_may_be_stale(string stale)
    {
        var stored = $"{{{stale},'Until':'2020-01-01T00:00:00','Net':1,'Tags':['a'],'Visits':['2020-01-01T00:00:00']}}";
        Assert.Equal(("a", 1), (Read<Session>(stored).Tags.Single(), Read<Session>(stored).Count));
        Assert.DoesNotContain(stale.Replace('\'', '"'), Update<Session>(stored));
    }

    [Theory]
    [InlineData("{'Person':{'First':'a','Last':'b','Full':'a b'}}")]
    [InlineData("{'Amount':{'Value':1.5,'Tags':['a'],'Text':'150'}}")]
    [InlineData("{'Point':{'X':2,'Twice':4}}")]
    [InlineData("{'Shapes':[{'$type':'square','Side':2,'Area':4,'Notes':['a']}]}")]
    [InlineData("{'Code':'a-b','Day':'Friday'}")]
    [InlineData("{'Page':{'Items':[{'Cents':1}],'Size':1}}")]
    [InlineData("{'Pairs':[{'Key':'a','Value':{'Id':1,'Items':['a']}}],'Any':{'a':[1]},'Link':'http://a/','Version':'1.2'}")]
    [InlineData("{'Tree':{'Name':'a','Children':[{'Name':'b','Children':[],'Path':'a/b'}],'Path':'a'}}")]
    public void Ordinary_types_survive_an_update(string stored) => Keeps<Ordinary>(stored);

    private static void HasAll(JsonNode? expected, JsonNode? actual)
    {
        if (expected is JsonObject fields)
        {
            foreach (var (name, value) in fields) HasAll(value, actual![name]);
        }
        else
        {
            Assert.True(JsonNode.DeepEquals(expected, actual), $"{expected} became {actual}");
        }
    }

    private static byte[] Bytes(string json) => Encoding.UTF8.GetBytes(json.Replace('\'', '"'));

    private JsonTypeInfo<T> TypeOf<T>()
    {
        _options.MakeReadOnly();
        return (JsonTypeInfo<T>)_options.GetTypeInfo(typeof(T));
    }

    private T Read<T>(string stored) => ValueReader.Read(Bytes(stored), TypeOf<T>())!;

    private string Update<T>(string stored)
    {
        var read = Original.Read(Bytes(stored), TypeOf<T>());
        return Encoding.UTF8.GetString(UpdateWriter.Write((T)read.Value!, TypeOf<T>(), [read]));
    }

    private void Keeps<T>(string stored) => HasAll(JsonNode.Parse(Bytes(stored)), JsonNode.Parse(Update<T>(Update<T>(stored))));

    public sealed class WithReflection() : StoredStateTests(new DefaultJsonTypeInfoResolver());

    public sealed class WithGeneratedContracts() : StoredStateTests(Contracts.Default);

    [JsonSerializable(typeof(Wrapped))]
    [JsonSerializable(typeof(Lossy))]
    [JsonSerializable(typeof(Card))]
    [JsonSerializable(typeof(Nested))]
    [JsonSerializable(typeof(User))]
    [JsonSerializable(typeof(Session))]
    [JsonSerializable(typeof(Ordinary))]
    internal sealed partial class Contracts : JsonSerializerContext;
}
