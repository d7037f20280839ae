using System.Collections.Immutable;
using OrleansKv.DataTypes;

namespace OrleansKv.Silo.Data.Import;

/// <summary>
/// Cuts the operation that makes a large value into such as a cluster takes at once: each has up to 1,000 changes, and about a megabyte.
/// </summary>
internal static class OperationPieces
{
    private const int MostSize = 1_000_000;
    private const int SizeOfChange = 1_000;

    /// <summary>A node looks for the cells of removed fields one field after the other, which takes longer than writes.</summary>
    private const int SizeOfRemoval = 10 * SizeOfChange;

    /// <summary>A large set leaves room for the maps around it.</summary>
    private const int MostSetSize = 800_000;

    /// <summary>The most bytes that a character takes in JSON.</summary>
    private const int SizeOfCharacter = 6;

    /// <summary>The pieces, in any order.</summary>
    public static IEnumerable<DataOperation> Of(DataOperation operation) => Cut(operation).Select(static piece => piece.Operation);

    private static IEnumerable<(DataOperation Operation, int Size)> Cut(DataOperation operation) => operation.Type switch
    {
        DataType.Set => CutSet(operation.Add, static some => DataOperation.ChangeSet(some, []))
            .Concat(CutSet(operation.Remove, static some => DataOperation.ChangeSet([], some))),
        DataType.Map => CutMap(operation),
        _ => [(operation, SizeOf(operation.Json))],
    };

    private static IEnumerable<(DataOperation Operation, int Size)> CutSet(
        ImmutableArray<string> elements, Func<ImmutableArray<string>, DataOperation> change)
    {
        for (var (from, to) = (0, 0); from < elements.Length; from = to)
        {
            var size = 0;
            while (to < elements.Length && (to == from || size + SizeOf(elements[to]) <= MostSetSize)) size += SizeOf(elements[to++]);
            yield return (change(elements[from..to]), size);
        }
    }

    private static IEnumerable<(DataOperation Operation, int Size)> CutMap(DataOperation map)
    {
        var removed = map.Remove.ToHashSet();
        var (piece, size) = (ImmutableArray.CreateBuilder<FieldOperation>(), 0);
        foreach (var field in map.Fields)
        {
            foreach (var (part, length) in Cut(field.Operation))
            {
                var added = length + SizeOf(field.Name) + (removed.Contains(field.Name) ? SizeOfRemoval : 0);
                // A field is named once in an operation.
                if (piece.Count > 0 && (size + added > MostSize || piece[^1].Name == field.Name))
                {
                    yield return (Drain(), size);
                    size = 0;
                }

                piece.Add(new FieldOperation(field.Name, part));
                size += added;
            }
        }

        if (piece.Count > 0) yield return (Drain(), size);
        foreach (var names in map.Remove.Except(map.Fields.Select(static field => field.Name)).Chunk(MostSetSize / SizeOfRemoval))
            yield return (DataOperation.ChangeMap([], [.. names]), names.Length * SizeOfRemoval);

        DataOperation Drain()
        {
            var fields = piece.DrainToImmutable();
            return DataOperation.ChangeMap(fields, [.. fields.Select(static field => field.Name).Where(removed.Contains)]);
        }
    }

    private static int SizeOf(string? text) => (int)Math.Min(MostSize, SizeOfChange + ((long)SizeOfCharacter * (text?.Length ?? 0)));
}
