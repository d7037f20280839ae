using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using OrleansKv.Client.Api;
using OrleansKv.Client.Api.Hosting;

namespace OrleansKv.Testing.FrontDoors;

/// <summary>The HTTP API of a node, at a free port of this machine.</summary>
internal sealed class FrontDoor(WebApplication app) : IAsyncDisposable
{
    public Uri Url { get; } = new(app.Urls.Single());

    /// <param name="grains">Where the node's requests come in.</param>
    /// <param name="port">The port; 0 for a free one.</param>
    /// <param name="logging">Says where it logs; null: nowhere.</param>
    /// <param name="silo">The node that its answers name; null: none.</param>
    public static async Task<FrontDoor> StartAsync(
        IGrainFactory grains, int port = 0, Action<ILoggingBuilder>? logging = null, ILocalSiloDetails? silo = null)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        logging?.Invoke(builder.Logging);
        builder.Services.AddSingleton(grains);
        if (silo is not null) builder.Services.AddSingleton(silo);
        builder.Services.AddKvServer(new ApiOptions());
        builder.WebHost.UseKestrel(server => server.Listen(IPAddress.Loopback, port));
        var app = builder.Build();
        app.MapKvApi();
        await app.StartAsync();
        return new FrontDoor(app);
    }

    /// <summary>Breaks off what is under way.</summary>
    public async ValueTask DisposeAsync()
    {
        await app.StopAsync(new CancellationToken(canceled: true));
        await app.DisposeAsync();
    }
}
