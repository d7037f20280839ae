using System.Reflection;

namespace OrleansKv.Silo.Up;

/// <summary>Makes references to grains as a node of this process does, always the same one while it runs: what it was told last, others may not have heard of yet.</summary>
internal class LocalGrains : DispatchProxy
{
    private Func<IGrainFactory> _node = null!;

    /// <param name="node">Gives what makes them now.</param>
    public static IGrainFactory Of(Func<IGrainFactory> node)
    {
        var grains = Create<IGrainFactory, LocalGrains>();
        ((LocalGrains)(object)grains)._node = node;
        return grains;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
        targetMethod!.Invoke(_node(), BindingFlags.DoNotWrapExceptions, null, args, null);
}
