namespace OrleansKv.Redis.Listener.Keyspace;

internal static class KeyspaceServices
{
    public static IServiceCollection AddKeyspace(this IServiceCollection services) => services
        .AddSingleton<KeyspaceCommands>()
        .AddSingleton<Databases>()
        .AddHostedService(static provider => provider.GetRequiredService<Databases>());
}
