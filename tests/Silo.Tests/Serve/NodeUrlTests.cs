using OrleansKv.Hosting;
using OrleansKv.Node.Serve;

namespace OrleansKv.Silo.Serve;

public sealed class NodeUrlTests
{
    [Theory]
    [InlineData("http://127.0.0.1:8080", "127.0.0.1", "http://127.0.0.1:8080/")]
    [InlineData("http://0.0.0.0:8080", "node-1", "http://node-1:8080/")]
    [InlineData("https://[::]:8443", "fd00::1", "https://[fd00::1]:8443/")]
    [InlineData("http://127.0.0.1:8080 http://10.0.0.1:8081", "10.0.0.1", "http://10.0.0.1:8081/")]
    [InlineData("https://localhost:8443 http://10.0.0.1:8081", "127.0.0.1", "http://10.0.0.1:8081/")]
    [InlineData("http://[::]:8080 https://[::]:8443", "10.0.0.1", "https://10.0.0.1:8443/")]
    [InlineData("http://localhost:8080 http://[::1]:8080", "10.0.0.1", null)]
    [InlineData("http://unix:/run/kv.sock", "10.0.0.1", null)]
    public void The_default_is_a_listening_address_that_clients_can_reach(string listening, string host, string? expected) =>
        Assert.Equal(expected, NodeUrl.Derive(listening.Split(' '), host)?.AbsoluteUri);

    [Theory]
    [InlineData("", null)]
    [InlineData("None", null)]
    [InlineData("https://kv.example/node-1", "https://kv.example/node-1")]
    public void The_setting_reaches_the_options_of_the_node(string text, string? expected) =>
        Assert.Equal(expected, OptionsWith(text).AdvertisedUrl?.AbsoluteUri);

    [Theory]
    [InlineData("node-1:8080", "must be a URL")]
    [InlineData("/v1", "must be a URL")]
    [InlineData("http://*:8080", "must be a URL")]
    [InlineData("http://node-1:0", "must be a URL")]
    [InlineData("http://node-1?a=1", "must be a URL")]
    [InlineData("http://user:s3cret@node-1", "must be a URL")]
    [InlineData("http://0.0.0.0:8080", "nobody can connect")]
    [InlineData("http://[::]:8080", "nobody can connect")]
    public async Task A_wrong_URL_ends_the_start_with_a_sentence(string text, string reason)
    {
        var error = new StringWriter();
        string[] arguments = ["serve", "--Kv:Node:Name=node-1", "--Kv:Members=node-1", $"--Kv:Node:AdvertisedUrl={text}"];
        Assert.Equal(2, await KvCommandLine.RunAsync(arguments, TextWriter.Null, error));
        Assert.Matches($"^Kv:Node:AdvertisedUrl .*{reason}", error.ToString());
        Assert.DoesNotContain("s3cret", error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_silo_of_an_application_refuses_a_wildcard_too() =>
        Assert.Throws<ArgumentException>((OptionsWith("") with { AdvertisedUrl = new Uri("http://0.0.0.0:8080") }).Validate);

    private static KvNodeOptions OptionsWith(string url) =>
        ServeConfiguration.NodeOptions(new ServeSettings { Members = "node-1", Node = new() { Name = "node-1", AdvertisedUrl = url } });
}
