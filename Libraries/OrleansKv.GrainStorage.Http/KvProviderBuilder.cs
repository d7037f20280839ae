using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers;
using OrleansKv.Client;
using OrleansKv.GrainStorage;

[assembly: RegisterProvider("OrleansKv", "GrainStorage", "Silo", typeof(KvProviderBuilder))]

namespace OrleansKv.GrainStorage;

/// <summary>Adds a storage for each section of <c>Orleans:GrainStorage</c> whose <c>ProviderType</c> is <c>OrleansKv</c>.</summary>
internal sealed class KvProviderBuilder : IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        ArgumentNullException.ThrowIfNull(name);
        var client = configurationSection["ServiceKey"];
        if (ConnectionStringOf(builder.Configuration, configurationSection) is { } connection)
        {
            client = configurationSection.Path;
            (KvGrainStorageHostingExtensions.OrleansClients?.Add(builder.Services, client) ?? builder.Services.AddOrleansKvHttp(client))
                .Configure<KvClientOptions>(client, options => options.ConnectionString = connection);
        }
        builder.AddOrleansKvGrainStorage(name, options =>
        {
            configurationSection.Bind(options);
            options.Client = client ?? options.Client;
        });
    }

    private static string? ConnectionStringOf(IConfiguration root, IConfigurationSection section) =>
        section["ConnectionName"] is { Length: > 0 } name
            ? root.GetConnectionString(name)
                ?? throw new OrleansConfigurationException($"{section.Path} needs ConnectionStrings:{name}, which is not set.")
            : section["ConnectionString"];
}
