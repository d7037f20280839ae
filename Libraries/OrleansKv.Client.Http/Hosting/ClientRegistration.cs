using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace OrleansKv.Client.Hosting;

/// <summary>
/// Adds a client to an application's services, under a name or without one. Settings of several calls for one client add up, as those of
/// .NET's options do.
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
        var settings = SettingsOf(services, name);
        var options = configure?.Invoke(settings.Options) ?? settings.Options;
        options.Validate();
        settings.Options = options;

        // Without a name the key is null, which is the same as none.
        services.TryAddKeyedSingleton(name, (provider, _) => create(provider, settings.Options));
        var client = ServiceDescriptor.KeyedSingleton<IKvClient>(name, (provider, _) =>
            name is null ? provider.GetRequiredService<TClient>() : provider.GetRequiredKeyedService<TClient>(name));
        if (replaces && settings.Registered is { } former)
            services.Remove(former);
        services.TryAdd(client);
        if (services.Contains(client))
            settings.Registered = client;
        return services;
    }

    private static Settings SettingsOf(IServiceCollection services, string? name)
    {
        var known = services.Select(static service => service.IsKeyedService ? null : service.ImplementationInstance)
            .OfType<Settings>()
            .FirstOrDefault(settings => settings.Name == name);
        if (known is not null)
            return known;
        var settings = new Settings(name);
        services.AddSingleton(settings);
        return settings;
    }

    /// <summary>The settings of a client, as far as they are known.</summary>
    private sealed class Settings(string? name)
    {
        public string? Name => name;

        public KvClientOptions Options { get; set; } = new();

        /// <summary>What the application's services have for <see cref="IKvClient"/> from here; null when that is the application's own.</summary>
        public ServiceDescriptor? Registered { get; set; }
    }
}
