using OrleansKv.Commands.Up;
using OrleansKv.Silo.Export;

namespace OrleansKv.Silo.Security;

[Trait("Part", "slow")]
public sealed class AllowedHostsTests
{
    [Fact]
    public async Task In_kv_up_the_setting_adds_names_for_browsers_and_refuses_no_program()
    {
        await using var up = KvProcess.Up(new Dictionary<string, string> { ["AllowedHosts"] = "kv.test;*.dev.test" });
        using var http = new HttpClient { BaseAddress = await up.UrlAsync() };
        // 404 means that the request got through: there is no such node.
        (string, string?, int)[] cases =
        [
            ("kv.test", "same-origin", 404), ("a.dev.test:80", "same-origin", 404), ("localhost", "same-origin", 404),
            ("other.test", null, 404), ("other.test", "same-origin", 403), ("localhost", "cross-site", 403),
        ];
        foreach (var (host, site, status) in cases)
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, "/dev/nodes/none/kill") { Headers = { Host = host } };
            request.Headers.Add(NodeControl.Header, "1");
            if (site is not null) request.Headers.Add("Sec-Fetch-Site", site);
            using var response = await http.SendAsync(request);
            Assert.Equal((host, site, status), (host, site, (int)response.StatusCode));
        }
    }
}
