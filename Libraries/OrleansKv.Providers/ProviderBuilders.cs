using Microsoft.Extensions.Configuration;
using Orleans.Providers;
using OrleansKv.GrainStorage;
using OrleansKv.Providers;

// Aspire derives the provider type from the name of the class OrleansKvResource.
[assembly: RegisterProvider("OrleansKv", "Clustering", "Silo", typeof(ClusteringProviderBuilder))]
[assembly: RegisterProvider("OrleansKv", "Clustering", "Client", typeof(ClusteringProviderBuilder))]
[assembly: RegisterProvider("OrleansKv", "Reminders", "Silo", typeof(ReminderProviderBuilder))]
[assembly: RegisterProvider("OrleansKv", "Streaming", "Silo", typeof(StreamProviderBuilder))]
[assembly: RegisterProvider("OrleansKv", "Streaming", "Client", typeof(StreamProviderBuilder))]
[assembly: RegisterProvider("OrleansKv", "Journaling", "Silo", typeof(JournalProviderBuilder))]

namespace OrleansKv.Providers;

/// <summary>Reads the section <c>Orleans:Clustering</c>.</summary>
internal sealed class ClusteringProviderBuilder : IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection section) =>
        builder.UseOrleansKvClustering(Bind(section, ProviderClients.Add(builder.Services, builder.Configuration, section)));

    public void Configure(IClientBuilder builder, string? name, IConfigurationSection section) =>
        builder.UseOrleansKvClustering(Bind(section, ProviderClients.Add(builder.Services, builder.Configuration, section)));

    private static Action<KvClusteringOptions> Bind(IConfigurationSection section, string? client) => options =>
    {
        section.Bind(options);
        options.Client = client ?? options.Client;
    };
}

/// <summary>Reads the section <c>Orleans:Reminders</c>.</summary>
internal sealed class ReminderProviderBuilder : IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection section)
    {
        var client = ProviderClients.Add(builder.Services, builder.Configuration, section);
        builder.UseOrleansKvReminders(options =>
        {
            section.Bind(options);
            options.Client = client ?? options.Client;
        });
    }
}

/// <summary>Reads a section of <c>Orleans:Streaming</c>.</summary>
internal sealed class StreamProviderBuilder : IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection section) =>
        builder.AddOrleansKvStreams(name!, Bind(section, ProviderClients.Add(builder.Services, builder.Configuration, section)));

    public void Configure(IClientBuilder builder, string? name, IConfigurationSection section) =>
        builder.AddOrleansKvStreams(name!, Bind(section, ProviderClients.Add(builder.Services, builder.Configuration, section)));

    private static Action<KvStreamOptions> Bind(IConfigurationSection section, string? client) => options =>
    {
        section.Bind(options);
        options.Client = client ?? options.Client;
    };
}

/// <summary>Reads a section of <c>Orleans:Journaling</c>. Orleans has none for log-consistency providers.</summary>
internal sealed class JournalProviderBuilder : IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection section)
    {
        var client = ProviderClients.Add(builder.Services, builder.Configuration, section);
        builder.AddOrleansKvJournal(name!, options =>
        {
            section.Bind(options);
            options.Client = client ?? options.Client;
        });
    }
}
