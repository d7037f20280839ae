using OrleansKv.Admission.Memory;

namespace OrleansKv.Coordination.Quorums;

/// <summary>
/// Sends stale replicas what a read has found newer. Bounded per node: what is over the bound is skipped and counted, and a later read finds it again.
/// So is what a read finds while clients have the node run many requests.
/// </summary>
internal sealed class ReadRepair(CoordinationOptions options, WorkUnderWay requests, TimeProvider time, ILogger<ReadRepair> logger)
{
    private readonly WorkUnderWay _repairs = new(options.MaxConcurrentReadRepairs, long.MaxValue);
    private long _done;
    private long _failed;
    private long _skipped;

    /// <summary>What became of the repairs so far.</summary>
    public ReadRepairCounts Counts => new(Interlocked.Read(ref _done), Interlocked.Read(ref _failed), Interlocked.Read(ref _skipped));

    /// <summary>False while a repair would be skipped, which then counts as one.</summary>
    public bool HasRoom()
    {
        if (!requests.IsCrowded && !_repairs.IsFull) return true;
        Count(ref _skipped, "skipped");
        return false;
    }

    /// <param name="replica">Who is to get it.</param>
    /// <param name="repair">What it is to get.</param>
    /// <param name="yields">False for a repair that no later read would find again: requests go not before it.</param>
    public void Start(ReplicaReference replica, MergeCommand repair, bool yields = true)
    {
        if ((yields && requests.IsCrowded) || !_repairs.TryBegin()) Count(ref _skipped, "skipped");
        else _ = RunAsync(replica, repair);
    }

    private async Task RunAsync(ReplicaReference replica, MergeCommand repair)
    {
        try
        {
            var call = new ValueTask<WriteStatus>(replica.MergeAsync(repair));
            var status = await replica.Calls.Unanswered.CountAsync(call, repair.Set.ValueBytes()).WaitAsync(options.ReplicaTimeout, time);
            if (status == WriteStatus.Stored) Count(ref _done, "done");
            else Count(ref _failed, "failed");
            if (status != WriteStatus.Stored) logger.ReadRepairRefused(replica.Node, status);
        }
        catch (Exception exception)
        {
            Count(ref _failed, "failed");
            logger.ReadRepairFailed(replica.Node, exception.Reason());
        }
        finally
        {
            _repairs.End();
        }
    }

    private static void Count(ref long repairs, string outcome)
    {
        Interlocked.Increment(ref repairs);
        CoordinationMetrics.ReadRepairs.Add(1, outcome);
    }
}
