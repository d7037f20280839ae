using OrleansKv.Commands.Data.Import;

namespace OrleansKv.Silo.Data;

/// <summary>The count of rows that repeat a key.</summary>
public sealed class RepeatedKeysTests
{
    [Theory]
    [InlineData(1, true)]
    [InlineData(5_000, true)]
    [InlineData(1_000_000, true)]
    [InlineData(5_000, false)]
    public void The_count_is_exact_with_and_without_a_temporary_file(int keys, bool isWritable)
    {
        var (random, directory) = (new Random(keys), Directory.CreateTempSubdirectory());
        var rows = Enumerable.Range(0, 50_000).Select(_ => (Bucket: $"{random.Next(12)}", Key: $"{random.Next(keys)}")).ToList();
        using var repeats = new RepeatedKeys(Path.Combine(directory.FullName, isWritable ? "" : "missing"), blockLength: 16);
        Parallel.ForEach(rows, row => repeats.Add(row.Bucket, row.Key));
        Assert.Empty(directory.GetFiles());
        directory.Delete();

        Assert.Equal(rows.Count - rows.Distinct().Count(), repeats.Count());
        Assert.Equal((isWritable, isWritable), (repeats.SpillFailure is null, repeats.SpilledBytes > 16 * 45_000));
    }
}
