using System.Reflection;
using Orleans.Metadata;
using OrleansKv.Coordination;
using OrleansKv.Hosting;

namespace OrleansKv.Cluster;

/// <summary>
/// Orleans tells the implementations of an interface apart by their classes' full names. During a rolling upgrade, a class that has moved
/// to another namespace counts as two, and no node can call it. An interface that names its grain type is safe from that.
/// </summary>
public sealed class GrainTypeTests
{
    [Fact]
    public void Each_grain_interface_is_named_after_its_class_or_names_its_grain_type()
    {
        var pairs = (
            from grain in typeof(RingGrain).Assembly.GetTypes()
            where grain.IsSubclassOf(typeof(Grain)) && !grain.IsAbstract
            from contract in grain.GetInterfaces()
            where contract.Assembly == typeof(ICoordinatorGrain).Assembly && contract.IsAssignableTo(typeof(IGrain))
            where contract.Name != $"I{grain.Name}"
            select (Contract: contract, GrainType: grain.Name[..^nameof(Grain).Length].ToLowerInvariant())).ToList();

        Assert.NotEmpty(pairs);
        Assert.All(pairs, static pair =>
        {
            var properties = new Dictionary<string, string>();
            IGrainInterfacePropertiesProviderAttribute? named = pair.Contract.GetCustomAttribute<DefaultGrainTypeAttribute>();
            named?.Populate(null!, pair.Contract, properties);
            Assert.Equal(pair.GrainType, properties.GetValueOrDefault(WellKnownGrainInterfaceProperties.DefaultGrainType));
        });
    }
}
