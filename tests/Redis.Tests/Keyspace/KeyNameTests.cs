using System.Text;
using FsCheck;
using FsCheck.Fluent;
using OrleansKv.Redis.Listener.Keyspace;

namespace OrleansKv.Redis.Keyspace;

public sealed class KeyNameTests
{
    [Fact]
    public void Any_bytes_map_to_valid_text_and_back()
    {
        // Random bytes alone would seldom spell an escape character, a surrogate or an overlong form.
        var tricky = Gen.Elements("EF9DBE", "EF9DBF", "EF9E80", "EF9FBF", "EFA080", "EDA080", "C080", "F09F9880", "F09F", "EF", "00");
        var pieces = Gen.OneOf(tricky, Gen.Choose(0, 255).Select(static one => $"{one:X2}"));
        Prop.ForAll(pieces.ArrayOf().Resize(5).Select(static all => Convert.FromHexString(string.Concat(all))).ToArbitrary(), bytes =>
        {
            var key = KeyNames.ToKey(bytes);
            Assert.InRange(new UTF8Encoding(false, throwOnInvalidBytes: true).GetByteCount(key), 1, Math.Max(1, bytes.Length) * 3);
            Assert.Equal(bytes, KeyNames.ToBytes(key));
        }).Check(Config.QuickThrowOnFailure.WithMaxTest(5_000));
    }

    [Theory]
    [InlineData("user:1/a b%20\\")]
    [InlineData("größe 😀 \uFFFD \uF77E\uF800")]
    public void Text_keeps_its_name(string key) => Assert.Equal(key, KeyNames.ToKey(Encoding.UTF8.GetBytes(key)));

    [Theory]
    [InlineData("a\uF77F")]
    [InlineData("\uF7C3\uF7B6")]
    public void A_store_key_that_no_bytes_map_to_has_no_Redis_name(string key) => Assert.Null(KeyNames.ToBytes(key));
}
