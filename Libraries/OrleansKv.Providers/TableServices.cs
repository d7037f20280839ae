using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization;
using OrleansKv.Client;
using OrleansKv.Client.Hosting;
using OrleansKv.Client.Requests;
using OrleansKv.GrainStorage;
using OrleansKv.Providers.Tables;

namespace OrleansKv.Providers;

/// <summary>Registers the tables, and checks their options. Orleans asks for its tables at start, so a bad option stops that.</summary>
internal static class TableServices
{
    public static string? AddClient(IServiceCollection services, string? connectionString) =>
        connectionString is null ? null : ProviderClients.Add(services, "Orleans", connectionString);

    public static void Add<TService, TTable>(IServiceCollection services, Func<IServiceProvider, TableBucket> bucket)
        where TService : class
        where TTable : class, TService, ICheckedTable
    {
        services.AddSingleton<TService>(static provider => provider.GetRequiredService<TTable>());
        if (services.Any(static service => service.ServiceType == typeof(TTable))) return;
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<TTable>(provider, bucket(provider)));
        services.AddSingleton(static provider => provider.GetRequiredService<TTable>().Check);
        // A grain's reminders may be kept by another silo.
        LetErrorsTravel(services);
    }

    /// <summary>Otherwise the caller of a grain that fails with the store's error gets only "Could not find a codec".</summary>
    public static void LetErrorsTravel(IServiceCollection services) => services.Configure<ExceptionSerializationOptions>(
        static options => options.SupportedNamespacePrefixes.Add(typeof(KvException).Namespace!));

    /// <exception cref="OrleansConfigurationException">The option is out of its bounds.</exception>
    public static void Check(
        bool holds, string options, object value, string bounds, [CallerArgumentExpression(nameof(value))] string name = "")
    {
        if (!holds) throw new OrleansConfigurationException($"{options}.{name} is {value}; it must be {bounds}.");
    }

    public static void CheckStartTimeout(string options, TimeSpan timeout) =>
        Check(timeout >= TimeSpan.Zero && timeout <= TimeSpan.FromDays(1), options, timeout, "0 to 1 day", "StartTimeout");

    /// <summary>The bucket of streams or journals. They follow clustering, so that the address of the store is given once.</summary>
    public static TableBucket PartitionedBucket(IServiceProvider provider, string options, string bucket, string? client, TimeSpan timeout)
    {
        client ??= provider.GetRequiredService<IOptions<KvClusteringOptions>>().Value.Client;
        return CreateBucket(provider, options, bucket, client, timeout, KeyParts.Separator);
    }

    public static TableBucket MembershipBucket(IServiceProvider provider)
    {
        var options = provider.GetRequiredService<IOptions<KvClusteringOptions>>().Value;
        return CreateBucket(provider, nameof(KvClusteringOptions), options.Bucket, options.Client, options.StartTimeout);
    }

    public static TableBucket ReminderBucket(IServiceProvider provider)
    {
        var options = provider.GetRequiredService<IOptions<KvReminderOptions>>().Value;
        return CreateBucket(provider, nameof(KvReminderOptions), options.Bucket, options.Client, options.StartTimeout);
    }

    /// <summary>Asking the services for such a client would never return, because it and the membership table need each other.</summary>
    private static bool UsesOwnCluster(IServiceProvider provider, string? clientName)
    {
        var own = provider.GetRequiredService<IOptions<ClusterOptions>>().Value;
        return RecordOptions<KvClientOptions>.Get(provider, clientName ?? Options.DefaultName).Orleans is { } nodes
            && (nodes.Gateways.Count == 0 || (own.ClusterId, own.ServiceId) == (nodes.ClusterId, nodes.ServiceId));
    }

    private static TableBucket CreateBucket(
        IServiceProvider provider, string options, string bucket, string? clientName, TimeSpan timeout, string? separator = null)
    {
        if (!RequestCheck.IsBucket(bucket))
            throw new OrleansConfigurationException($"{options}.Bucket is '{bucket}'; it must be 1 to 64 of A-Z a-z 0-9 . _ -.");
        BoundDurations.Warn(provider, (nameof(KvClusteringOptions.StartTimeout), timeout));
        CheckStartTimeout(options, timeout);
        if (UsesOwnCluster(provider, clientName))
        {
            throw new OrleansConfigurationException(
                $"The client of {options} goes through this Orleans cluster, which cannot start without it. Name a client that uses HTTP.");
        }
        var client = clientName is { Length: > 0 }
            ? ProviderClients.Find(provider, clientName) ?? throw new OrleansConfigurationException(
                $"{options}.Client is '{clientName}', and there is no such client. Add it with AddOrleansKvHttp(\"{clientName}\", ...).")
            : provider.GetService<IKvClient>() ?? throw new OrleansConfigurationException(
                $"{options}.Client is not set, and the services have no IKvClient. "
                + "Pass a connection string to UseOrleansKv, or call services.AddOrleansKvHttp(...).");
        return new TableBucket(client, bucket, timeout, provider.GetRequiredService<ILogger<TableBucket>>(), separator);
    }
}
