namespace OrleansKv.Client.Routing;

public sealed class EndpointNodesTests
{
    private readonly EndpointNodes _nodes = new(["http://a", "http://a/kv"]);

    [Fact]
    public void Only_configured_endpoints_that_name_a_node_are_learned()
    {
        _nodes.Note("http://ab/v1/buckets", "one");
        _nodes.Note("http://a/v1/buckets", null);
        Assert.True(_nodes.IsEmpty);
        _nodes.Note("http://a/kv/v1/buckets", "n%C3%A9");
        Assert.Equal("http://a/kv", _nodes.AddressOf("né"));
    }

    [Fact]
    public void An_endpoint_that_changes_its_node_stands_for_none_until_it_has_settled()
    {
        _nodes.Note("http://a/v1/buckets", "one");
        for (var i = 1; i < EndpointNodes.AnswersToTrustAgain; i++)
        {
            _nodes.Note("http://a/v1/buckets", "two");
            Assert.True(_nodes.IsEmpty);
        }

        _nodes.Note("http://a/v1/buckets", "two");
        Assert.Equal("http://a", _nodes.AddressOf("two"));
    }
}
