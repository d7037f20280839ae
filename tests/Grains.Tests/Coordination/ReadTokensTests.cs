using OrleansKv.Coordination.Reads;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

public sealed class ReadTokensTests
{
    private static readonly ContextTokens Signer = new(new VersioningOptions(), "cluster");
    private static readonly VersionSet First = FakeReplicas.Minted("a", 1, "v");
    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch;

    private readonly ReadTokens _tokens = new(Signer);

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public void The_tokens_of_a_key_that_is_read_again_are_kept_unless_they_are_long(int tooLong, bool isKept)
    {
        var length = ReadTokens.MaxKeptLength - Signer.Encode(FakeReplicas.Key, First.Context).Length + tooLong;
        var key = new ObjectKey("b", new string('k', length));
        var (once, twice, thrice) = (Read(key, First, Now), Read(key, First, Now), Read(key, First, Now));
        Assert.Equal((false, isKept), (ReferenceEquals(once, twice), ReferenceEquals(twice, thrice)));
    }

    [Fact]
    public void Kept_tokens_serve_no_other_key_context_or_version_and_no_expired_one()
    {
        var (version, other) = (First.Siblings[0], new Dot(new Actor("b", 1), 7));
        var set = First with { Siblings = [version = version with { Content = ValueChecksum.Create([1], null, expiresAt: 1_000) }] };
        VersionSet[] sets =
        [
            set, set with { Context = set.Context.With(other, version.Written) }, set with { Siblings = [version with { Dot = other }] },
        ];
        var random = new Random(1);
        for (var i = 0; i < 1_000; i++) Read(new("b", $"{random.Next(2)}"), sets[random.Next(3)], Now.AddSeconds(2 * random.Next(2)));
    }

    private string? Read(ObjectKey key, VersionSet set, DateTimeOffset now)
    {
        var (token, tag) = _tokens.Of(key, set, now);
        Assert.Equal((Signer.Encode(key, set.Context), VersionSetTag.Of(set, now)), (token, tag));
        return token;
    }
}
