using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Caching.Hybrid;

namespace OrleansKv.Caching.Hybrid;

/// <summary>
/// Version 11 of <see cref="HybridCache"/> adds a virtual <c>GetOrCreateAsync</c> whose factory takes a context. Its base implementation
/// makes no local copy of what it reads. The override is emitted at run time: a compiled one would force version 11 on all applications.
/// </summary>
internal static class ContextOverload
{
    /// <summary>The project file makes the internals visible to it.</summary>
    private const string DynamicAssembly = "OrleansKv.Caching.Dynamic";

    private static readonly Type? Context = typeof(HybridCache).Assembly.GetType($"{typeof(HybridCache).FullName}EntryContext");
    private static readonly Lazy<Type> Derived = new(Derive);

    /// <summary>If the inner cache has no override either, the base implementation must run on the wrapper, which sees its sets.</summary>
    public static HybridCache Wrap(HybridCache inner, LocalCopies copies) =>
        RuntimeFeature.IsDynamicCodeSupported && FindIn(inner.GetType()) is { } found && found.DeclaringType != typeof(HybridCache)
            ? (HybridCache)Activator.CreateInstance(Derived.Value, inner, copies)!
            : new WatchedHybridCache(inner, copies);

    private static MethodInfo? FindIn(Type cache) => Array.Find(cache.GetMethods(), static method =>
        method is { Name: nameof(HybridCache.GetOrCreateAsync), IsVirtual: true }
        && TypesOf(method) is [var key, _, var factory, _, _, _]
        && key == typeof(string) && factory.GenericTypeArguments.Contains(Context));

    private static Type[] TypesOf(MethodBase method) => [.. method.GetParameters().Select(static parameter => parameter.ParameterType)];

    private static Type Derive()
    {
        var (parent, overload) = (typeof(WatchedHybridCache), FindIn(typeof(HybridCache))!);
        var type = AssemblyBuilder.DefineDynamicAssembly(new AssemblyName(DynamicAssembly), AssemblyBuilderAccess.Run)
            .DefineDynamicModule(DynamicAssembly).DefineType(parent.Name, TypeAttributes.Sealed, parent);

        var constructor = parent.GetConstructors()[0];
        var code = type.DefineConstructor(MethodAttributes.Public, CallingConventions.Standard, TypesOf(constructor)).GetILGenerator();
        Load(0, 1, 2);
        code.Emit(OpCodes.Call, constructor);
        code.Emit(OpCodes.Ret);

        // => Inner.GetOrCreateAsync(key, state, Track(key, factory, tags), options, tags, cancellationToken)
        var method = type.DefineMethod(overload.Name, MethodAttributes.Public | MethodAttributes.Virtual | MethodAttributes.HideBySig);
        var generic = method.DefineGenericParameters("TState", "T");
        method.SetReturnType(overload.ReturnType);
        method.SetParameters(TypesOf(overload));
        code = method.GetILGenerator();
        Load(0);
        code.Emit(OpCodes.Call, parent.GetProperty(nameof(WatchedHybridCache.Inner))!.GetMethod!);
        Load(1, 2);
        Load(0, 1, 3, 5);
        code.Emit(OpCodes.Call, parent.GetMethod(nameof(WatchedHybridCache.Track))!.MakeGenericMethod(generic[0], Context!, generic[1]));
        Load(4, 5, 6);
        code.Emit(OpCodes.Callvirt, overload.MakeGenericMethod(generic[0], generic[1]));
        code.Emit(OpCodes.Ret);
        return type.CreateType();

        void Load(params byte[] arguments)
        {
            foreach (var argument in arguments) code.Emit(OpCodes.Ldarg_S, argument);
        }
    }
}
