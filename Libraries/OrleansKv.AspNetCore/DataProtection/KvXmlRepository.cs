using System.Diagnostics;
using System.Text;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.Logging;
using OrleansKv.Client;
using OrleansKv.Client.Buckets;
using OrleansKv.Client.Transport;
using OrleansKv.Coordination;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.AspNetCore.DataProtection;

/// <summary>Keeps each element of data protection under a name that nobody else uses, and finds them by listing the bucket.</summary>
internal sealed partial class KvXmlRepository(IKvClient client, string bucket, ILogger<KvXmlRepository> logger) : IDeletableXmlRepository
{
    /// <summary>Home replicas alone, also while some nodes have not heard yet that the bucket is strong.</summary>
    private static readonly KvGetOptions Strict = new() { Sloppy = false };

    /// <summary>
    /// How long the first answer of the cluster is waited for. An application that starts waits too, and does without its keys at first.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long the cluster then counts as away. Data protection lets one caller read at a time: if each waited for the cluster, the tenth
    /// would wait for half a minute.
    /// </summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>With other properties an element could be missed or lost.</summary>
    private readonly PackageBucket _bucket = new(client, bucket, static found => found with
    {
        Consistency = Consistency.Strong,
        Conflict = ConflictPolicy.Siblings,
        Ttl = null,
    });

    /// <summary>When the cluster was last found to be away; 0: never.</summary>
    private long _foundAway;

    private string? _checkedKey;

    public IReadOnlyCollection<XElement> GetAllElements() => [.. Wait(ReadAllAsync).Select(static kept => kept.Element)];

    public void StoreElement(XElement element, string friendlyName) => Wait(async () =>
    {
        await PrepareAsync();
        var (key, value) = ($"{friendlyName}-{Guid.NewGuid():N}", Encoding.UTF8.GetBytes(element.ToString(SaveOptions.DisableFormatting)));
        // With the condition the client tries for longer.
        var options = new KvPutOptions { ContentType = "application/xml", Sloppy = false, Condition = KvCondition.Absent };
        // In a linearizable bucket the client's own retries find out what became of the write.
        if (_bucket.IsLinearizable) await client.PutAsync(bucket, key, value, options);
        else await client.PutAgainIfUnsureAsync(bucket, key, value, options, CancellationToken.None);
        return true;
    });

    public bool DeleteElements(Action<IReadOnlyCollection<IDeletableElement>> chooseElements)
    {
        var all = Wait(ReadAllAsync);
        chooseElements(all);
        return Wait(async () =>
        {
            // In this order, and not past a failure: a key must not outlive the element that revokes it.
            foreach (var chosen in all.Where(static kept => kept.DeletionOrder is not null).OrderBy(static kept => kept.DeletionOrder))
            {
                try
                {
                    await client.DeleteAsync(bucket, chosen.Key, chosen.AsRead);
                }
                catch (KvException failure)
                {
                    NotDeleted(logger, failure);
                    return false;
                }
            }
            return true;
        });
    }

    /// <summary>Throws if keys could not be read. A host may lack the right to write, and leave new keys to another.</summary>
    public async Task CheckAsync(CancellationToken token)
    {
        await _bucket.PrepareAsync(token);
        // A listing asks every key range, which is too much for each check.
        _checkedKey ??= await client.ListKeysAsync(bucket, null, token).FirstOrDefaultAsync(token) ?? "none";
        await client.GetAsync(bucket, _checkedKey, Strict, token);
    }

    private async Task<List<KeptElement>> ReadAllAsync()
    {
        await PrepareAsync();
        var keys = await client.ListKeysAsync(bucket).Select(key => new ObjectKey(bucket, key)).ToListAsync();
        var all = new List<KeptElement>();
        foreach (var (key, outcome) in keys.Zip(await client.GetManyAsync(keys, Strict)))
        {
            // One that cannot be read fails them all: what it protects would look forged.
            var read = outcome.ResultOrThrow();
            // It may have been deleted since. Siblings are the same element, written twice.
            if (!read.IsFound) continue;
            all.Add(new KeptElement(key.Key, read, XElement.Parse(Encoding.UTF8.GetString(read.Siblings[0].Bytes.Span))));
        }
        return all;
    }

    /// <summary>Prepares the bucket. These are the first requests, so they show whether the cluster is there.</summary>
    private async Task PrepareAsync()
    {
        if (_bucket.IsPrepared) return;
        if (Volatile.Read(ref _foundAway) is not 0 and var last && Stopwatch.GetElapsedTime(last) < Pause) throw Away(null);
        using var patience = new CancellationTokenSource(Patience);
        try
        {
            await _bucket.PrepareAsync(patience.Token);
        }
        catch (Exception reason) when (
            reason is OperationCanceledException || (reason is KvException failure && KvErrors.MayPassLater(failure.Status)))
        {
            if (Interlocked.Exchange(ref _foundAway, Stopwatch.GetTimestamp()) == 0) FoundAway(logger);
            throw Away(reason);
        }
    }

    private static KvException Away(Exception? reason) =>
        new(KvCodes.ClusterUnavailable, "The cluster does not answer, so the keys of data protection cannot be read.", reason);

    /// <summary>
    /// Data protection does not wait asynchronously. The work has a thread of its own, so that it needs none of those that may wait here.
    /// </summary>
    private static T Wait<T>(Func<Task<T>> work) => Task.Run(work).GetAwaiter().GetResult();

    [LoggerMessage(6200, LogLevel.Warning, "An element of data protection could not be deleted. Those that were to follow are left too.")]
    private static partial void NotDeleted(ILogger logger, Exception exception);

    /// <summary>Once: data protection itself logs each failure.</summary>
    [LoggerMessage(6201, LogLevel.Warning, "The cluster does not answer, so the keys of data protection cannot be read. "
        + "The application goes on without them, and tries again when it needs one.")]
    private static partial void FoundAway(ILogger logger);

    private sealed class KeptElement(string key, KvGetResult read, XElement element) : IDeletableElement
    {
        public string Key => key;

        /// <summary>Deletes only what was read. A linearizable bucket has a revision for that, and no context.</summary>
        public KvDeleteOptions AsRead { get; } = read.Revision is { } revision
            ? new() { Condition = KvCondition.HasRevision(revision) }
            : new() { Context = read.Context, Sloppy = false };

        public XElement Element => element;

        public int? DeletionOrder { get; set; }
    }
}
