using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Replicas;

namespace OrleansKv.Reaping;

/// <summary>What must happen before a replica forgets linearizable keys, so that no late message or slow clock brings one back.</summary>
internal sealed class RegisterReaping(Acceptor acceptor, BucketLookup buckets, Registers registers, Peers peers, DataTypeOptions options)
{
    private const int ReadsAtOnce = 16;

    private Task _expiring = Task.CompletedTask;

    /// <summary>Returns the keys that may be forgotten now.</summary>
    public async ValueTask<ImmutableArray<EndedKey>> AllowAsync(ImmutableArray<EndedKey> keys)
    {
        var isRegister = keys.ToLookup(key => buckets.StateOf(key.Key.Bucket) != BucketState.Plain);
        List<EndedKey> allowed = [.. isRegister[false]], expired = [];
        foreach (var bucket in isRegister[true].GroupBy(static key => key.Key.Bucket))
        {
            var (ended, floor) = (new List<EndedKey>(), 0L);
            foreach (var key in bucket)
            {
                if (RegisterRecords.ProposalOf(await acceptor.Replica.Reads.ReadSoundAsync(key.Key)) is not { } held) continue;
                if (held.Content.IsTombstone && OwesAnswers(held)) continue;
                var hasEnded = held.Content.IsTombstone || RegisterRecords.IsSide(bucket.Key);
                (hasEnded ? ended : expired).Add(key);
                if (hasEnded) floor = Math.Max(floor, held.Ballot);
            }
            if (ended.Count == 0 || !await acceptor.RaiseFloorAsync(bucket.Key, floor)) continue;
            acceptor.Replica.RepairTicket++;
            allowed.AddRange(ended);
        }
        if (_expiring.IsCompleted) _expiring = ExpireAsync(expired);
        return [.. allowed];
    }

    /// <summary>The grace may be shorter than the time for which idempotency keys are remembered.</summary>
    private bool OwesAnswers(Proposal held) => RegisterNotes.Read(held.Notes).Answers
        .Exists(answer => answer.At >= (peers.Time.GetUtcNow() - options.Remember).ToUnixTimeSeconds());

    /// <summary>A read turns an expired value into a tombstone by consensus. A later round reaps that, or tries again.</summary>
    private async Task ExpireAsync(List<EndedKey> keys)
    {
        foreach (var some in keys.Chunk(ReadsAtOnce))
        {
            var deadline = peers.Time.GetUtcNow() + peers.Options.RequestTimeout;
            var results = await Task.WhenAll(some.Select(key => registers.RunAsync(key.Key, key.N, RegisterOperation.Read, deadline)));
            if (results.Any(static result => result.Error is not null)) return;
        }
    }
}
