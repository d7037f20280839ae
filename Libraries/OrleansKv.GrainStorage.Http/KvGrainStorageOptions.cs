using Orleans.Storage;
using OrleansKv.Client;
using OrleansKv.Client.Requests;

namespace OrleansKv.GrainStorage;

/// <summary>Settings of the grain storage. A named storage uses the named options of the same name.</summary>
public sealed class KvGrainStorageOptions : IStorageProviderSerializerOptions
{
    /// <summary>
    /// The bucket, which the storage creates. Applications with different service ids can share it. 1 to 64 of <c>A-Z a-z 0-9 . _ -</c>;
    /// default <c>grain-state</c>.
    /// </summary>
    public string Bucket { get; set; } = "grain-state";

    /// <summary>
    /// Accepts a <c>strong</c> bucket, such as one of an earlier release. There, a write that succeeded can be lost while nodes fail.
    /// Default false.
    /// </summary>
    public bool AllowStrongBucket { get; set; }

    /// <summary>How long a cleared state is remembered, so that no older one returns. 1 min to 3,650 days; default 30 days.</summary>
    public TimeSpan ClearedStateLifetime { get; set; } = TimeSpan.FromDays(30);

    /// <summary>The service key of the <see cref="IKvClient"/> to use. Default the unnamed client.</summary>
    public string? Client { get; set; }

    /// <summary>Serializes states. Default the service with the storage's name, else the unnamed one (Orleans' JSON).</summary>
    public IGrainStorageSerializer GrainStorageSerializer { get; set; } = null!;

    /// <summary>Checks every setting against its bounds.</summary>
    /// <exception cref="OrleansConfigurationException">A setting is out of its bounds; the message names it, its value and the
    /// bounds.</exception>
    public void Validate()
    {
        Check(RequestCheck.IsBucket(Bucket), nameof(Bucket), $"'{Bucket}'", "1 to 64 of A-Z a-z 0-9 . _ -");
        Check(
            ClearedStateLifetime >= TimeSpan.FromMinutes(1) && ClearedStateLifetime <= TimeSpan.FromDays(3_650),
            nameof(ClearedStateLifetime), ClearedStateLifetime, "1 minute to 3,650 days");
    }

    private static void Check(bool holds, string name, object value, string bounds)
    {
        if (!holds)
            throw new OrleansConfigurationException($"KvGrainStorageOptions.{name} is {value}; it must be {bounds}.");
    }
}
