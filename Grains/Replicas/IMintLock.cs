namespace OrleansKv.Replicas;

/// <summary>Keeps the other replicas of a range from minting writes that depend on the key's last version.</summary>
internal interface IMintLock
{
    /// <summary>Whether anti-entropy has compared the replica with another one since its node started or took its roles back.</summary>
    bool IsRepaired { get; set; }

    /// <summary>True for conditions and custom merges.</summary>
    static bool IsFor(WriteCommand command, bool isOperation) =>
        !isOperation && (command.Precondition is not null || command.Conflict == ConflictPolicy.Merge);

    /// <summary>Mints under the lock. The command then knows what earlier holders have minted. It may be called on any thread.</summary>
    Task<WriteReply> MintAsync(WriteCommand command, Func<WriteCommand, Task<WriteReply>> mint);

    /// <summary>Lets another replica have the lock. True if this one has minted lately. It may be called on any thread.</summary>
    Task<bool> YieldAsync(string node, long ticket, long tenure);
}
