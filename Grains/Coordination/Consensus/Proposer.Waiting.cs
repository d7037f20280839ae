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

        /// <summary>Long work on a large collection runs like a long script, so that it holds up only its key.</summary>
        public ScriptEffort? Effort { get; } =
            request.Operation!.Commands?.IsLong == true ? ScriptEffort.Large : Register.EffortOf(request.Operation);

        /// <summary>Whether it must ask for more time before it reads many pages. A transaction has its time already.</summary>
        public bool IsQuick => Operation is { Commands.IsLong: false, Part: null };

        public bool MayCopyValue => Operation.Commands is not null || Operation.Part is not null;

        public bool IsLocked => Answer?.Kind == AnswerKind.Locked;

        /// <summary>Its coordinator will ask again anyway, so the answer needs no quorum.</summary>
        public bool MayBeStale => IsLocked || NeedsPages || Operation.Action == RegisterAction.Peek;

        /// <summary>The transaction that it last waited for.</summary>
        public TransactionId? Holder { get; set; }

        /// <summary>Completes when it has waited long enough for an intent to end.</summary>
        public Task? Parking { get; set; }

        /// <summary>Set once its commands have met a large collection.</summary>
        public PagedRun? Paged { get; set; }

        public bool NeedsPages => Paged?.NeedsPages == true;

        /// <summary>The only term in which it may run; null for any.</summary>
        public Term? Term { get; init; }

        /// <summary>The key's state after its round, which is chosen if the round succeeds.</summary>
        public Proposal? State { get; set; }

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
