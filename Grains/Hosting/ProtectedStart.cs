using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Access;
using OrleansKv.Admission.Gate;
using OrleansKv.Upgrade;

namespace OrleansKv.Hosting;

/// <summary>Ends the start of a node that would be open to other machines without access keys. See <see cref="ProtectedMode"/>.</summary>
internal static class ProtectedStart
{
    /// <summary>The stored keys are read by then. The node has recorded no settings yet, and has met no other node.</summary>
    private const int Stage = ServiceLifecycleStage.RuntimeServices + 4;

    public static void AddTo(ISiloBuilder silo, AccessOptions access)
    {
        if (!AppliesTo(access)) return;
        silo.Services.AddSingleton(static provider => new Exposure(() => RefusalOf(provider)));
        silo.AddStartupTask(static (provider, _) => CheckAsync(provider), Stage);
    }

    /// <summary>False if the settings alone allow any address.</summary>
    public static bool AppliesTo(AccessOptions access) => access is { AdminKey: null, OpenToAnyone: false };

    /// <summary>For a node that is known to have no stored keys.</summary>
    /// <exception cref="OrleansConfigurationException">It must not start.</exception>
    public static void CheckWithoutKeys(IServiceProvider provider)
    {
        if (provider.GetServices<Exposure>().Select(static each => each.FindRefusal()).OfType<string>().FirstOrDefault() is { } refusal)
            throw new OrleansConfigurationException(refusal);
    }

    private static async Task CheckAsync(IServiceProvider provider)
    {
        var (catalog, old) = (provider.GetRequiredService<NodeCatalog>(), provider.GetRequiredService<OldMetadata>());
        if (catalog.State.Keys.IsEmpty && !await old.HasKeysAsync()) CheckWithoutKeys(provider);
    }

    private static string? RefusalOf(IServiceProvider provider)
    {
        var endpoints = provider.GetRequiredService<IOptions<EndpointOptions>>().Value;
        // Orleans listens at the advertised address, unless it is given another.
        var exposed = Exposed("silo", endpoints.SiloListeningEndpoint) ?? Exposed("gateway", endpoints.GatewayListeningEndpoint)
            ?? Exposed("silo", new IPEndPoint(endpoints.AdvertisedIPAddress, endpoints.SiloPort));
        return exposed is null ? null : $"{ProtectedMode.Refusal(exposed)} In your own host, these settings are KvNodeOptions.Access.";

        static string? Exposed(string port, IPEndPoint? at) =>
            at is null || ProtectedMode.IsLoopback(at.Address) ? null : $"the {port} address {at}";
    }
}

/// <summary>Addresses of a node that need access keys if they are beyond loopback. A host may add its own, ahead of the silo's.</summary>
/// <param name="FindRefusal">Why the node must not start without keys; null if it may.</param>
internal sealed record Exposure(Func<string?> FindRefusal);
