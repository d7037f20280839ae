namespace OrleansKv.Simulation.Histories;

/// <summary>A coordinator's order to drop one version of a write, because another stands for it.</summary>
internal sealed record Withdrawal(ObjectKey Key, Dot Late, Dot Kept);
