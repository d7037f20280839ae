using Microsoft.Extensions.Configuration;
using OrleansKv.Node.Serve;

namespace OrleansKv.Silo.Serve;

public sealed class RemovedSettingsTests
{
    [Theory]
    [InlineData("Kv:Coordination:MaxCachedBuckets")]
    [InlineData("Kv:Reaping:MaxConfirmed")]
    public void A_removed_setting_is_refused_with_its_full_name_and_what_to_do(string name)
    {
        var configuration = new ConfigurationBuilder().AddInMemoryCollection([new(name, "100")]).Build();
        var refusal = Assert.Throws<InvalidOperationException>(() => ServeConfiguration.Read(configuration));
        Assert.Equal($"{name} is no longer a setting. It had no effect, so remove it.", refusal.Message);
    }
}
