using System.Text;
using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Workloads;

/// <summary>
/// Sends operations on values that merge by themselves, each again under its id until it is done, by any node; and the network sends some
/// twice. In runs whose nodes forget ids soon, each is sent once.
/// </summary>
internal sealed class DataSender(SimulatedWorld world, Random random)
{
    private const int MaxAttempts = 5;
    private const double DuplicateShare = 0.15;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly ImmutableArray<TimeSpan> Patiences =
        [TimeSpan.FromMilliseconds(150), TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(6)];

    /// <summary>Who sends an operation once waits until its request has ended.</summary>
    private readonly TimeSpan _patience = world.Plan.ForgetsSoon ? Patiences[1] : random.Pick(Patiences);

    public async Task<DataRecord> RunAsync(DataRecord record)
    {
        world.History.Data.Add(record);
        world.Trace.Add(world.Now, "begin", "data", record.Action.ToString(), record.Number);
        for (var attempt = 0; attempt < (world.Plan.ForgetsSoon ? 1 : MaxAttempts) && !record.IsDone; attempt++)
        {
            if (attempt > 0) await world.DelayAsync(random.Exponential(Pause));
            var up = world.Nodes.Where(static node => node.IsUp).ToList();
            if (up.Count == 0) continue;
            var answered = new TaskCompletionSource();
            _ = SendAsync(random.Pick(up), record, answered);
            if (!world.Plan.ForgetsSoon && random.Chance(DuplicateShare)) _ = SendAsync(random.Pick(up), record, answered);
            try
            {
                await answered.Task.WaitAsync(_patience, world.Clock);
            }
            catch (TimeoutException)
            {
                // It is sent again.
            }
        }

        record.Ended = world.Now;
        world.Trace.Add(world.Now, "end", "data", record.IsDone ? "done" : "not known", record.Number);
        return record;
    }

    /// <summary>Has a copy of an operation arrive that was done before.</summary>
    public void SendLate(DataRecord record)
    {
        var up = world.Nodes.Where(static node => node.IsUp).ToList();
        if (up.Count > 0) _ = SendOnceAsync(random.Pick(up), record);
    }

    /// <summary>Makes one attempt through a given node. The caller adds the record to the history.</summary>
    public Task SendOnceAsync(SimulatedNode node, DataRecord record) => SendAsync(node, record, new TaskCompletionSource());

    private async Task SendAsync(SimulatedNode node, DataRecord record, TaskCompletionSource answered)
    {
        record.Attempts++;
        if (world.Network.Send("data", node.Name) is not { } there) return;
        await world.DelayAsync(there);
        if (!node.IsUp) return;
        var (process, data, coordinator) = (node.Process!, node.Data, node.Coordinator);
        try
        {
            var (error, value) = await process.Run(() => AskAsync(data, coordinator, record));
            if (process.IsDead || world.Network.Send(node.Name, "data") is not { } back) return;
            await world.DelayAsync(back);
            if (error is null && !record.IsDone)
            {
                if (record.WithValue || record.Action == DataAction.ReadCounter) record.Count = value?.Number ?? 0;
                record.Done = world.Now;
            }
            else if (error is not null && !IsExpected(error))
            {
                world.History.Unexpected.Add((world.Now, $"{record}: {error.Code}: {error.Detail}"));
            }

            answered.TrySetResult();
        }
        catch (Exception exception) when (exception is OrleansException or TimeoutException)
        {
            answered.TrySetResult();
        }
        catch (Exception exception)
        {
            world.History.Unexpected.Add((world.Now, $"{record}: {exception}"));
        }
    }

    public static bool IsExpected(RequestError error) => error.Code switch
    {
        KvErrorCode.QuorumNotMet or KvErrorCode.DeadlineExceeded or KvErrorCode.Overloaded or KvErrorCode.StoreFull => true,
        // The change was made, and replicas did not answer the read after it.
        KvErrorCode.PartlyDone => !error.Replicas.IsEmpty,
        // A node may not have heard yet that the bucket was made.
        _ => error.Detail.Contains("has no type", StringComparison.Ordinal),
    };

    private static async Task<(RequestError? Error, DataValue? Value)> AskAsync(
        IDataGrain data, ICoordinatorGrain coordinator, DataRecord record)
    {
        var id = $"{record.Number}";
        RequestContext.Set(ObservedNodeStore.DataEntry, record);
        switch (record.Action)
        {
            case DataAction.Put:
                var put = new PutRequest(record.Key, [.. Encoding.UTF8.GetBytes(record.Text)], TokenMerge.Type, null, null, null, null);
                return ((await coordinator.PutAsync(put, CancellationToken.None)).Error, null);
            case DataAction.ReadCounter:
                var read = await data.ReadAsync(new DataRead(record.Key), CancellationToken.None);
                return (read.Error, read.Value);
            case DataAction.Delete:
                return ((await data.DeleteAsync(new DataDelete(record.Key, id), CancellationToken.None)).Error, null);
            default:
                var update = new DataUpdate(record.Key, OperationOf(record), id, WithValue: record.WithValue);
                var result = await data.UpdateAsync(update, CancellationToken.None);
                return (result.Error, result.Value);
        }
    }

    private static DataOperation OperationOf(DataRecord record)
    {
        if (record.Action == DataAction.RemoveField) return DataOperation.ChangeMap([], [record.Field!]);
        var operation = record.Action switch
        {
            DataAction.Increment => DataOperation.Increment(record.Amount),
            DataAction.Add => DataOperation.ChangeSet([record.Text], []),
            DataAction.Remove => DataOperation.ChangeSet([], [record.Text]),
            _ => DataOperation.Assign(record.Text),
        };
        return record.Field is { } field ? DataOperation.ChangeMap([new FieldOperation(field, operation)], []) : operation;
    }
}
