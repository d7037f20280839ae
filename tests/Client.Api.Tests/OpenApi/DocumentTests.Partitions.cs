using System.Text;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Api.OpenApi;

public sealed partial class DocumentTests
{
    private const string PartitionPath = BucketPath + "/partitions/{partition}";

    private async Task ProvokePartitionsAsync(SortedSet<string> provoked)
    {
        const string Values = """{"values":[{"value":"dg=="}]}""";
        KvErrorCode[] codes = [KvErrorCode.ReadOnly, KvErrorCode.QuorumNotMet, KvErrorCode.DeadlineExceeded];
        foreach (var end in (string[])["", "/batch"])
        {
            await Appends(201, end);
            await Appends(400, end, "?expect=last");
            await FaultsAsync(
                status => Appends(status, end),
                [.. codes, KvErrorCode.PreconditionFailed, KvErrorCode.ValueTooLarge, KvErrorCode.StoreFull]);
        }

        await Appends(415, "/batch", type: "text/plain");
        await Trims(204, "b/partitions/p");
        await Trims(202, "eventual/partitions/p?to=p/k");
        await Trims(400, "b/partitions/p?from=p/k");
        await FaultsAsync(status => Trims(status, "b/partitions/p"), codes);

        async Task Appends(int status, string end, string query = "", string type = "application/json")
        {
            using var content = new StringContent(Values, Encoding.UTF8, type);
            Note(provoked, await Client.PostAsync($"/v1/buckets/b/partitions/p{end}{query}", content), status, "POST", PartitionPath + end);
        }

        async Task Trims(int status, string target) =>
            Note(provoked, await SendAsync(HttpMethod.Delete, $"/v1/buckets/{target}"), status, "DELETE", PartitionPath);
    }
}
