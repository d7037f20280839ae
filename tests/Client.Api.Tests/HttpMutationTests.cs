using System.Text;
using Microsoft.AspNetCore.Http;
using OrleansKv.Client.Api.Access.Keys;
using OrleansKv.Client.Api.Buckets;
using OrleansKv.Client.Api.DataTypes;
using OrleansKv.Client.Api.Listing;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Plans;
using OrleansKv.Client.Api.Repair;
using OrleansKv.Client.Api.Routing;
using Xunit.Abstractions;

namespace OrleansKv.Client.Api;

public sealed class HttpMutationTests(ITestOutputHelper output)
{
    [Fact]
    public Task A_damaged_operation_is_read_or_refused() => RunAsync(
        bytes => OperationReader.TryRead(bytes, out _, out _),
        """{"increment":-12e3}""",
        """{"assign":{"a":[1.5,null,"é\ud83d\ude00"]} /* note */}""",
        """{"add":["a","b"],"remove":["c"],}""",
        """{"update":{"n":{"increment":"1"},"gone":null,"m":{"update":{"tags":{"add":["x"]}}}}}""");

    [Fact]
    public Task A_damaged_bucket_plan_or_access_key_is_read_or_refused() => RunAsync(
        bytes => BucketReader.TryRead(bytes, out _, out _)
            || Accepts(() => PlanReader.Read(bytes)) || Accepts(() => NewKeyReader.Read(bytes)),
        """{"n":3,"r":"quorum","w":2,"conflict":"merge","type":"set","consistency":"eventual","ttl":"30d"}""",
        """{"changes":[{"change":"join","node":"a","weight":2,"zone":"z"},{"change":"replace","node":"b","by":"c"}]}""",
        """{"name":"shop","expires":"90d","grants":[{"buckets":"a-*","rights":["read","write"]}]}""");

    [Fact]
    public Task A_damaged_path_or_query_is_read_or_refused() => RunAsync(
        bytes =>
        {
            var text = Encoding.UTF8.GetString(bytes);
            Assert.StartsWith("/v1/", EmbeddedTarget.Find(text, "/v1/buckets/b/").Path, StringComparison.Ordinal);
            return RawPath.Parse(text).TryGetKey(out _, out _)
                || Accepts(() => ObjectQuery.Parse(text, [.. ObjectQuery.OfRead, .. ObjectQuery.OfPut, .. ObjectQuery.OfUpdate]))
                || Accepts(() => ListQuery.Parse(text, ListQuery.OfKeys)) || Accepts(() => RepairQuery.Parse(text));
        },
        "/v1/buckets/b/keys/caf%C3%A9%2F/touch?ttl=1s", "/v1/buckets/b/keys/..", "http://localhost/v1/cluster/locate/b/k",
        "?r=all&w=2&timeout=250ms&sloppy=true&ttl=30d&sibling=n1.5f.2a&value=true", "?%70refix=a+b%2F&limit=10&after=x", "?range=1&node=a");

    [Fact]
    public Task A_damaged_entity_tag_digest_or_sibling_id_is_read_or_refused() => RunAsync(
        bytes =>
        {
            var text = Encoding.UTF8.GetString(bytes);
            var headers = new HeaderDictionary { ["If-Match"] = text, ["Content-Digest"] = text };
            return EntityTags.Names(text, "none") || Accepts(() => EntityTags.ReadCondition(headers, isDelete: false))
                || (text.Contains(':') ? Accepts(() => BodyDigests.Check(headers, [.. "hello"u8])) : SiblingId.Read(text).Counter > 0);
        },
        "*", "\"a\", W/\"b\",\t\"c.m\"", "md5=:x:, sha-256=:LPJNul+wow4m6DsqxbninhsWHlwfp0JecwQzYpOLmCQ=:", "n1.5f3a.2a");

    private static bool Accepts(Action read)
    {
        try
        {
            read();
            return true;
        }
        catch (BadInputException)
        {
            return false;
        }
    }

    private async Task RunAsync(Func<byte[], bool> accepts, params string[] samples) =>
        output.WriteLine(await Mutations.RunAsync([.. samples.Select(Encoding.UTF8.GetBytes)], accepts));
}
