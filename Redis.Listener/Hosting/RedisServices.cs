using System.Runtime.CompilerServices;
using OrleansKv.Logging;
using OrleansKv.Redis.Listener.Connections;
using OrleansKv.Redis.Listener.Keyspace;
using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Redis.Listener.PubSub;
using OrleansKv.Redis.Listener.Scripts;
using OrleansKv.Redis.Listener.Server;
using OrleansKv.Redis.Listener.Transactions;
using OrleansKv.Traffic;

namespace OrleansKv.Redis.Listener.Hosting;

internal static class RedisServices
{
    /// <summary>Call it after the silo is added: the listener then starts after the silo, and stops before it.</summary>
    /// <remarks>The host adds the client limits and hot keys, which its protocols share.</remarks>
    public static void AddRedisListener(this IServiceCollection services, RedisOptions options, NodeLimits limits)
    {
        RuntimeHelpers.RunClassConstructor(typeof(RedisMeter).TypeHandle);
        services.AddSingleton(options).AddSingleton(limits).AddSingleton<Outages>();
        services.LogSparingly<Sessions>().LogSparingly<KeyStore>();
        services.AddKeyspace();
        services.AddPubSub();
        services.AddSingleton<KeyStore>().AddSingleton<IKeyStore, ScriptKeyStore>().AddSingleton<ScriptHabits>();
        services.AddSingleton<JointStore>().AddSingleton<StoredValues>();
        services.AddSingleton<EvalCommands>().AddSingleton<ScriptCommands>().AddSingleton<ScriptCache>().AddSingleton<ScriptLanes>();
        services.AddSingleton<Permissions>().AddSingleton<Sessions>().AddSingleton<Dispatcher>().AddSingleton<RedisHandler>();
        services.AddSingleton<ServerCommands>().AddSingleton<ClientCommands>().AddSingleton<ServerInfo>().AddSingleton<ServerConfig>();
        services.AddSingleton<SlowLog>().AddSingleton<Refusals>();
        services.AddSingleton<IRefusedCommands>(static provider => provider.GetRequiredService<Refusals>());
        services.AddHostedService<RedisListener>();
    }
}
