using OrleansKv.Access;
using OrleansKv.Admission.Gate;
using OrleansKv.Admission.Load;
using OrleansKv.Admission.Queue;
using OrleansKv.Listing;
using OrleansKv.Redis;
using OrleansKv.Transactions;

namespace OrleansKv.Services.Access.Clients;

/// <summary>Takes the calls of Orleans clients and standalone front doors through the node's <see cref="AdmissionControl"/>.</summary>
internal sealed class ClientAdmission(AdmissionControl admission, RecentOverload overload, TimeProvider time)
{
    /// <summary>Deeper than any map may be.</summary>
    private const int MaxDepth = 64;

    private static readonly RequestError RateLimited = new RequestError(
        KvErrorCode.Overloaded, "You send more than the limits of your access key allow. Nothing was asked or written.").NotDone();

    /// <summary>Only the limits of access keys apply here. Those of the settings belong to front doors.</summary>
    private readonly ClientLimits _limits = new(0, 0, time);

    /// <summary>Makes the call when its turn has come, or answers it with a refusal. Calls that touch no data go on at once.</summary>
    public Task RunAsync(IIncomingGrainCallContext context, Requester who, AccessKey? key) =>
        context.Request.GetArgumentCount() > 0 && WorkOf(context.Request) is { } work
            ? RunAsync(context, work, who, key)
            : context.Invoke();

    private static Work? WorkOf(Orleans.Serialization.Invocation.IInvokable call) => call.GetArgument(0) switch
    {
        GetRequest get => new("get", get.Key, get.Timeout),
        PutRequest put => new("put", put.Key, put.Timeout, put.Value.IsDefault ? 0 : put.Value.Length, NotAfter: put.NotAfter),
        DeleteRequest delete => new("delete", delete.Key, delete.Timeout, NotAfter: delete.NotAfter),
        TouchRequest touch => new("touch", touch.Key, touch.Timeout),
        DataUpdate update => new("update", update.Key, update.Timeout, BytesOf(update.Operation)),
        DataDelete delete => new("delete", delete.Key, delete.Timeout),
        DataRead read => new("get", read.Key, read.Timeout),
        KeyListRequest list => new("list", new(list.Bucket, null!), null),
        AppendRequest { Values.IsDefaultOrEmpty: false } append =>
            new("append", new(append.Bucket, append.Partition), append.Timeout, append.Bytes(), append.Values.Length),
        TrimRequest trim => new("trim", new(trim.Bucket, trim.Partition), trim.Timeout),
        BulkRequest { Puts: [var first, ..] } bulk => new(
            "bulk", new(bulk.Bucket, first.Key), bulk.Timeout, bulk.Puts.Sum(static put => (long)put.Value.Length), bulk.Puts.Length,
            bulk.NotAfter),
        TransactionRequest { Operations.IsDefaultOrEmpty: false } transaction => new(
            "transaction", transaction.Operations[0].Key, transaction.Timeout, transaction.Bytes(), transaction.Operations.Length,
            transaction.NotAfter),
        string bucket when call.GetArgumentCount() > 1 && call.GetArgument(1) is ImportBatch batch =>
            new("import", new(bucket, null!), null, batch.Keys.Sum(static key => (long)key.Value.Length), batch.Keys.Length),
        _ => null,
    };

    private static object RefusalOf(IIncomingGrainCallContext context, RequestError error) =>
        context.InterfaceMethod.ReturnType.GenericTypeArguments[0].Name switch
        {
            nameof(GetResult) => new GetResult(error, [], null, null),
            nameof(PutResult) => new PutResult(error, null, null),
            nameof(DataResult) => new DataResult(error, null),
            nameof(NamePage) => new NamePage(error, [], null),
            nameof(ValuePage) => new ValuePage(error, [], null),
            nameof(BulkResult) => new BulkResult(error, []),
            nameof(AppendResult) => new AppendResult(error, []),
            nameof(TrimResult) => new TrimResult(error),
            nameof(ImportResult) => new ImportResult(error, []),
            _ => ClientTransactions.NotRun((TransactionRequest)context.Request.GetArgument(0)!, error),
        };

    private static (long Bytes, int Rows) SizeOf(object? result) => result switch
    {
        GetResult { Siblings.IsDefault: false } read => (read.Siblings.Sum(static version => (long)version.Content.Value.Length), 0),
        DataResult data => (BytesOf(data.Value), 0),
        NamePage page => (0, page.Names.Length),
        ValuePage page => (page.Keys.Sum(static listed => listed.ValueBytes()), page.Keys.Length),
        TransactionResult done => (done.Results.Sum(static result => (long)(result.Value?.Content.Value.Length ?? 0)), 0),
        _ => default,
    };

    /// <summary>Counts characters. An operation has not been checked yet, so any part may be missing.</summary>
    private static long BytesOf(DataOperation? operation, int depth = 0) => operation is null || depth > MaxDepth ? 0
        : BytesOf(operation.Add) + BytesOf(operation.Remove) + (operation.Json?.Length ?? 0)
            + (operation.Fields.IsDefault ? 0 : operation.Fields.Sum(field => BytesOf(field.Operation, depth + 1)));

    private static long BytesOf(DataValue? value) => value is null ? 0
        : BytesOf(value.Elements) + (value.Json?.Length ?? 0) + value.Fields.Sum(static field => field.Name.Length + BytesOf(field.Value));

    private static long BytesOf(ImmutableArray<string> texts) => texts.IsDefault ? 0 : texts.Sum(static text => (long)(text?.Length ?? 0));

    private async Task RunAsync(IIncomingGrainCallContext context, Work work, Requester who, AccessKey? key)
    {
        var (bucket, budget) = (work.Key.Bucket ?? "", key?.Limits is null ? null : _limits.BudgetOf(key.Id, null, key.Limits));
        if (budget is not null && _limits.WaitOf(budget) is not null)
        {
            admission.CountRefusal(who, bucket);
            context.Result = RefusalOf(context, RateLimited);
            return;
        }

        using var ticket = admission.Arrive(who, bucket, work.Bytes, work.Keys);
        var timeout = work.Timeout ?? admission.Bounds.RequestTimeout;
        if (work.NotAfter - time.GetUtcNow() is { } left && left < timeout) timeout = left;
        if (!ticket.IsAdmitted && !await admission.WaitAsync(ticket, timeout, isCrowded: false, context.Request.GetCancellationToken()))
        {
            if (!context.Request.GetCancellationToken().IsCancellationRequested) overload.NoteRefusal(AdmissionControl.LimitName);
            context.Result = RefusalOf(context, AdmissionControl.Refusal);
            return;
        }

        if (ticket.Waited > TimeSpan.Zero && work.Timeout is not null)
            context.Request.SetArgument(0, WithTimeout(context.Request.GetArgument(0)!, ticket.LeftOf(work.Timeout)));
        await context.Invoke();
        var (bytes, rows) = SizeOf(context.Result);
        ticket.Charge(bytes, rows: rows);
        _limits.Spend(budget, ticket.Bytes);
        if (budget is not null) _limits.SpendRequests(budget, work.Keys - 1);
        if (ticket.End()) ticket.RecordSlow(work.Operation, work.Key.Key is null ? null : work.Key);
    }

    private static object WithTimeout(object request, TimeSpan? timeout) => request switch
    {
        GetRequest get => get with { Timeout = timeout },
        PutRequest put => put with { Timeout = timeout },
        DeleteRequest delete => delete with { Timeout = timeout },
        TouchRequest touch => touch with { Timeout = timeout },
        DataUpdate update => update with { Timeout = timeout },
        DataDelete delete => delete with { Timeout = timeout },
        DataRead read => read with { Timeout = timeout },
        BulkRequest bulk => bulk with { Timeout = timeout },
        AppendRequest append => append with { Timeout = timeout },
        TrimRequest trim => trim with { Timeout = timeout },
        _ => (TransactionRequest)request with { Timeout = timeout },
    };

    private readonly record struct Work(
        string Operation, ObjectKey Key, TimeSpan? Timeout, long Bytes = 0, int Keys = 1, DateTimeOffset? NotAfter = null);
}
