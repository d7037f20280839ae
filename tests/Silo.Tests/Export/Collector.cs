using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace OrleansKv.Silo.Export;

/// <summary>Takes OTLP over HTTP at a free port of this machine, and keeps what came.</summary>
internal sealed class Collector : IAsyncDisposable
{
    private readonly WebApplication _app;
    private readonly ConcurrentQueue<(string Path, byte[] Body)> _received = new();

    private Collector(WebApplication app) => _app = app;

    public string Url => _app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.Single();

    /// <summary>All that came, as far as it is text.</summary>
    public string Text => string.Join('\n', _received.Select(static request => Encoding.Latin1.GetString(request.Body)));

    public IEnumerable<string> Paths => _received.Select(static request => request.Path).Distinct();

    public bool IsEmpty => _received.IsEmpty;

    /// <summary>The spans, with the service that each is of.</summary>
    public IEnumerable<CollectedSpan> Spans =>
        from request in Of("/v1/traces")
        from resource in request.All(1)
        let service = resource.All(1).Single().Attributes(1)
        from span in resource.All(2, 2)
        let instance = service.GetValueOrDefault("service.instance.id")
        select new CollectedSpan(service["service.name"], instance, span.Id(1), span.Id(2), span.Id(4), span.Text(5));

    public IEnumerable<string> Metrics =>
        Of("/v1/metrics").SelectMany(static request => request.All(1, 2, 2)).Select(static metric => metric.Text(1)).Distinct();

    /// <summary>The texts of the log records.</summary>
    public IEnumerable<string> Logs =>
        Of("/v1/logs").SelectMany(static request => request.All(1, 2, 2, 5)).Select(static body => body.Text(1));

    public static async Task<Collector> StartAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseKestrel(static server => server.Listen(IPAddress.Loopback, 0));
        var collector = new Collector(builder.Build());
        collector._app.Run(collector.ReceiveAsync);
        await collector._app.StartAsync();
        return collector;
    }

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private IEnumerable<OtlpMessage> Of(string path) =>
        _received.Where(request => request.Path == path).Select(static request => new OtlpMessage(request.Body));

    private async Task ReceiveAsync(HttpContext context)
    {
        var body = new MemoryStream();
        await context.Request.Body.CopyToAsync(body);
        _received.Enqueue((context.Request.Path.Value!, body.ToArray()));
        context.Response.ContentType = "application/x-protobuf";
    }
}

/// <summary>A span that came.</summary>
internal sealed record CollectedSpan(string Service, string? Instance, string Trace, string Id, string Parent, string Name);
