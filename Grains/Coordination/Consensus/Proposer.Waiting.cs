using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Consensus;

internal sealed partial class Proposer
{
    /// <summary>An operation in the queue of its key.</summary>
    private sealed class Waiting(ConsensusRequest request) : TaskCompletionSource<ConsensusReply>
    {
        public ConsensusRequest Request { get; } = request;

        public RegisterOperation Operation => Request.Operation!;

        public ScriptEffort? Effort { get; } = Register.EffortOf(request.Operation!);

        public bool MayCopyValue => Operation.Commands is not null || Operation.Part is not null;

        public bool IsLocked => Answer?.Kind == AnswerKind.Locked;

        /// <summary>Its coordinator will ask again anyway, so the answer needs no quorum.</summary>
        public bool MayBeStale => IsLocked || Operation.Action == RegisterAction.Peek;

        /// <summary>The transaction that it last waited for.</summary>
        public TransactionId? Holder { get; set; }

        /// <summary>Completes when it has waited long enough for an intent to end.</summary>
        public Task? Parking { get; set; }

        public ConsensusStatus? Refusal { get; set; }

        public RegisterAnswer? Answer { get; set; }

        /// <summary>The ballot of the proposal with its change; 0 if it made none.</summary>
        public long Ballot { get; set; }

        public void Reply(ConsensusStatus status, long now) => SetResult(new ConsensusReply(Refusal ?? status, Ballot)
        {
            Answer = status == ConsensusStatus.Ok || Ballot > 0 ? Answer : null,
            Now = now,
        });
    }
}
