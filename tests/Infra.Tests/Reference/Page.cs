namespace OrleansKv.Infra.Reference;

/// <summary>A Markdown page, built block by block.</summary>
internal sealed class Page(string title)
{
    public const string Rewrite = "KV_WRITE_BASELINE=1 dotnet test tests/Infra.Tests --filter ReferenceTests";

    private readonly List<string> _blocks = [$"# {title}", $"<!-- Generated from the code. To update: {Rewrite} -->"];

    public static string Code(IEnumerable<string> names) => string.Join(", ", names.Select(static name => $"`{name}`"));

    public void Add(params string[] blocks) => _blocks.AddRange(blocks);

    /// <summary>Adds a table without its empty columns.</summary>
    public void AddTable(string[] header, IEnumerable<string[]> rows)
    {
        var body = rows.ToList();
        if (body.Count == 0) return;
        var columns = Enumerable.Range(0, header.Length).Where(column => body.Any(row => row[column].Length > 0)).ToList();
        Add(string.Join('\n', [Line(header), "|" + string.Concat(columns.Select(static _ => "---|")), .. body.Select(Line)]));

        string Line(string[] row) =>
            $"| {string.Join(" | ", columns.Select(column => row[column].Replace("|", @"\|").ReplaceLineEndings(" ")))} |";
    }

    public override string ToString() => string.Join("\n\n", _blocks).ReplaceLineEndings("\n") + "\n";
}
