using System.Runtime.CompilerServices;
using OrleansKv.Client.Api;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Logging;

namespace OrleansKv.Redis;

internal static class RedisServices
{
    /// <summary>Call it after the silo is added: the listener then starts after the silo, and stops before it.</summary>
    public static void AddRedisListener(this IServiceCollection services, RedisOptions options, ApiOptions api, NodeLimits limits)
    {
        RuntimeHelpers.RunClassConstructor(typeof(RedisMeter).TypeHandle);
        services.AddSharedByProtocols(api).AddSingleton(options).AddSingleton(limits).AddSingleton<Outages>();
        services.LogSparingly<Sessions>().LogSparingly<KeyStore>();
        services.AddKeyspace();
        services.AddPubSub();
        services.AddSingleton<KeyStore>().AddSingleton<IKeyStore>(static provider => provider.GetRequiredService<KeyStore>());
        services.AddSingleton<Permissions>().AddSingleton<Sessions>().AddSingleton<Dispatcher>().AddSingleton<RedisHandler>();
        services.AddSingleton<ServerCommands>().AddSingleton<ClientCommands>().AddSingleton<ServerInfo>().AddSingleton<ServerConfig>();
        services.AddHostedService<RedisListener>();
    }
}
