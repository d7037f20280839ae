using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using OrleansKv.Access;
using OrleansKv.Admission.Gate;
using OrleansKv.Audit;
using OrleansKv.Backup;
using OrleansKv.Listing;
using OrleansKv.Logging;
using OrleansKv.Replication;
using OrleansKv.Topology.Membership;
using OrleansKv.Transactions;

namespace OrleansKv.Services.Access.Clients;

/// <summary>
/// Checks the calls that clients make of the grains that are open to them: by the key that they bring, and what the method needs. Work
/// on data then passes admission control, and administration is audited. Calls of other grains go on as they are.
/// </summary>
internal sealed class ClientCallCheck(AccessLookup access, ClientAddresses addresses, ClientAdmission admission, AuditedCalls audit)
    : IAccessCheck
{
    /// <summary>How the names of clients begin that are silos' own programs. <see cref="GatewayGuard"/> keeps it from others.</summary>
    internal static ReadOnlySpan<byte> OwnPrefix => "hosted-"u8;

    /// <summary>What Orleans calls when a client gives up a call.</summary>
    private const string Cancellation = "IGrainCallCancellationExtension";

    /// <summary>What a client must have for a method; null: it is not for clients.</summary>
    private readonly ConcurrentDictionary<MethodInfo, AccessNeed?> _needs = new();

    /// <summary>Goes on with a call.</summary>
    /// <exception cref="AccessRefusedException">Its client may not make it.</exception>
    public Task InvokeAsync(IIncomingGrainCallContext context) =>
        context.SourceId is not { } source || !source.IsClient() || context.InterfaceMethod.DeclaringType!.Name == Cancellation
            ? context.Invoke()
            : access.State != AccessState.Off && (Presented is not null || !IsOwn(source)) ? CheckAsync(context) : RunAsync(context, null);

    /// <summary>A call without a key is the node's own, as in <see cref="InvokeAsync"/>.</summary>
    public Task<TResult> RunAsync<TResult>(AccessNeed need, object? request, Func<Task<TResult>> call) =>
        Presented is null ? call() : CheckAsync(need, request, call);

    private static string? Presented => RequestContext.Get(PresentedKey.ContextName) as string;

    private static bool IsOwn(GrainId client) => client.Key.AsSpan().StartsWith(OwnPrefix);

    /// <summary>Makes an allowed call. The doors of this process have admitted theirs already.</summary>
    private Task RunAsync(IIncomingGrainCallContext context, AccessKey? key)
    {
        var (source, forwarded) = (context.SourceId!.Value, ClientAddresses.TakeForwarded());
        var sender = addresses.Of(source.Key);
        if (_needs.GetOrAdd(context.InterfaceMethod, NeedOf)
            is not (AccessNeed.AdministerBucket or AccessNeed.AdministerCluster or AccessNeed.AdministerAndDelete or AccessNeed.Monitor))
            return IsOwn(source) ? context.Invoke() : admission.RunAsync(context, new(key?.Name, forwarded ?? sender), key);
        // A forwarded address is only the sender's word.
        var isRelayed = forwarded is not null && sender is not null && forwarded != sender;
        return audit.RunAsync(context, new(key?.Name, isRelayed ? $"{forwarded} via {sender}" : forwarded ?? sender));
    }

    private async Task CheckAsync(IIncomingGrainCallContext context)
    {
        // All that is not marked is closed, also what Orleans adds to every grain, such as to end it.
        if (_needs.GetOrAdd(context.InterfaceMethod, NeedOf) is not { } need)
            throw new AccessRefusedException(true, $"{context.InterfaceMethod.Name} is for the nodes of the cluster alone.");
        var request = context.Request.GetArgumentCount() > 0 ? context.Request.GetArgument(0) : null;
        var result = await CheckAsync(need, request, async () =>
        {
            await RunAsync(context, Caller.Key);
            return context.Result;
        });
        if (result is PutResult or DataResult or BulkResult or TransactionResult) context.Result = result;
    }

    private async Task<TResult> CheckAsync<TResult>(AccessNeed need, object? request, Func<Task<TResult>> call)
    {
        var (text, bucket) = (Presented, BucketOf(request));
        // The nodes that the call goes on to have no use for it.
        if (text is not null) RequestContext.Remove(PresentedKey.ContextName);
        var key = need == AccessNeed.Nothing ? null : await KeyOfAsync(text, need, bucket, request);
        Caller.Key = key;
        var result = await call();
        // They tell what else was written.
        return result switch
        {
            TransactionResult done when key is not null => (TResult)(object)Hide(done, (TransactionRequest)request!, key),
            _ when key?.Allows(AccessNeed.Read, bucket) != false => result,
            PutResult written => (TResult)(object)Hide(written),
            BulkResult bulk => (TResult)(object)(bulk with { Results = [.. bulk.Results.Select(Hide)] }),
            DataResult changed => (TResult)(object)(changed with { Value = null, Revision = null }),
            _ => result,
        };
    }

    private static PutResult Hide(PutResult written) => written with { Context = null, ETag = null, Revision = null };

    private static TransactionResult Hide(TransactionResult done, TransactionRequest request, AccessKey key) => done with
    {
        Results = [.. done.Results.Select((each, i) => key.Allows(AccessNeed.Read, request.Operations[i].Key.Bucket) ? each : new(null))],
    };

    private static void CheckEach(ImmutableArray<TransactionOperation> operations, AccessKey key)
    {
        foreach (var (index, operation) in operations.Index())
        {
            var lacking = operation.Needs() & ~key.RightsOn(operation.Key.Bucket ?? "");
            if (lacking == AccessRights.None) continue;
            var right = EnumText.Of(lacking.HasFlag(AccessRights.Read) ? AccessRights.Read : lacking);
            throw new AccessRefusedException(true, $"operations[{index}]: The access key lacks the right '{right}' on its bucket.");
        }
    }

    /// <summary>The caller's key; null where none is in force.</summary>
    /// <exception cref="AccessRefusedException">It has none, or not the rights.</exception>
    /// <exception cref="SiloUnavailableException">The node cannot tell yet. Clients try it again, here or at another node.</exception>
    private async ValueTask<AccessKey?> KeyOfAsync(string? text, AccessNeed need, string? bucket, object? request)
    {
        var answer = await access.CheckAsync(text);
        var (state, key) = answer;
        // These name no bucket, and yet read or write values.
        if (answer.Doubt is { } doubt && request is TransactionRequest or BackupCursor or BackupRecords or RestoreStep)
            throw new SiloUnavailableException(doubt);
        var denial = new Permission(request is LinkRequest { Action: LinkAction.List } ? AccessNeed.Monitor : need, bucket).Check(answer);
        if (denial?.Kind == DenialKind.NotReady) throw new SiloUnavailableException(denial.Detail);
        if (denial is not null) throw new AccessRefusedException(denial.Kind == DenialKind.NoRight, denial.Detail);
        if (state == AccessState.Off) return null;
        if (request is TransactionRequest { Operations.IsDefault: false } transaction) CheckEach(transaction.Operations, key!);
        var tells = request is PutRequest { Precondition: not null } or DeleteRequest { Precondition: not null }
            or DataUpdate { WithValue: true } or BulkRequest { HasCondition: true } or AppendRequest { Expect: not null };
        if (tells && !key!.Allows(AccessNeed.Read, bucket))
        {
            throw new AccessRefusedException(
                true, "The access key lacks the right 'read' on the bucket. A condition or a returned value tells what is there.");
        }

        return key;
    }

    private static string? BucketOf(object? request) => request switch
    {
        GetRequest get => get.Key.Bucket,
        PutRequest put => put.Key.Bucket,
        DeleteRequest delete => delete.Key.Bucket,
        TouchRequest touch => touch.Key.Bucket,
        DataUpdate update => update.Key.Bucket,
        DataDelete delete => delete.Key.Bucket,
        DataRead read => read.Key.Bucket,
        BulkRequest bulk => bulk.Bucket,
        KeyListRequest list => list.Bucket,
        AppendRequest append => append.Bucket,
        TrimRequest trim => trim.Bucket,
        WaitRequest wait => wait.Listing?.Bucket,
        ObjectKey key => key.Bucket,
        string bucket => bucket,
        _ => null,
    };

    private static AccessNeed? NeedOf(MethodInfo method) => method.GetCustomAttribute<AllowClientsAttribute>()?.Need;
}

/// <summary>Has a silo check the calls of clients.</summary>
internal static class ClientCalls
{
    public static void AddTo(ISiloBuilder silo)
    {
        silo.Services.AddSingleton<ClientCallCheck>().AddSingleton<ClientAddresses>();
        silo.Services.AddSingleton<ClientAdmission>().AddSingleton<AuditedCalls>().AddSingleton<GatewayUploads>();
        silo.AddStartupTask(static (services, starting) => services.GetRequiredService<StartupCalls>()
            .RunAsync<INodeAuditGrain>(static grain => grain.StartAsync().AsTask(), starting));
        silo.Services.AddSingleton<ClientCallFilter>(static services => services.GetRequiredService<ClientCallCheck>().InvokeAsync);
        silo.Services.AddSingleton<ClosedGrains>().LogSparingly<ClosedGrains>();
        silo.Services.AddSingleton<IAccessCheck>(static services => services.GetRequiredService<ClientCallCheck>());
        // Behind whatever else is there for connections: what encrypts them has its turn first.
        silo.Services.PostConfigure<SiloConnectionOptions>(static options => options.ConfigureGatewayInboundConnection(GatewayGuard.AddTo));
    }
}
