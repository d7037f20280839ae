using System.Net;
using OrleansKv.Commands.Up;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Data;

public sealed class TrafficCommandTests
{
    [Fact]
    [Trait("Part", "slow")]
    public async Task An_operator_finds_a_client_limits_it_and_sees_who_did_what_after_a_restart()
    {
        using var data = new DataDirectory();
        var settings = new UpSettings(3, 0, data.Settings) { HasKeys = true };
        string shop;
        await using (var up = await UpApplication.StartAsync(settings, CancellationToken.None))
        {
            shop = (await DoneAsync(up, "keys add shop --write orders --administer orders --delete orders")).Trim();
            Assert.Equal(HttpStatusCode.NoContent, await PutAsync(up, shop));
            var top = (await DoneAsync(up, "top")).Split('\n');
            Assert.StartsWith("No overload. Busiest is the access key 'shop' from 127.0.0.1 in the bucket 'orders': ", top[0]);
            Assert.Contains(top, static line => line.StartsWith("orders ", StringComparison.Ordinal) && line.Contains("100 %"));

            (string, int)[] mistakes = [("shop", 2), ("nobody --requests 1", 3), ("shop --bytes 1023", 1), ("shop --requests -1", 1)];
            foreach (var (wrong, code) in mistakes)
                Assert.Equal((wrong, code), (wrong, (await RunAsync(up, up.Key!, $"keys limit {wrong}")).Code));
            await DoneAsync(up, "keys limit shop --bytes 1024");
            Assert.Equal("shop: at most 1 requests/s and 1024 bytes/s\n", await DoneAsync(up, "keys limit shop --requests 1"));
            Assert.Equal(0, (await RunAsync(up, shop, "drop orders --yes")).Code);
            foreach (var refused in new[] { "top", "audit" }) Assert.NotEqual(0, (await RunAsync(up, shop, refused)).Code);
        }

        await using var again = await UpApplication.StartAsync(settings, CancellationToken.None);
        await Eventually.TrueAsync(async () => await PutAsync(again, shop) == HttpStatusCode.TooManyRequests, "the limit has stayed");
        Assert.Equal("shop: no limits\n", await DoneAsync(again, "keys limit shop --requests 0 --bytes 0"));
        for (var i = 0; i < 10; i++) Assert.Equal(HttpStatusCode.NoContent, await PutAsync(again, shop));
        await DoneAsync(again, "keys remove shop");

        var audit = await DoneAsync(again, "audit");
        const string Admin = @"\n[-\d]{10} [:\d]{8}  configured  127.0.0.1  ";
        Assert.Matches(
            $"^time.*\n.*add the access key 'configured'.*{Admin}add the access key 'shop'.*"
            + $"({Admin}limit the access key 'shop'.*){{2}}"
            + "\n.* shop +127.0.0.1  drop the bucket 'orders'"
            + $"{Admin}limit.*unlimited requests/s.*{Admin}withdraw the access key 'shop'.*\n$", audit);
        Assert.DoesNotContain(shop, audit);
    }

    private static async Task<HttpStatusCode> PutAsync(UpApplication up, string key)
    {
        using var http = new HttpClient { DefaultRequestHeaders = { Authorization = new("Bearer", key) } };
        using var value = new StringContent("v");
        return (await http.PutAsync($"{up.Url}/v1/buckets/orders/keys/{Guid.NewGuid():N}", value)).StatusCode;
    }

    private static async Task<CommandRun.Result> RunAsync(UpApplication up, string key, string line)
    {
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, key);
            return await CommandRun.RunAsync(up.Url, [], false, [.. line.Split(' '), "--key-file", file]);
        }
        finally
        {
            File.Delete(file);
        }
    }

    private static async Task<string> DoneAsync(UpApplication up, string line)
    {
        var result = await RunAsync(up, up.Key!, line);
        Assert.True(result.Code == 0, result.Error);
        return result.Text;
    }
}
