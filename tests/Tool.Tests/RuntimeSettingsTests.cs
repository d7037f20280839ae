using System.Text.Json.Nodes;

namespace OrleansKv.Tool;

/// <summary>Without one of these settings a program gets slower or runs on fewer machines, which no other test notices.</summary>
public sealed class RuntimeSettingsTests
{
    [Theory]
    [InlineData("kv", "System.Threading.ThreadPool.HillClimbing.Disable", "true")]
    [InlineData("kv", "System.Threading.ThreadPool.UnfairSemaphoreSpinLimit", "8")]
    [InlineData("kv", "System.GC.DGen0GrowthPercent", "400")]
    [InlineData("kv", "System.GC.LOHThreshold", "262144")]
    [InlineData("kv", "System.Runtime.TieredCompilation.CallCountThreshold", "1024")]
    [InlineData("OrleansKv.Silo", "System.Threading.ThreadPool.HillClimbing.Disable", "true")]
    [InlineData("OrleansKv.Silo", "System.Threading.ThreadPool.UnfairSemaphoreSpinLimit", "8")]
    public async Task A_program_brings_its_settings_of_the_runtime(string program, string setting, string value)
    {
        var file = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(AppContext.BaseDirectory, $"{program}.runtimeconfig.json")));
        Assert.Equal(value, file?["runtimeOptions"]?["configProperties"]?[setting]?.ToJsonString());
    }

    [Theory]
    [InlineData("kv")]
    [InlineData("OrleansKv.Silo")]
    [InlineData("OrleansKv.Client.Api")]
    public async Task A_program_accepts_a_later_runtime(string program)
    {
        var file = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(AppContext.BaseDirectory, $"{program}.runtimeconfig.json")));
        Assert.Equal("Major", (string?)file?["runtimeOptions"]?["rollForward"]);
    }

    [Fact]
    public void The_build_accepts_a_later_sdk() =>
        Assert.Equal("major", (string?)JsonNode.Parse(Infra.RepositoryFiles.Read("global.json"))?["sdk"]?["rollForward"]);
}
