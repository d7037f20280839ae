namespace OrleansKv.Changes;

/// <summary>The memory that a page of changes holds.</summary>
/// <param name="Bytes">The whole page, with its keys.</param>
/// <param name="ValueBytes">Its values alone.</param>
internal readonly record struct PageSize(long Bytes, long ValueBytes)
{
    private const int BytesPerChange = 80;

    public static PageSize Of(ChangePage page)
    {
        var values = page.Changes.Sum(static change => change.Versions.Sum(static version => (long)version.Value.Length));
        return new(values + page.Changes.Sum(static change => BytesPerChange + (2L * change.Key.Length)), values);
    }
}
