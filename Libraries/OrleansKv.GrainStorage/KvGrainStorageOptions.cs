using Orleans.Storage;
using OrleansKv.Client;
using OrleansKv.Client.Requests;

namespace OrleansKv.GrainStorage;

/// <summary>Settings of the grain storage. Those of a storage with a name are the named options of that name.</summary>
public sealed class KvGrainStorageOptions : IStorageProviderSerializerOptions
{
    /// <summary>
    /// The bucket, which the storage makes: 1 to 64 of <c>A-Z a-z 0-9 . _ -</c>, <c>grain-state</c> by default. Applications with different
    /// service ids can share one.
    /// </summary>
    public string Bucket { get; set; } = "grain-state";

    /// <summary>
    /// For how long a cleared state is remembered as such, so that no older one can take its place: 1 minute to 3,650 days, 30 days by
    /// default.
    /// </summary>
    public TimeSpan ClearedStateLifetime { get; set; } = TimeSpan.FromDays(30);

    /// <summary>
    /// The name of the <see cref="IKvClient"/> to use, as <c>[FromKeyedServices]</c> has it; null, by default: the one without a name.
    /// </summary>
    public string? Client { get; set; }

    /// <summary>
    /// Turns states into bytes. By default it is the service that is registered for the storage's name, or else for all: Orleans registers
    /// one for JSON.
    /// </summary>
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
