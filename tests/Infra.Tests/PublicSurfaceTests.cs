using System.ComponentModel;
using System.Reflection;
using OrleansKv.Coordination;
using OrleansKv.Hosting;
using OrleansKv.Infra.Reference;

namespace OrleansKv.Infra;

/// <summary>The public types of Grains and Grains.Interfaces.</summary>
public sealed class PublicSurfaceTests
{
    /// <summary>What the guides have applications use, what a store of their own throws, and the grains for Orleans clients.</summary>
    private static readonly string[] EntryPoints =
    [
        "KvSiloBuilderExtensions", "StoreSiloBuilderExtensions", "KvTlsExtensions", "KvSeedsExtensions", "ValueMergeCheck",
        "PinnedAttribute", "PinnedGrain", "INodeStore", "RecordDamagedException", "StoreFailedException", "StoreFullException",
        "StoreOverloadedException", "StoreUnavailableException", "StoreUnusableException",
        "ICoordinatorGrain", "IDataGrain", "IListingGrain", "IClusterGrain", "IAccessGrain", "IPlanGrain", "IRepairGrain", "IRestoreGrain",
        "IPartitionGrain", "AccessRefusedException",
    ];

    private static readonly HashSet<Type> Public =
    [
        .. new[] { typeof(KvNodeOptions), typeof(ICoordinatorGrain) }.SelectMany(static type => type.Assembly.GetExportedTypes())
            .Where(static type => !type.FullName!.StartsWith("OrleansCodeGen.", StringComparison.Ordinal)),
    ];

    [Fact]
    public void Only_the_entry_points_and_what_their_signatures_need_are_public()
    {
        var needed = new HashSet<Type>();
        foreach (var name in EntryPoints) Need(Public.Single(type => type.Name == name));

        Assert.Empty(Public.Except(needed).Select(static type => $"Make {type.Name} internal, or an entry point."));

        void Need(Type? type)
        {
            if (type is null) return;
            foreach (var part in type.GenericTypeArguments.Append(type.GetElementType())) Need(part);
            if (!Public.Contains(type) || !needed.Add(type)) return;
            foreach (var used in type.GetMembers(Product.Declared).SelectMany(Signature).Concat(type.GetInterfaces())) Need(used);
            Need(type.BaseType);
        }
    }

    [Fact]
    public void No_public_type_is_hidden_from_IntelliSense() => Assert.DoesNotContain(Public, IsHidden);

    private static bool IsHidden(Type type) =>
        type.GetCustomAttribute<EditorBrowsableAttribute>(inherit: false)?.State == EditorBrowsableState.Never;

    private static IEnumerable<Type?> Signature(MemberInfo member) => member switch
    {
        FieldInfo { IsPublic: true } field => [field.FieldType],
        MethodBase method when method.IsPublic || method.IsFamily =>
            [(method as MethodInfo)?.ReturnType, .. method.GetParameters().Select(static parameter => parameter.ParameterType)],
        _ => [],
    };
}
