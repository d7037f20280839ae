using System.Buffers;
using System.Reflection;
using System.Runtime.CompilerServices;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Cloning;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.WireProtocol;
using OrleansKv.SharedTypes;

[assembly: TypeManifestProvider(typeof(SharedTypesManifest))]

namespace OrleansKv.SharedTypes;

/// <summary>
/// Tells Orleans of the messages in OrleansKv.Abstractions, as its generator does of those here. The generator cannot do it: of types in
/// other assemblies it does not see the private fields, and these types have no others that can be set.
/// </summary>
internal sealed class SharedTypesManifest : TypeManifestProviderBase
{
    protected override void ConfigureInner(TypeManifestOptions config)
    {
        config.AddConverter(typeof(SentTypes));
        foreach (var type in typeof(ObjectKey).Assembly.GetTypes())
        {
            if (type.GetCustomAttribute<AliasAttribute>(inherit: false) is not { Alias: var alias }) continue;
            config.WellKnownTypeAliases.Add(alias, type);
            config.AddCopier(typeof(ShallowCopier<>).MakeGenericType(type));
            if (type.IsEnum) config.AddSerializer(typeof(EnumCodec<>).MakeGenericType(type));
        }
    }
}

/// <summary>Writes an enumeration whose values are <see cref="int"/>.</summary>
internal sealed class EnumCodec<T> : IFieldCodec<T> where T : struct, Enum
{
    public void WriteField<TBufferWriter>(
        ref Writer<TBufferWriter> writer, uint fieldIdDelta, Type? expectedType, T value)
        where TBufferWriter : IBufferWriter<byte> =>
        Int32Codec.WriteField(ref writer, fieldIdDelta, expectedType, Unsafe.BitCast<T, int>(value), typeof(T));

    public T ReadValue<TInput>(ref Reader<TInput> reader, Field field) => Unsafe.BitCast<int, T>(Int32Codec.ReadValue(ref reader, field));
}
