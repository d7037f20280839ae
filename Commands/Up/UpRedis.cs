using OrleansKv.Admission.Gate;
using OrleansKv.Admission.Load;
using OrleansKv.Client.Api;
using OrleansKv.Coordination;
using OrleansKv.Node.Hosting;
using OrleansKv.Node.Stores;
using OrleansKv.Redis.Listener;
using OrleansKv.Security;

namespace OrleansKv.Commands.Up;

/// <summary>The Redis listener of a node of <c>kv up</c>.</summary>
/// <param name="Options">Its settings.</param>
/// <param name="FrontDoor">The services of the HTTP front door, whose limits and certificate it uses.</param>
internal sealed record UpRedis(RedisOptions Options, IServiceProvider FrontDoor)
{
    private ApiOptions Api => FrontDoor.GetRequiredService<ApiOptions>();

    /// <summary>The listener of the node that many places after this one.</summary>
    public UpRedis After(int places) => this with { Options = Options with { Port = Options.Port + places } };

    /// <exception cref="IOException">The port cannot be used.</exception>
    public void CheckPort()
    {
        var trouble = Options.Port > IPEndPoint.MaxPort ? "does not exist" : NodePorts.IsFree(Options.Port) ? null : "is taken";
        if (trouble is not null)
            throw new IOException($"Port {Options.Port} {trouble}. --redis needs a free port for each node, from the given one on.");
    }

    /// <summary>For a node in this process.</summary>
    public void AddTo(IServiceCollection services, CoordinationOptions coordination, StoreKind store)
    {
        services.AddSingleton(FrontDoor.GetRequiredService<ClientLimits>()).AddSingleton(FrontDoor.GetRequiredService<HotKeys>());
        if (FrontDoor.GetService<RenewedCertificate>() is { } certificate) services.AddSingleton(certificate);
        NodeRedis.Add(services, Options, coordination, hasDisk: store != StoreKind.Memory);
    }

    /// <summary>For a node that is a process of its own.</summary>
    public IEnumerable<(string Name, string? Value)> Variables()
    {
        foreach (var setting in typeof(RedisOptions).GetProperties())
            yield return ($"Kv__Redis__{setting.Name}", $"{setting.GetValue(Options)}");
        yield return ("Kv__Api__MaxValueBytes", $"{Api.MaxValueBytes}");
        yield return ("Kv__Api__ClientRequestsPerSecond", $"{Api.ClientRequestsPerSecond}");
        yield return ("Kv__Api__ClientBytesPerSecond", $"{Api.ClientBytesPerSecond}");
        if (!Options.UsesTls) yield break;
        foreach (var setting in FrontDoor.GetRequiredService<IConfiguration>().GetSection("Kestrel:Certificates:Default").GetChildren())
        {
            var isPath = setting.Key.EndsWith("Path", StringComparison.OrdinalIgnoreCase) && !string.IsNullOrEmpty(setting.Value);
            yield return ($"Kestrel__Certificates__Default__{setting.Key}", isPath ? Path.GetFullPath(setting.Value!) : setting.Value);
        }
    }
}
