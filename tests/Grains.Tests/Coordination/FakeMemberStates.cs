using OrleansKv.Membership;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination;

/// <summary>Believes of nodes what a test says.</summary>
internal sealed class FakeMemberStates(HashSet<string> suspected) : IMemberStates
{
    public MemberSnapshot Current { get; private set; } = new(0, default, []);

    public void Report(string node, NodeCondition condition)
    {
        var record = new MemberRecord(node, 1, MemberStatus.Alive, 1, new(1, "zone", 1, 1, 0, []) { Condition = condition });
        Current = new(0, default, Current.Members.Add(new(record, MemberStatus.Alive, 0, default, default, [])));
    }

    public bool IsReachable(string node) => !suspected.Contains(node);

    public Task<MemberSnapshot> ChangedAsync(long version, CancellationToken cancellationToken) => throw new NotSupportedException();
}
