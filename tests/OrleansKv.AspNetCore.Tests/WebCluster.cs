using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Client;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;

namespace OrleansKv.AspNetCore;

/// <summary>Three nodes behind one front door, whose nodes can be killed.</summary>
public sealed class WebCluster : IAsyncLifetime
{
    private UpApplication _up = null!;
    private HttpClient _control = null!;

    /// <summary>A client that does not try again.</summary>
    public KvClient Client { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        _up = await UpApplication.StartAsync(new UpSettings(3, 0, StoreSettings.Memory), CancellationToken.None);
        _control = new HttpClient { BaseAddress = new Uri(_up.Url), DefaultRequestHeaders = { { NodeControl.Header, "1" } } };
        Client = new KvClient(Options(new KvClientOptions { MaxRetries = 0 }));
    }

    public async Task DisposeAsync()
    {
        await Client.DisposeAsync();
        _control.Dispose();
        await _up.DisposeAsync();
    }

    /// <summary>Has a client go to this cluster.</summary>
    public KvClientOptions Options(KvClientOptions options) => options with { Endpoints = [new Uri(_up.Url)] };

    /// <summary>The services of an application with a client of this cluster.</summary>
    public IServiceCollection Services() =>
        new ServiceCollection().AddLogging(static logging => logging.ClearProviders()).AddOrleansKv(Options);

    /// <summary>Kills a node, or starts it again.</summary>
    public async Task DoAsync(string action, string node)
    {
        using var answer = await _control.PostAsync(new Uri($"/dev/nodes/{node}/{action}", UriKind.Relative), null);
        answer.EnsureSuccessStatusCode();
    }
}
