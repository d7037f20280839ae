using OrleansKv.Storage;
using OrleansKv.Storage.Log;

namespace OrleansKv.Simulation.World;

/// <summary>The compiler notices neither a missing optional interface nor a default method that is not forwarded.</summary>
public sealed class ObservedNodeStoreTests
{
    [Theory]
    [InlineData(typeof(LogNodeStore), typeof(ObservedNodeStore))]
    [InlineData(typeof(LogNodeStore), typeof(OpenedNodeStore))]
    [InlineData(typeof(LogRangeStore), typeof(ObservedNodeStore.ObservedRange))]
    [InlineData(typeof(LogDotCounter), typeof(ObservedNodeStore.ObservedRange))]
    public void A_wrapper_has_every_interface_of_the_store_and_leaves_no_method_to_its_default(Type store, Type wrapper)
    {
        var contracts = store.GetInterfaces().Where(contract => contract.Assembly == store.Assembly).ToList();
        Assert.NotEmpty(contracts);
        Assert.Empty(contracts.Except(wrapper.GetInterfaces()));
        var methods = contracts.SelectMany(contract => wrapper.GetInterfaceMap(contract).TargetMethods);
        Assert.DoesNotContain(methods, method => method.DeclaringType != wrapper);
    }
}
