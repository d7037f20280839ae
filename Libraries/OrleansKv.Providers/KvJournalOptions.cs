using Orleans.Storage;
using OrleansKv.Client;

namespace OrleansKv.Providers;

/// <summary>Settings of a log-consistency provider for journaled grains, under its name.</summary>
public sealed class KvJournalOptions : IStorageProviderSerializerOptions
{
    /// <summary>
    /// The bucket, which the first silo creates. Services can share it. 1 to 64 of <c>A-Z a-z 0-9 . _ -</c>;
    /// default <c>orleans-journals</c>.
    /// </summary>
    public string Bucket { get; set; } = "orleans-journals";

    /// <summary>The service key of the <see cref="IKvClient"/> to use. Default the client of clustering, else the unnamed one.</summary>
    public string? Client { get; set; }

    /// <summary>How long a start keeps trying while the store is unavailable. 0 to 1 day; default 2 min.</summary>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromMinutes(2);

    /// <summary>The events between two snapshots of a small state. 0 turns snapshots off. 0 to 1,000,000,000; default 1,000.</summary>
    public int SnapshotEvents { get; set; } = 1_000;

    /// <summary>Snapshots of another version are ignored. Change it when you change how events are applied. Default 0.</summary>
    public int SnapshotVersion { get; set; }

    /// <summary>Whether a grain without a journal copies the events that <c>LogStorage</c> has in its storage. Default true.</summary>
    public bool TakeOverLogStorage { get; set; } = true;

    /// <summary>Serializes events. Default the service with the provider's name, else the unnamed one (Orleans' JSON).</summary>
    public IGrainStorageSerializer GrainStorageSerializer { get; set; } = null!;

    internal void Validate()
    {
        TableServices.CheckStartTimeout(nameof(KvJournalOptions), StartTimeout);
        TableServices.Check(SnapshotEvents is >= 0 and <= 1_000_000_000, nameof(KvJournalOptions), SnapshotEvents, "0 to 1,000,000,000");
    }
}
