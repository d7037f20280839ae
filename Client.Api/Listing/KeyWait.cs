using System.Globalization;
using OrleansKv.Changes;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Coordination;
using OrleansKv.Listing;
using OrleansKv.Partitions;

namespace OrleansKv.Client.Api.Listing;

/// <summary>Waits until a page of a partition has a key. Meanwhile the request counts as a watcher, and holds no turn.</summary>
internal sealed class KeyWait(
    ICoordinators coordinators, FrontDoorAdmission admission, ProblemWriter problems, IHostApplicationLifetime lifetime, TimeProvider time)
{
    /// <summary>Reads the parameter <c>wait</c> of a listing or a change feed.</summary>
    public static TimeSpan Read(string text)
    {
        TimeSpan? wait = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var whole) ? TimeSpan.FromSeconds(whole)
            : text is "0ms" or "0s" or "0m" ? TimeSpan.Zero
            : TtlText.TryParse(text, out var withUnit) ? withUnit
            : null;
        return wait <= ChangesRequest.MaxWait ? wait.Value : throw new BadInputException(
            $"wait is '{text}'; it must be 0 to {ChangesRequest.MaxWait.TotalSeconds} seconds, such as 5, 5s or 500ms.");
    }

    /// <summary>False if the request was refused and answered. Otherwise the page is to be read, which may still be empty.</summary>
    public async Task<bool> WaitAsync(HttpContext context, KeyListRequest listing, TimeSpan wait)
    {
        if (!admission.TryBeginWatch())
        {
            await problems.WriteAsync(context, ProblemKind.Overloaded, "This front door has as many watchers as it may. Try again later.");
            return false;
        }

        var ticket = DoorQueue.TicketOf(context);
        ticket?.End();
        WaitResult result;
        try
        {
            result = await WaitRequest.RunAsync(
                listing, wait, time,
                step => coordinators.AskAsync(
                    (IPartitionGrain grain, CancellationToken token) => grain.WaitAsync(step, token), context.RequestAborted),
                lifetime.ApplicationStopping);
        }
        finally
        {
            admission.EndWatch();
        }

        if (result.Error is { } error) await problems.WriteAsync(context, error);
        else if (ticket is not null) await ticket.AgainAsync(context.RequestAborted);
        return result.Error is null;
    }
}
