using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Ring;

public sealed class Md5Tests
{
    /// <summary>From RFC 1321, appendix A.5.</summary>
    [Theory]
    [InlineData("", "d41d8cd98f00b204e9800998ecf8427e")]
    [InlineData("abc", "900150983cd24fb0d6963f7d28e17f72")]
    public void It_gives_the_digests_of_the_standard(string text, string digest) =>
        Assert.Equal(digest, Md5.Of(Encoding.ASCII.GetBytes(text)).ToString("x32", CultureInfo.InvariantCulture));

    [Fact]
    public void It_gives_what_dotnet_gives_for_bytes_of_each_length()
    {
        var random = new Random(1);
        Assert.All(Enumerable.Range(0, 5_000), length =>
        {
            var bytes = new byte[length];
            random.NextBytes(bytes);
            Assert.Equal(BinaryPrimitives.ReadUInt128BigEndian(MD5.HashData(bytes)), Md5.Of(bytes));
        });
    }
}
