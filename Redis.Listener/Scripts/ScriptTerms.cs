using System.Text;
using OrleansKv.Coordination;
using OrleansKv.Redis.Listener.Pipelines;

namespace OrleansKv.Redis.Listener.Scripts;

/// <summary>The effort and the ban of a batch's next attempt. All its scripts have those of the first.</summary>
internal static class ScriptTerms
{
    public static readonly CommandResult Busy = new(new RequestError(KvErrorCode.Overloaded, ScriptLanes.Busy).NotDone());

    /// <summary>Makes <see cref="KeyQueues"/> send a pipeline's commands one by one, so that each has its own limits.</summary>
    public static readonly CommandResult TooMuch =
        new(new RequestError(KvErrorCode.InvalidArgument, "These commands are too much to run together.").NotDone());

    /// <summary>Null if other terms would not help.</summary>
    public static ScriptCall? After(ScriptCall first, RequestError? error, bool needsEffort) =>
        needsEffort ? first with { Effort = first.Effort + 1 }
        : BanOf(error) > first.Ban ? first with { Ban = BanOf(error), BanReason = Encoding.UTF8.GetBytes(StoreErrors.TextOf(error!)) }
        : null;

    public static bool MustRunSingly(ScriptCall first, int commands) =>
        first is { Effort: ScriptEffort.Large, IsInTransaction: false } && commands > 1;

    public static KeyBatch Apply(ScriptCall first, KeyBatch batch) =>
        batch with { Commands = Array.ConvertAll(batch.Commands, command => Apply(first, command)) };

    private static ParsedCommand Apply(ScriptCall first, ParsedCommand command) => command.Script is { } call
        ? new(call with { Effort = first.Effort, Ban = first.Ban, BanReason = first.BanReason })
        : command;

    /// <summary>The store refuses what may write. But the script may only read or delete, as when it releases a lock.</summary>
    private static ScriptBan BanOf(RequestError? error) => error is null || StoreErrors.IsUnknown(error) ? ScriptBan.None
        : error.Code switch { KvErrorCode.StoreFull => ScriptBan.Growth, KvErrorCode.ReadOnly => ScriptBan.Writes, _ => ScriptBan.None };
}
