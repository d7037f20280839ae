using Microsoft.Extensions.Logging.Abstractions;

namespace OrleansKv.Replicas;

/// <summary>A heap of 1,000 bytes. By default a node is full at 650, and its reserve ends at 766.</summary>
internal sealed class FakeHeap : IHeap
{
    public long LimitBytes { get; set; } = 1_000;

    public long LiveBytes { get; set; }

    public long Garbage { get; set; }

    public long SurvivedBytes => LiveBytes + Garbage;

    public int Collections { get; private set; }

    public void Collect() => (Garbage, Collections) = (0, Collections + 1);

    public NodeMemory NewMemory() => new(new(), this, TimeProvider.System, NullLogger<NodeMemory>.Instance);
}
