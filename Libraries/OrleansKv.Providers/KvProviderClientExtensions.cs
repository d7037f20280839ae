using Microsoft.Extensions.DependencyInjection;
using Orleans.Messaging;
using OrleansKv.Client;
using OrleansKv.Providers;
using OrleansKv.Providers.Clustering;
using OrleansKv.Providers.Streams;

namespace Orleans.Hosting;

/// <summary>Lets an Orleans client find its silos in OrleansKv. It needs their cluster id and service id.</summary>
public static class KvProviderClientExtensions
{
    /// <summary>Finds the silos in OrleansKv.</summary>
    /// <param name="builder">The Orleans client.</param>
    /// <param name="connectionString">The store's URLs or connection string; null uses the application's <see cref="IKvClient"/>.</param>
    public static IClientBuilder UseOrleansKv(this IClientBuilder builder, string? connectionString = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var client = TableServices.AddClient(builder.Services, connectionString);
        return builder.UseOrleansKvClustering(options => options.Client = client ?? options.Client);
    }

    /// <summary>Finds the silos in OrleansKv.</summary>
    /// <param name="builder">The Orleans client.</param>
    /// <param name="configureOptions">Changes the settings.</param>
    public static IClientBuilder UseOrleansKvClustering(this IClientBuilder builder, Action<KvClusteringOptions>? configureOptions = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        TableServices.Add<IGatewayListProvider, KvGatewayList>(builder.Services, TableServices.MembershipBucket);
        if (configureOptions is not null) builder.Services.Configure(configureOptions);
        return builder;
    }

    /// <summary>Lets the client send to and subscribe to the streams of a provider that its silos have.</summary>
    /// <param name="builder">The Orleans client.</param>
    /// <param name="name">The provider's name, as in <c>GetStreamProvider</c>.</param>
    /// <param name="configureOptions">Changes the settings.</param>
    public static IClientBuilder AddOrleansKvStreams(
        this IClientBuilder builder, string name, Action<KvStreamOptions>? configureOptions = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        StreamServices.AddTo(builder, name, configureOptions);
        return builder;
    }
}
