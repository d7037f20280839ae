using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using OrleansKv.Services.Access.Silos;

namespace OrleansKv.Access;

public sealed class PeerHandshakeTests
{
    private const string Secret = "0123456789abcdef0123456789abcdef", Address = "127.0.0.1:11111";

    private static readonly SigningKey Key = new(Secret), Other = new(new string('o', 32));

    /// <summary>The value was computed with OpenSSL.</summary>
    [Fact]
    public void The_fingerprint_of_a_secret_never_changes() => Assert.Equal("0c5878f26ff6d76189443d67ea4f2930", Key.Fingerprint);

    [Fact]
    public async Task Each_side_learns_with_which_keys_the_other_has_signed()
    {
        var link = await Link.GreetAsync(Address);
        await link.Caller.ProveAsync([Key, Other], 0);
        Assert.Equal([Key.Fingerprint, Other.Fingerprint], (await link.Callee.HearAsync()).Fingerprints.ToArray());
        await link.Callee.ProveAsync([Other], 3);
        var (answer, fingerprints) = await link.Caller.HearAsync();
        Assert.Equal((3, Other.Fingerprint), (answer.Level, Assert.Single(fingerprints)));
        Assert.True(link.Caller.IsDirect && link.Callee.IsDirect);
    }

    [Fact]
    public async Task A_proof_has_no_secret_and_is_worth_nothing_in_another_handshake_or_in_the_other_role()
    {
        var (link, later) = (await Link.GreetAsync(Address), await Link.GreetAsync(Address));
        await link.Caller.ProveAsync([Key], 0);
        var read = await link.There.Reader.ReadAsync();
        var proof = read.Buffer.ToArray();
        Assert.All([Secret, AccessKeyText.HashOf(Secret)], text => Assert.DoesNotContain(text, Encoding.UTF8.GetString(proof)));

        await later.There.Writer.WriteAsync(proof);
        Assert.Empty((await later.Callee.HearAsync()).Fingerprints);
        await link.Back.Writer.WriteAsync(proof);
        Assert.Empty((await link.Caller.HearAsync()).Fingerprints);
    }

    [Theory]
    [InlineData("\"Node\":\"c\"", "\"Node\":\"c\"", true)]
    [InlineData("\"Node\":\"c\"", "\"Node\":\"b\"", false)]
    [InlineData("\"Removal\"", "\"Unknown\"", false)]
    public async Task A_signed_notice_of_removal_holds_neither_for_another_node_nor_as_an_admission(string sent, string got, bool holds)
    {
        var link = await Link.GreetAsync(Address);
        await link.Callee.RefuseAsync("Removed.", new RemovalNotice("cluster", "c", 7), [Key]);
        var read = await link.Back.Reader.ReadAsync();
        var text = Encoding.Latin1.GetString(read.Buffer);
        link.Back.Reader.AdvanceTo(read.Buffer.End);
        await link.Back.Writer.WriteAsync(Encoding.Latin1.GetBytes(text.Replace(sent, got, StringComparison.Ordinal)));
        Assert.Equal(holds, (await link.Caller.HearAsync()).Fingerprints.Contains(Key.Fingerprint));
    }

    [Fact]
    public async Task Both_sides_see_that_a_handshake_was_relayed_from_another_address()
    {
        var link = await Link.GreetAsync("127.0.0.1:22222");
        Assert.False(link.Caller.IsDirect || link.Callee.IsDirect);
    }

    [Theory]
    [InlineData("""{"Signatures":[null,{"PublicKey":"AAAA","Signature":""}],"Level":3}""", true)]
    [InlineData("""{"Signatures":[null,null,null,null,null,null,null,null,null],"Level":3}""", false)]
    [InlineData("""{"Signatures":[],"Level":3,"Refusal":"two\nlines"}""", false)]
    [InlineData("""{"Signatures":null,"Level":3}""", false)]
    [InlineData("null", false)]
    public async Task A_malformed_proof_proves_nothing(string json, bool isAnswer)
    {
        var link = await Link.GreetAsync(Address);
        await link.There.Writer.WriteAsync((byte[])[.. PeerHandshake.Magic, (byte)json.Length, 0, 0, 0, .. Encoding.UTF8.GetBytes(json)]);
        if (isAnswer) Assert.Empty((await link.Callee.HearAsync()).Fingerprints);
        else await Assert.ThrowsAsync<IOException>(link.Callee.HearAsync);
    }

    private sealed record Link(Pipe There, Pipe Back)
    {
        public PeerHandshake Caller { get; } = new(new DuplexPipe(Back.Reader, There.Writer), CancellationToken.None);

        public PeerHandshake Callee { get; } = new(new DuplexPipe(There.Reader, Back.Writer), CancellationToken.None);

        public static async Task<Link> GreetAsync(string dialled)
        {
            var link = new Link(new Pipe(), new Pipe());
            await Task.WhenAll(link.Caller.GreetAsync(dialled), link.Callee.AnswerGreetingAsync(Address));
            return link;
        }
    }
}
