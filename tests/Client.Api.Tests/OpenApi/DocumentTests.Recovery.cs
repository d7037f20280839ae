namespace OrleansKv.Client.Api.OpenApi;

public sealed partial class DocumentTests
{
    private async Task ProvokeRecoveryAsync(SortedSet<string> provoked)
    {
        const string path = "/v1/cluster/recovery";
        foreach (var (success, method, query) in new[] { (200, "GET", ""), (202, "POST", "?dead=n2") })
        {
            Cluster.DeadMember = null;
            await Answers(409, method, query);
            Cluster.DeadMember = "n2";
            await Answers(success, method, query);
            await Answers(400, method, "?x=1");
            await FaultsAsync(status => Answers(status, method, query));
        }

        foreach (var query in new[] { "", "?dead=", "?dead=,", "?dead=n2&dead=n3" }) await Answers(400, "POST", query);

        async Task Answers(int status, string method, string query) =>
            Note(provoked, await SendAsync(HttpMethod.Parse(method), path + query), status, method, path);
    }
}
