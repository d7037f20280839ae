using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;
using OrleansKv.Client.Routing;

namespace OrleansKv.Client.Hosting;

/// <summary>
/// Adds a client to an application's services, under a name or without one. It uses the options of the same name.
/// </summary>
internal static class ClientRegistration
{
    /// <param name="services">The application's services.</param>
    /// <param name="name">The name; null for none.</param>
    /// <param name="configure">Changes the settings.</param>
    /// <param name="create">Makes the client.</param>
    /// <param name="replaces">Whether it takes the place of a client that was registered here before: it can do all that one can.</param>
    public static IServiceCollection Add<TClient>(
        IServiceCollection services,
        string? name,
        Func<KvClientOptions, KvClientOptions>? configure,
        Func<IServiceProvider, KvClientOptions, TClient> create,
        bool replaces)
        where TClient : KvClientBase
    {
        ArgumentNullException.ThrowIfNull(services);
        var optionsName = name ?? Options.DefaultName;
        if (configure is not null)
        {
            // Null is what Get<KvClientOptions>() returns for a missing section.
            RecordOptions<KvClientOptions>.Add(
                services, optionsName, options => configure(options) ?? options with { NeedsAddress = true }, OptionsCheck.CheckEach);
        }
        var entry = EntryOf(services, optionsName);

        // Without a name the key is null, which is the same as none.
        services.TryAddKeyedSingleton(name, (provider, _) =>
        {
            var options = Complete(provider, RecordOptions<KvClientOptions>.Get(provider, optionsName));
            BoundDurations.Warn(provider, BoundDurations.Of(options));
            return create(provider, options);
        });
        var client = ServiceDescriptor.KeyedSingleton<IKvClient>(name, (provider, _) =>
            name is null ? provider.GetRequiredService<TClient>() : provider.GetRequiredKeyedService<TClient>(name));
        if (replaces && entry.Registered is { } former)
            services.Remove(former);
        services.TryAdd(client);
        if (services.Contains(client))
            entry.Registered = client;
        return services;
    }

    private static Entry EntryOf(IServiceCollection services, string name)
    {
        var known = services.Select(static service => service.IsKeyedService ? null : service.ImplementationInstance)
            .OfType<Entry>()
            .FirstOrDefault(entry => entry.Name == name);
        if (known is not null)
            return known;
        services.AddOptions<KvClientOptions>(name).PostConfigure<IServiceProvider>(static (options, provider) =>
        {
            if (provider.GetService<IConfiguration>() is IConfigurationRoot root) OptionsText.PreferLaterSource(options, root);
        });
        RecordOptions<KvClientOptions>.Validate(services, name, static (provider, options) => Complete(provider, options));
        var entry = new Entry(name);
        services.AddSingleton(entry);
        return entry;
    }

    /// <summary>Adds what the application's services know, and checks the result.</summary>
    private static KvClientOptions Complete(IServiceProvider provider, KvClientOptions options)
    {
        options = options with { };
        // A misspelled section or key must not send the application's data to a cluster that happens to run on this machine.
        options.NeedsAddress |= RecordOptions<KvClientOptions>.IsConfigured(provider);
        options.Validate();
        if (options.Endpoints.Any(ServiceNames.MayBeName)) options.Resolver = provider.GetService<ServiceEndpointResolver>();
        ServiceNames.Check(options);
        return options;
    }

    /// <summary>A client that has been added.</summary>
    private sealed class Entry(string name)
    {
        public string Name => name;

        /// <summary>What the application's services have for <see cref="IKvClient"/> from here; null when that is the application's own.</summary>
        public ServiceDescriptor? Registered { get; set; }
    }
}
