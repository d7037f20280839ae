namespace OrleansKv.Silo.Serve;

/// <summary>A node's name and addresses.</summary>
internal sealed record NodeSettings
{
    /// <summary>The node's name, the same after every restart. 1 to 128 characters; required.</summary>
    public string Name { get; init; } = "";

    /// <summary>The zone of a node that is not in <c>Kv:Members</c>. 1 to 128 characters; default from the number in its name.</summary>
    public string? Zone { get; init; }

    /// <summary>The relative share of data for a node that is not in <c>Kv:Members</c>. 1 to 128; default 1.</summary>
    public int? Weight { get; init; }

    /// <summary>The address, or the host name, at which other nodes and clients reach this one. Default 127.0.0.1.</summary>
    public string AdvertisedAddress { get; init; } = "127.0.0.1";

    /// <summary>The address to listen at; <c>0.0.0.0</c> or <c>::</c>: all of the machine. Default 127.0.0.1.</summary>
    public string BindAddress { get; init; } = "127.0.0.1";

    /// <summary>The port for other nodes. 1 to 65535; default 11111.</summary>
    public int SiloPort { get; init; } = 11_111;

    /// <summary>The port for front doors and Orleans clients. 1 to 65535; default 30000.</summary>
    public int GatewayPort { get; init; } = 30_000;

    /// <summary>Time for a graceful shutdown. Keep it below the orchestrator's grace period. 1 s to 10 min; default 25 s.</summary>
    public TimeSpan StopTimeout { get; init; } = TimeSpan.FromSeconds(25);

    /// <summary>Uses SCHED_BATCH on Linux: fewer context switches, but slower single writes on a busy host. Default false.</summary>
    public bool BatchScheduling { get; init; }
}
