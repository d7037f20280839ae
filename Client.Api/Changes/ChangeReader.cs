using OrleansKv.Access;
using OrleansKv.Admission.Gate;
using OrleansKv.Changes;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Api.Changes;

/// <summary>Gets pages of changes for a client, while its access key is in force and there is memory for them.</summary>
internal sealed class ChangeReader(
    ICoordinators coordinators, SharedPages shared, FrontDoorAdmission admission, AccessAnswers access, ClientLimits limits,
    TimeProvider time)
{
    /// <summary>What every watcher may hold without a reservation, so that slow readers cannot starve the others.</summary>
    private const int FreeBytes = 16_384;

    private static readonly TimeSpan KeyCheck = TimeSpan.FromSeconds(1);

    private static readonly ChangePage NoRoom = new(
        new RequestError(KvErrorCode.Overloaded, "Readers of changes hold as many bytes as they may. Try again later."), [], null, false);

    /// <exception cref="AccessRefusedException">The client has lost its rights.</exception>
    public async Task<HeldPage> ReadAsync(HttpContext context, string bucket, ChangesRequest request, CancellationToken cancellationToken)
    {
        var budget = context.Features.Get<ClientBudget>();
        if (budget is not null && limits.WaitForBytesOf(budget) is { } pause) await Task.Delay(pause, time, cancellationToken);
        while (true)
        {
            var page = await AskAsync(FrontDoor.KeyOf(context), bucket, request, cancellationToken);
            if (page.Error is not null) return new(page, null);
            var (bytes, values) = PageSize.Of(page);
            if (admission.ReserveForWatcher(Math.Max(0, bytes - FreeBytes)) is { } room)
            {
                limits.Spend(budget, values);
                return new(page, room);
            }
            if (page.Changes.Length == 1) return new(NoRoom, null);
            request = request with { Limit = (int)Math.Max(1, page.Changes.Length * FreeBytes / bytes) };
        }
    }

    private async Task<ChangePage> AskAsync(string? key, string bucket, ChangesRequest request, CancellationToken cancellationToken)
    {
        // The node checks the access key of the reader that makes the request.
        var call = shared.ReadAsync(
            key ?? "", bucket, request, (sent, token) => coordinators.ReadChangesAsync(bucket, sent, token).AsTask(), cancellationToken);
        try
        {
            do
            {
                await ((Task)call).WaitAsync(key is null ? Timeout.InfiniteTimeSpan : KeyCheck, time, cancellationToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                cancellationToken.ThrowIfCancellationRequested();
                var (state, known) = await access.FindAsync(key, cancellationToken);
                if (state == AccessState.On && known?.Allows(AccessNeed.ReadAndList, bucket) != true)
                    throw new AccessRefusedException(known is not null, "The access key is no longer in force for this bucket.");
            }
            while (!call.IsCompleted);
            return await call;
        }
        finally
        {
            if (!call.IsCompletedSuccessfully) call.Ignore();
        }
    }
}

/// <summary>A page, and the memory that is reserved until it has been sent.</summary>
internal readonly record struct HeldPage(ChangePage Page, FrontDoorAdmission.Room? Room) : IDisposable
{
    public void Dispose() => Room?.Dispose();
}
