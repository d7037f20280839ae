using OrleansKv.Client.Api.Import;

namespace OrleansKv.Commands.Data;

/// <summary>The cluster's time, which goes on by this machine's clock. Until a cluster has told it, it is this machine's.</summary>
internal sealed class ClusterTime
{
    /// <summary>Where any access key may read it.</summary>
    public const string Route = "v1/redis";

    /// <summary>A smaller difference may be the time that the answer took.</summary>
    private static readonly TimeSpan Noise = TimeSpan.FromSeconds(2);

    private TimeSpan _offset;

    public DateTimeOffset Now => DateTimeOffset.UtcNow + _offset;

    /// <summary>Takes the time in Unix milliseconds.</summary>
    public void Set(long now)
    {
        var offset = DateTimeOffset.FromUnixTimeMilliseconds(now) - DateTimeOffset.UtcNow;
        _offset = offset.Duration() < Noise ? TimeSpan.Zero : offset;
    }

    /// <summary>Takes an answer of <see cref="Route"/>.</summary>
    /// <exception cref="JsonException">It is none.</exception>
    public ClusterTime Read(string answer)
    {
        Set((JsonSerializer.Deserialize(answer, ImportJson.Default.ImportLimits) ?? throw new JsonException("it is null")).Now);
        return this;
    }
}
