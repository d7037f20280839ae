using System.Text.RegularExpressions;
using OrleansKv.Infra.Settings;
using OrleansKv.Infra.Yaml;
using OrleansKv.Node.Serve;

namespace OrleansKv.Infra.Compose;

public sealed partial class ComposeFileTests
{
    private static readonly string Directory = RepositoryFiles.PathOf(ComposeFile.Folder);

    private static IReadOnlyList<string> Nodes => [.. ComposeFile.Load().Map("services").Where(static service => service.Value.Text("image") == "orleanskv/silo:latest").Select(static service => service.Key)];

    private static IReadOnlyList<string> FrontDoors => [.. ComposeFile.Load().Map("services").Where(static service => service.Value.Text("image") == "orleanskv/client-api:latest").Select(static service => service.Key)];

    [Fact]
    public void Its_parts_fit_together() => Assert.Empty(ComposeCheck.Problems(ComposeFile.Load(), Directory));

    [Fact]
    public void Every_container_of_a_program_has_an_environment_that_the_program_takes()
    {
        var services = ComposeFile.Load().Map("services").Where(static service => service.Value.Text("image")!.StartsWith("orleanskv/", StringComparison.Ordinal)).ToList();

        Assert.Equal(7, services.Count);
        Assert.All(services, static service =>
            Assert.Empty(ProgramSettings.Problems(service.Value.Text("image")!.Split(':')[0], service.Value.Texts("environment"))));
    }

    [Fact]
    public void The_nodes_are_the_members_under_their_own_names_and_each_is_reached_by_it()
    {
        var services = ComposeFile.Load().At("services");
        var members = MembersText.Parse(ComposeFile.Example["KV_MEMBERS"]);

        Assert.Equal(["node-1", "node-2", "node-3", "node-4", "node-5"], Nodes);
        Assert.Equal(Nodes, members.Select(static member => member.Node));
        Assert.All(Nodes, node =>
        {
            Assert.Equal(node, services.Text($"{node}.environment.Kv__Node__Name"));
            Assert.Equal(node, services.Text($"{node}.environment.Kv__Node__AdvertisedAddress"));
            Assert.Equal(
                [$"{node}-data:/data", $"./certs/{node}:/tls:ro,z", "./certs/access:/access:ro,z"],
                services.At(node).List("volumes").Select(static volume => volume.ToString()));
        });
        Assert.Equal(["node-4", "node-5"], Nodes.Where(node => services.At(node).List("profiles").Any()));
    }

    [Fact]
    public void Containers_are_given_longer_to_stop_than_nodes_take()
    {
        var services = ComposeFile.Load().At("services");
        Assert.All(Nodes, node => Assert.True(
            TimeSpan.FromSeconds(int.Parse(services.Text($"{node}.stop_grace_period")!.TrimEnd('s')))
            > TimeSpan.Parse(services.Text($"{node}.environment.Kv__Node__StopTimeout")!)));
    }

    [Fact]
    public void Front_doors_are_given_longer_to_stop_than_a_host_takes() => Assert.All(FrontDoors, static door => Assert.True(
        TimeSpan.FromSeconds(int.Parse(ComposeFile.Load().Text($"services.{door}.stop_grace_period")!.TrimEnd('s')))
        > new Microsoft.Extensions.Hosting.HostOptions().ShutdownTimeout));

    [Fact]
    public void The_example_names_every_variable_and_no_other_and_holds_no_secret()
    {
        var used = ComposeVariables.NamesIn(ComposeFile.Text).ToHashSet();
        // Compose itself reads this one.
        used.Add("COMPOSE_PROFILES");

        Assert.Equal(used.Order(), ComposeFile.Example.Keys.Order());
        Assert.DoesNotContain("PASSWORD", ComposeFile.Text, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public void The_seed_is_a_name_that_all_nodes_have_and_nothing_else_has()
    {
        var file = ComposeFile.Load();
        var seeds = Nodes.Concat(FrontDoors).Select(name => file.Text($"services.{name}.environment.Kv__Clustering__Seeds"));
        var seed = Assert.Single(seeds.Distinct());
        var named = file.Map("services").Where(service => service.Value.List("networks.cluster.aliases").Any(alias => $"{alias}" == seed));

        Assert.Equal(Nodes, named.Select(static service => service.Key));
    }

    [Fact]
    public void Git_ignores_what_is_copied_from_the_example() =>
        Assert.Contains(".env", RepositoryFiles.Read(".gitignore").Split('\n'));

    [Fact]
    public void The_balancer_spreads_HTTP_over_the_front_doors_and_Redis_over_the_nodes()
    {
        var servers = ServerLine().Matches(RepositoryFiles.Read("infra/compose/haproxy.cfg")).Select(static match => match.Groups[1].Value).ToList();

        Assert.Equal(["front-door-1", "front-door-2"], FrontDoors);
        // Once for the writable ones, and once for the fallback.
        var http = FrontDoors.Concat(FrontDoors).Select(static name => $"{name}:8080");
        var redis = Nodes.Select(static name => $"{name}:{ComposeFile.Load().Text($"services.{name}.environment.Kv__Redis__Port")}");
        Assert.Equal(http.Concat(redis), servers);
    }

    [Theory]
    [InlineData(8080)]
    [InlineData(6379)]
    public void The_balancer_publishes_a_port_with_TLS(int port)
    {
        Assert.Contains($"127.0.0.1:{port}:{port}", ComposeFile.Load().List("services.balancer.ports").Select(static each => $"{each}"));
        Assert.Contains($"bind :{port} ssl ", RepositoryFiles.Read("infra/compose/haproxy.cfg"), StringComparison.Ordinal);
    }

    [GeneratedRegex(@"^\s+server \S+ (\S+)", RegexOptions.Multiline)]
    private static partial Regex ServerLine();
}
