using OrleansKv.Client;
using OrleansKv.Client.Api.DataTypes;
using OrleansKv.Client.Http;
using OrleansKv.DataTypes;
using OrleansKv.Silo.Data.Objects;
using CoordinationOptions = OrleansKv.Coordination.CoordinationOptions;

namespace OrleansKv.Silo.Data.Import;

/// <summary>
/// Brings values that merge by themselves into a cluster. It writes the file's value over the stored one, and only then
/// removes what the file does not have. So no failure leaves a key without a value.
/// </summary>
/// <param name="client">The cluster.</param>
/// <param name="keepsExisting">Whether a key that has another value stays as it is.</param>
internal sealed class DataImporter(IKvClient client, bool keepsExisting)
{
    private static readonly DataTypeOptions DefaultLimits = new();
    private static readonly int DefaultValueBytes = new CoordinationOptions().MaxValueBytes;

    /// <summary>Imports a value.</summary>
    /// <exception cref="KvException">The operation is none, or the cluster refused it, or did not take it for minutes.</exception>
    public async Task<ImportOutcome> ImportAsync(string bucket, string key, ReadOnlyMemory<byte> json, CancellationToken cancellationToken)
    {
        if (!OperationReader.TryRead(json, out var operation, out var problem)) throw new KvException(KvCodes.InvalidArgument, problem);
        var wanted = ValueOf(operation)
            ?? throw new KvException(KvCodes.InvalidArgument, "The operation makes no value, and an import does not delete keys.");
        var read = await ReadAsync();
        if (read.IsFound)
        {
            if (read.Siblings is [var only] && only.Bytes.Span.SequenceEqual(DataText.ValueOf(wanted))) return ImportOutcome.Unchanged;
            if (keepsExisting) return ImportOutcome.Kept;
            var type = (await Patience.TryAsync(() => client.GetBucketAsync(bucket, cancellationToken), cancellationToken)).Type;
            if (type != operation.Type)
                throw new KvException(
                    KvCodes.InvalidArgument, $"The bucket has {NameOf(type)}, and the file has {NameOf(operation.Type)}.");
        }

        // A node finds this out only while it writes the other fields.
        if (HasHugeCounter(wanted)) throw new KvException(KvCodes.InvalidArgument, "A counter is outside the limits of -2^53 and 2^53.");
        var (stored, isBegun) = (JsonOf(read), false);
        try
        {
            await SendAsync(DataChanges.Writes(wanted, stored));
        }
        catch (KvException refusal) when (refusal.Code == KvCodes.PartlyDone || (isBegun && refusal.Status is 400 or 409 or 413))
        {
            await SendAsync(DataChanges.Undo(wanted, stored));
            throw new KvException(
                refusal.Code, $"{refusal.Message} The import removed the elements and fields that it had added.", refusal);
        }

        if (!read.IsFound) return ImportOutcome.Written;
        try
        {
            await SendAsync(DataChanges.Removals(wanted, stored));
        }
        catch (KvException refusal) when (wanted.Type == DataType.Map && refusal.Status is 400 or 413)
        {
            // A register's JSON looks like a set or a map, but its texts may be too long to name. The writes have replaced it by now.
            await SendAsync(DataChanges.Removals(wanted, JsonOf(await ReadAsync())));
        }

        if (wanted.Type == DataType.Map) await SendAsync(DataChanges.Corrections(wanted, JsonOf(await ReadAsync())));
        return ImportOutcome.Written;

        Task<KvGetResult> ReadAsync() => Patience.TryAsync(() => client.GetAsync(bucket, key, null, cancellationToken), cancellationToken);

        async Task SendAsync(DataOperation? change)
        {
            if (change is null) return;
            // Pieces that the cluster will probably refuse go first, while nothing has changed.
            foreach (var piece in OperationPieces.Of(change).OrderBy(IsWithinDefaultLimits).Select(OperationCommands.Of))
            {
                // All tries have one id, so that the piece counts once.
                var options = new KvUpdateOptions { Id = Guid.NewGuid().ToString("N") };
                await Patience.TryAsync(() => client.UpdateAsync(bucket, key, piece, options, cancellationToken), cancellationToken);
                isBegun = true;
            }
        }
    }

    /// <summary>What an operation makes where there is nothing; null: no value.</summary>
    internal static DataValue? ValueOf(DataOperation operation)
    {
        switch (operation.Type)
        {
            case DataType.Counter:
                return DataValue.Counter(operation.Amount);
            case DataType.Register:
                return DataValue.Register(operation.Json!);
            case DataType.Set:
                return operation.Add.IsEmpty ? null : DataValue.Set([.. operation.Add.Distinct().Order(StringComparer.Ordinal)]);
            default:
                var fields = ImmutableArray.CreateBuilder<DataField>();
                foreach (var field in operation.Fields.OrderBy(static field => field.Name, StringComparer.Ordinal))
                    if (ValueOf(field.Operation) is { } value) fields.Add(new DataField(field.Name, value));
                return fields.Count == 0 ? null : DataValue.Map(fields.DrainToImmutable());
        }
    }

    private static bool HasHugeCounter(DataValue value) => value.Type == DataType.Map
        ? value.Fields.Any(static field => HasHugeCounter(field.Value))
        : Int128.Abs(value.Number) > CounterCell.MaxNumber;

    private static string NameOf(DataType? type) => type is { } known ? $"values of the type '{EnumText.Of(known)}'" : "no type";

    /// <summary>The front door limits the whole body, and the node its parts.</summary>
    private static bool IsWithinDefaultLimits(DataOperation piece) => new OperationPlan(DefaultLimits, DefaultValueBytes, 0).TryAdd(piece)
        && OperationText.Write(OperationCommands.Of(piece)).Length <= DefaultValueBytes;

    /// <summary>A register may have 64 levels, inside 32 maps.</summary>
    private static JsonElement JsonOf(KvGetResult read) =>
        read.IsFound ? JsonElement.Parse(read.Value!.Bytes.Span, new JsonDocumentOptions { MaxDepth = 96 }) : default;
}
