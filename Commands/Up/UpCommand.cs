using OrleansKv.Client.Api;
using OrleansKv.Client.Api.Export;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Node.Hosting;
using OrleansKv.Node.Stores;

namespace OrleansKv.Commands.Up;

/// <summary><c>kv up</c>: a whole cluster and its front door in this process.</summary>
internal static class UpCommand
{
    public static Command Create(TextWriter output, TextWriter error)
    {
        var nodes = Symbols.Number("--nodes", $"How many nodes, 1 to {UpSettings.MaxNodes}.", 5, 1, UpSettings.MaxNodes);
        var port = Symbols.Number("--port", "The front door's port on loopback; 0 takes any free one.", 8080, 0, 65535);
        var redis = Symbols.Number("--redis", "The first node's port for Redis clients; the others follow it. 0 is none.", 0, 0, 65535);
        var data = new Option<DirectoryInfo>("--data") { Description = "The data directory, with a subdirectory for each node. Created if missing.", DefaultValueFactory = _ => new DirectoryInfo("data") };
        var store = new Option<StoreKind>("--store") { Description = "Where nodes keep their data: log, postgres (needs the connection string in KV_POSTGRES), or memory.", DefaultValueFactory = _ => StoreKind.Log };
        var fsync = new Option<string>("--fsync") { Description = $"When the log store syncs: {FsyncText.Forms}.", DefaultValueFactory = _ => "always" };
        fsync.Refusing(static text => FsyncText.Parse(text) is null, FsyncText.Forms);
        var faults = new Option<bool>("--faults") { Description = "Lets `kv node` pause and cut off running nodes too, and wipe the disks of killed ones. Each node is a process of its own then." };
        var keys = new Option<bool>("--keys") { Description = "Requires access keys, and creates the first one." };
        var https = new Option<bool>("--https")
        {
            Description =
                "Has the front door take HTTPS, with .NET's development certificate unless Kestrel__Certificates__Default__Path names another one.",
        };
        var stopWithInput = new Option<bool>("--stop-with-input") { Description = "Stops when the standard input ends.", Hidden = true };

        var command = new Command("up", "Starts a cluster of several nodes and the HTTP front door, on loopback.")
        {
            nodes, port, redis, data, store, fsync, faults, https, keys, stopWithInput,
        };
        command.SetAction((parsed, cancellationToken) =>
        {
            var kept = new StoreSettings(parsed.GetValue(store))
            {
                Data = parsed.GetValue(data)!,
                Fsync = FsyncText.Parse(parsed.GetValue(fsync)!)!,
                ConnectionString = Environment.GetEnvironmentVariable(StoreSettings.ConnectionVariable),
            };
            var settings = new UpSettings(parsed.GetValue(nodes), parsed.GetValue(port), kept)
            {
                HasFaults = parsed.GetValue(faults),
                HasKeys = parsed.GetValue(keys),
                IsHttps = parsed.GetValue(https),
                Redis = new() { Port = parsed.GetValue(redis) },
                StopsWithInput = parsed.GetValue(stopWithInput),
            };
            return RunAsync(settings, output, error, cancellationToken);
        });
        return command;
    }

    private static async Task<int> RunAsync(UpSettings settings, TextWriter output, TextWriter error, CancellationToken cancellationToken)
    {
        IDisposable? exporting;
        try
        {
            settings = UpVariables.Apply(settings, UpVariables.Read(error));
            exporting = OtlpExport.Start((settings.Api ?? new ApiOptions()).Meters);
        }
        catch (Exception exception) when (exception is ArgumentException or InvalidOperationException)
        {
            await error.WriteLineAsync(exception.Message);
            return 2;
        }

        using var export = exporting;
        try
        {
            await using var up = await UpApplication.StartAsync(settings, cancellationToken);
            foreach (var reason in up.Cluster.LeftOut) await error.WriteLineAsync(reason);
            await output.WriteLineAsync(StartMessage.For(up));
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            if (settings.StopsWithInput) _ = StopWithInputAsync(stop);
            await up.WaitForShutdownAsync(stop.Token);
            await output.WriteLineAsync("Stopped.");
            return 0;
        }
        catch (Exception exception) when (StartFailure.ReasonOf(exception) is { } reason)
        {
            await error.WriteLineAsync($"Could not start: {reason.Message}");
            return 1;
        }
    }

    private static async Task StopWithInputAsync(CancellationTokenSource stop)
    {
        try
        {
            // A read of the console blocks its thread, even an asynchronous one. The pool has too few threads for that.
            await Task.Factory.StartNew(
                static () => Console.OpenStandardInput().CopyTo(Stream.Null), CancellationToken.None, TaskCreationOptions.LongRunning,
                TaskScheduler.Default);
            await stop.CancelAsync();
        }
        catch (ObjectDisposedException)
        {
            // It has stopped already.
        }
    }
}

/// <summary>What a person reads first.</summary>
internal static class StartMessage
{
    private const string OldKeyText =
        "\n  key      everybody needs an access key: the data has some. Start with --keys to be shown the administrator's";

    public static string For(UpApplication up)
    {
        var https = up.CertificateNote is { } note ? $"\n  https    {note}" : "";
        var key = up.Key is not null ? KeyText(up) : up.NeedsKey ? OldKeyText : "";
        return $"""
            OrleansKv is up.
              engine   {up.Cluster.Engine}
              nodes    {string.Join(", ", up.Nodes)}
              store    {up.Store}
              API      {up.Url}/v1/cluster   (documented in {up.Url}/openapi/v1.json)
              page     {up.Url}/   (shows the cluster in a browser){https}{RedisText(up.Cluster.Redis)}
              try      curl -i -X PUT {up.Url}/v1/buckets/demo/keys/hello -H 'Content-Type: text/plain' -d world
                       curl -i {up.Url}/v1/buckets/demo/keys/hello{key}
            Ctrl-C stops it.
            """;
    }

    private static string RedisText(UpRedis[] nodes) => nodes is not [{ Options: var first }, ..] ? "" : $"""

          redis    redis-cli -p {first.Port}{(first.UsesTls ? " --tls" : "")}   (any node serves any key: {PortsOf(nodes)})
        """;

    private static string PortsOf(UpRedis[] nodes) => string.Join(", ", nodes.Select(static node => node.Options.Port));

    private static string KeyText(UpApplication up) => $"""

          key      everybody needs an access key. This one may do everything, and makes others with 'keys add':
                   export KV_KEY={(up.KeyFile is { } file ? $"$(cat {ShellText.Of(file)})" : up.Key)}
                   curl --noproxy '*' -H @<(printf 'Authorization: Bearer %s' "$KV_KEY") ...
        """;
}
