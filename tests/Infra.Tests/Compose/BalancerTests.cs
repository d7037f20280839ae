using OrleansKv.Changes;
using OrleansKv.Coordination;

namespace OrleansKv.Infra.Compose;

public sealed class BalancerTests
{
    [Theory]
    [InlineData("client")]
    [InlineData("server")]
    public void The_balancer_outwaits_the_longest_request(string side)
    {
        var seconds = int.Parse(RepositoryFiles.Read("infra/compose/haproxy.cfg").Split($"timeout {side} ")[1].Split("s\n")[0]);
        var options = new CoordinationOptions();
        Assert.All(
            [ChangesRequest.MaxWait, options.MaxRequestTimeout],
            longest => Assert.True(seconds > (longest + options.RequestTimeout).TotalSeconds));
    }
}
