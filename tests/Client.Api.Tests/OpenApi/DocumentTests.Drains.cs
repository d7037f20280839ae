using OrleansKv.Membership;

namespace OrleansKv.Client.Api.OpenApi;

public sealed partial class DocumentTests
{
    private async Task ProvokeDrainsAsync(SortedSet<string> provoked)
    {
        foreach (var method in new[] { "POST", "DELETE" })
        {
            foreach (var (status, outcome) in new[] { (404, DrainStatus.UnknownNode), (409, DrainStatus.Refused), (200, DrainStatus.Done) })
            {
                Cluster.DrainReply = new(outcome, "Because of the test.");
                await Answers(status, method);
            }

            await Answers(400, method, "?x=1");
            await FaultsAsync(status => Answers(status, method));
        }

        async Task Answers(int status, string method, string query = "") => Note(
            provoked, await SendAsync(HttpMethod.Parse(method), $"/v1/cluster/nodes/n2/drain{query}"), status, method,
            "/v1/cluster/nodes/{name}/drain");
    }
}
