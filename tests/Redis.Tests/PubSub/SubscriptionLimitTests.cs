using System.Text;
using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Listener.PubSub;

namespace OrleansKv.Redis.PubSub;

public sealed class SubscriptionLimitTests
{
    private readonly SubscriberTable _table = new();
    private Reply? _last;

    [Theory]
    [InlineData(1_024, 2)]
    [InlineData(1_025, 0)]
    public void A_name_over_the_limit_refuses_the_whole_command(int length, int subscribed) =>
        Assert.Equal((subscribed, subscribed == 0), (Open("subscribe", "a", new string('x', length)).Count, _last!.IsError));

    [Theory]
    [InlineData("psubscribe", 512)]
    [InlineData("subscribe", 16_384)]
    public void A_connection_gets_a_quarter_of_the_nodes_room_until_it_closes(string verb, int kibibytes)
    {
        string[] quarter = [verb, .. Enumerable.Range(0, kibibytes).Select(static i => $"{i}".PadRight(1_024 - 128))];
        Assert.Equal(0, Open([.. quarter, "more"]).Count);
        Assert.Contains("This connection has too many", $"{_last}");

        var full = Enumerable.Range(0, 4).Select(_ => Open(quarter)).ToList();
        Assert.All(full, each => Assert.Equal(kibibytes, each.Count));
        Assert.Equal(0, Open(verb, "more").Count);
        Assert.Contains("This node has too many", $"{_last}");

        full[0].Dispose();
        Assert.Equal(1, Open(verb, "more").Count);
    }

    private Subscriptions Open(params string[] command)
    {
        var subscriptions = new Subscriptions(_table, reply => _last = reply);
        subscriptions.Run(Array.ConvertAll(command, Encoding.UTF8.GetBytes));
        return subscriptions;
    }
}
