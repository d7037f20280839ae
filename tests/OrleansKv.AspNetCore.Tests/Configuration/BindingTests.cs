using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Client;

namespace OrleansKv.AspNetCore.Configuration;

public sealed class BindingTests
{
    private const string Key = "secretsecretsecretsecretsecretsecret";

    private static readonly Action<Application>[] Ways =
    [
        static app => app.Services.Configure<KvClientOptions>(app.Section).AddOrleansKvHttp(),
        static app => app.Services.AddOrleansKv().Configure<KvClientOptions>(app.Section),
        static app => app.Services.AddOrleansKvHttp().AddOptions<KvClientOptions>().BindConfiguration("Kv").Bind(app.Section),
        static app => app.Services.AddOrleansKvHttp().ConfigureAll<KvClientOptions>(app.Section.Bind),
    ];

    [Theory]
    [InlineData("Kv:Endpoints=http://a:1", "http://a:1")]
    [InlineData("Kv:Endpoints=http://a:1,https://b/kv/;http://[::2]:3", "http://[::2]:3 http://a:1 https://b/kv")]
    [InlineData("Kv:Endpoints:0=http://a:1 Kv:Endpoints:1=http://b:2", "http://a:1 http://b:2")]
    [InlineData("Kv:ConnectionString=http://a:1", "http://a:1")]
    [InlineData("Kv:ConnectionString=http://a:1,http://b:2;MaxRetries=1", "http://a:1 http://b:2")]
    [InlineData("Kv:ConnectionString=endpoint=http://a:1; Kv:Endpoints=http://b:2", "http://a:1")]
    public async Task Every_way_of_binding_reaches_the_configured_addresses(string settings, string expected)
    {
        foreach (var bind in Ways.Append(static app => app.Services.AddOrleansKvHttp(
            _ => app.Section.Get<KvClientOptions>(static binder => binder.ErrorOnUnknownConfiguration = true)!)))
        {
            using var app = new Application(settings);
            bind(app);
            Assert.Equal(expected, await app.ReachedAsync());
        }
    }

    [Theory]
    [InlineData("Other:Endpoints=http://a", "Endpoints is empty")]
    [InlineData("Kv:Url=http://a", "Kv:Endpoints")]
    [InlineData("Kv:Endpoints=", "Endpoints is empty")]
    [InlineData("Kv:Endpoints=a:8080", "'a:8080'")]
    [InlineData("Kv:Endpoints:0=http://a Kv:Endpoints:1=http://b:99999", "'http://b:99999'")]
    [InlineData("Kv:Endpoints:0:Url=http://a", "must be a URL")]
    [InlineData("Kv:Endpoints=http://a Kv:MaxRetries=-1", "MaxRetries is -1")]
    [InlineData("Kv:ConnectionString=a:8080", "is malformed")]
    [InlineData("Kv:ConnectionString=Endpoints=http://a;DiscoverNodes=yes", "switches as true or false")]
    [InlineData("Kv:ConnectionString=Host=a", "unknown keyword 'host'")]
    [InlineData("Kv:ConnectionString=http://a;Timeout=soon", "'timeout'")]
    [InlineData("Kv:ConnectionString=AccessKey=" + Key, "Endpoints is empty")]
    [InlineData("Kv:ConnectionString=http://a,AccessKey=" + Key, "must be a URL")]
    [InlineData("Kv:ConnectionString=http://u:secret@a", "must be a URL")]
    public async Task Bad_configuration_stops_the_start_and_shows_no_secret(string settings, string expected)
    {
        foreach (var bind in Ways)
        {
            using var app = new Application(settings);
            bind(app);
            var error = await app.StartErrorAsync();
            Assert.Contains(expected, error, StringComparison.Ordinal);
            Assert.DoesNotContain("secret", error, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("Kv:Endpoints", "Kv:Endpoints:0")]
    [InlineData("Kv:Endpoints:0", "Kv:Endpoints")]
    public async Task The_later_source_wins_between_a_value_and_a_list(string earlier, string later)
    {
        using var app = new Application($"{earlier}=http://a");
        app.Builder.Configuration.AddCommandLine([$"{later}=http://b"]);
        Ways[0](app);
        Assert.Equal("http://b", await app.ReachedAsync());
    }

    [Fact]
    public void Code_and_configuration_apply_in_the_order_of_registration()
    {
        using var app = new Application("Kv:Endpoints=http://a Kv:MaxRetries=2 Kv:BatchConcurrency=3");
        app.Services.AddOrleansKvHttp(static options => options with { MaxRetries = 1, NodeUrlTemplate = "http://{node}" })
            .Configure<KvClientOptions>(app.Section)
            .AddOrleansKvHttp(static options => options with { BatchConcurrency = options.BatchConcurrency * 2 });
        Assert.True(app.Options() is { MaxRetries: 2, BatchConcurrency: 6, NodeUrlTemplate: "http://{node}" });
    }

    [Fact]
    public async Task A_named_client_needs_options_of_its_name()
    {
        using var app = new Application("Kv:Endpoints=http://a");
        app.Services.AddOrleansKvHttp("orders").AddOrleansKv("carts").Configure<KvClientOptions>("orders", app.Section);
        Assert.Equal("http://a", await app.ReachedAsync("orders"));
        Assert.Contains("'carts'", await app.StartErrorAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_program_that_binds_nothing_has_the_default_address()
    {
        using var app = new Application("");
        app.Services.AddOrleansKvHttp(options => app.Section.Get<KvClientOptions>() ?? options);
        Assert.Equal("http://127.0.0.1:8080", await app.ReachedAsync());
    }

    [Theory]
    [InlineData("Kv:Timeout=00:00:30")]
    [InlineData("Kv:AccessKey=" + Key)]
    public async Task Settings_without_an_address_stop_the_start(string settings)
    {
        Action<Application>[] ways =
        [
            .. Ways,
            static app => app.Services.AddOrleansKvHttp(static options => options with { MaxRetries = 1 })
                .Configure<KvClientOptions>(app.Section.GetSection("Missing")),
            static app => app.Services.AddOrleansKvHttp(_ => app.Section.GetSection("Missing").Get<KvClientOptions>()!),
        ];
        foreach (var bind in ways)
        {
            using var app = new Application(settings);
            bind(app);
            Assert.Contains("KvClientOptions.Endpoints is empty", await app.StartErrorAsync(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_missing_connection_string_is_an_error() =>
        Assert.Throws<ArgumentException>(new KvClientOptions { ConnectionString = null }.Validate);

    [Fact]
    public void A_connection_string_sets_every_simple_option()
    {
        var samples = new object[] { 7, TimeSpan.FromDays(1), "a;=" }.ToDictionary(static value => value.GetType());
        var simple = typeof(KvClientOptions).GetProperties()
            .Where(option => samples.ContainsKey(option.PropertyType) && option.Name != nameof(KvClientOptions.ConnectionString));
        Assert.All(simple, option => Assert.Equal(
            samples[option.PropertyType],
            option.GetValue(new KvClientOptions { ConnectionString = $"{option.Name} = '{samples[option.PropertyType]}'" })));
    }
}
