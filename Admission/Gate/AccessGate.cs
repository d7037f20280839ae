using System.Net;
using OrleansKv.Access;
using OrleansKv.Admission.Queue;

namespace OrleansKv.Admission.Gate;

/// <summary>Where the <see cref="AccessGate"/> looks access keys up.</summary>
internal interface IAccessAnswers
{
    /// <summary>The key with a text, if it is known here to be in force.</summary>
    AccessKey? KeyOf(string? text);

    /// <summary>Whether keys are in force, and the key with a text. It may ask the cluster.</summary>
    ValueTask<AccessAnswer> FindAsync(string? text, CancellationToken cancellationToken);
}

/// <summary>
/// The way in for every protocol: checks a request's rate limit and access key, then runs it. The key goes along with its calls of grains,
/// where the nodes check the details.
/// </summary>
internal sealed class AccessGate(IAccessAnswers answers, ClientLimits limits, AdmissionControl? traffic = null)
{
    /// <summary>Runs a request and returns null, or returns why it did not run.</summary>
    /// <param name="request">Who asks for what.</param>
    /// <param name="run">Runs it. Gets the client's key, and its budget for <see cref="ClientLimits.Spend"/>.</param>
    /// <param name="cancellationToken">Ends the wait for the cluster.</param>
    public async ValueTask<Denial?> RunAsync(ClientRequest request, Func<GateResult, Task> run, CancellationToken cancellationToken)
    {
        var admission = await AdmitAsync(request, isCounted: true, cancellationToken);
        if (admission.Denial is not null) return admission.Denial;
        if (admission.Key is not null) RequestContext.Set(PresentedKey.ContextName, request.AccessKey!);
        await run(admission);
        return null;
    }

    /// <summary>The checks alone, for a protocol that runs requests later. Only counted requests meet the rate limit.</summary>
    public async ValueTask<GateResult> AdmitAsync(ClientRequest request, bool isCounted, CancellationToken cancellationToken)
    {
        var text = request.AccessKey is { Length: > 0 and <= AccessKeyText.MaxLength } ? request.AccessKey : null;
        // The limit comes first, and an unknown key counts against the address. So guessing keys cannot load the nodes.
        var (denial, _, budget) = limits.AreOn ? Limit(request, answers.KeyOf(text), isCounted) : default;
        if (denial is not null) return new(denial);

        var answer = await answers.FindAsync(text, cancellationToken);
        // A client of a Unix socket has no address.
        if (answer is { State: AccessState.Off, IsOpenToAnyone: false } && request.Address is { } from && !ProtectedMode.IsLoopback(from))
            return new(Denial.Protected);
        var key = answer.State == AccessState.On ? answer.Key : null;
        if (budget is null && key?.Limits is not null) (denial, _, budget) = Limit(request, key, isCounted);
        return new(denial ?? request.Needed.Check(answer), key, budget);
    }

    private GateResult Limit(ClientRequest request, AccessKey? key, bool isCounted)
    {
        // An administrator must be able to raise a limit that its own key has used up.
        if (key?.Limits is not null && request.Needed.Need is AccessNeed.AdministerCluster or AccessNeed.Monitor
            && key.Allows(AccessNeed.AdministerCluster, null))
            key = null;
        var budget = limits.BudgetOf(key?.Id, request.Address, key?.Limits);
        if (!isCounted || limits.WaitOf(budget) is not { } wait) return new(null, key, budget);
        traffic?.CountRefusal(Requester.Of(key, request.Address), request.Needed.Buckets is [{ } bucket, ..] ? bucket : "");
        return new(Denial.RateLimited with { RetryAfter = wait });
    }
}

/// <summary>The access key and address that a client comes with, and the right that its request needs on a bucket or the cluster.</summary>
internal readonly record struct ClientRequest(string? AccessKey, IPAddress? Address, Permission Needed)
{
    /// <summary>Leaves out the key.</summary>
    public override string ToString() => nameof(ClientRequest);
}

/// <summary>A denial or none, and the client's key and budget. Those are null without access keys and without rate limits.</summary>
internal readonly record struct GateResult(Denial? Denial, AccessKey? Key = null, ClientBudget? Budget = null);

internal enum DenialKind { NoKey, NoRight, RateLimited, NotReady, Protected }

/// <summary>Why a client's request may not run. Each protocol has its own codes for the kinds.</summary>
internal sealed record Denial(DenialKind Kind, string Detail, TimeSpan RetryAfter = default)
{
    /// <summary>It does not say what is wrong with a key.</summary>
    public static readonly Denial NoKey = new(DenialKind.NoKey, "An access key is needed that is in force.");

    public static readonly Denial NoRight = new(DenialKind.NoRight, "The access key lacks the right to do this.");

    public static readonly Denial RateLimited = new(
        DenialKind.RateLimited, "You send more than this front door lets a client send. Nothing was asked or written.");

    public static readonly Denial NotReady = new(
        DenialKind.NotReady, "The node has an empty store, and has not yet heard from most others whether access keys are in force.");

    public static readonly Denial Protected = new(DenialKind.Protected, ProtectedMode.Refusal("your address"));

    /// <summary>A node's refusal of a request that had passed the gate.</summary>
    public static Denial Of(AccessRefusedException refused) => refused.IsKnown ? new(DenialKind.NoRight, refused.Message) : NoKey;
}
