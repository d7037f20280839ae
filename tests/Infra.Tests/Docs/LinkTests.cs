using System.Text.RegularExpressions;
using Markdig;
using Markdig.Extensions.AutoIdentifiers;
using Markdig.Renderers.Html;
using Markdig.Syntax;
using Markdig.Syntax.Inlines;

namespace OrleansKv.Infra.Docs;

/// <summary>Links within the repository lead somewhere. External addresses are not fetched.</summary>
public sealed partial class LinkTests
{
    private const string Index = "docs/README.md";

    private static readonly MarkdownPipeline GitHub =
        new MarkdownPipelineBuilder().UsePipeTables().UseAutoIdentifiers(AutoIdentifierOptions.GitHub).Build();

    // Named one by one, because a checkout also has build output and the data of local clusters.
    private static readonly string[] Folders =
    [
        "Admission", "Client.Api", "Commands", "Grains", "Grains.Interfaces", "Libraries", "Node", "Redis.Commands", "Redis.Listener",
        "Silo", "Tool", "docs", "infra", "samples", "tests",
    ];

    private static readonly string[] Files =
        ["README.md", "CHANGELOG.md", "kv", .. Folders.SelectMany(static folder => RepositoryFiles.Find(folder, "*"))];

    [Fact]
    public void Every_link_leads_to_a_file_and_a_heading() =>
        AssertAllExist(
            from page in Files
            where Path.GetExtension(page) == ".md"
            from target in Links(page, RepositoryFiles.Read(page))
            select (page, target));

    [Fact]
    public void Every_page_named_in_code_help_or_infra_exists() =>
        AssertAllExist(
            from file in Files
            where Path.GetExtension(file) is not (".png" or ".key" or ".crt" or ".pem")
            from match in PagePath().Matches(RepositoryFiles.Read(file))
            select (file, match.Value));

    [Fact]
    public void The_index_lists_every_page() =>
        Assert.Empty(RepositoryFiles.Find("docs", "*.md").Except([Index, .. Links(Index, RepositoryFiles.Read(Index))]));

    [Theory]
    [InlineData("[a](#start)", true)]
    [InlineData("[a](#missing)", false)]
    [InlineData("[a](../infra)", true)]
    [InlineData("[two\nlines](../README.md#limits)", true)]
    [InlineData("[two\nlines](../README.md#missing)", false)]
    [InlineData("![a](missing.png)", false)]
    [InlineData("| a |\n|---|\n| [a](missing.md) |", false)]
    public void A_broken_link_is_told_from_a_good_one(string markdown, bool exists) =>
        Assert.Equal(exists, Exists(Assert.Single(Links(Index, markdown))));

    private static void AssertAllExist(IEnumerable<(string File, string Target)> links)
    {
        var all = links.ToList();
        Assert.NotEmpty(all);
        var broken = all.Where(static link => !Exists(link.Target)).Select(static link => $"{link.File}: {link.Target}").ToList();
        Assert.True(broken.Count == 0, $"These targets do not exist:\n{string.Join('\n', broken)}");
    }

    /// <summary>The targets of a page's links and images, as paths from the root with their anchors.</summary>
    private static IEnumerable<string> Links(string page, string markdown) =>
        from link in Markdown.Parse(markdown, GitHub).Descendants<LinkInline>()
        let url = link.Url ?? ""
        where !url.Contains(':', StringComparison.Ordinal)
        let path = url.StartsWith('#') ? page + url : Path.Combine(Path.GetDirectoryName(page)!, url)
        select Path.GetRelativePath(RepositoryFiles.Root, RepositoryFiles.PathOf(path));

    private static bool Exists(string target)
    {
        if (target.Split('#') is not [var page, var anchor]) return Path.Exists(RepositoryFiles.PathOf(target));
        return File.Exists(RepositoryFiles.PathOf(page)) && Markdown.Parse(RepositoryFiles.Read(page), GitHub)
            .Descendants<HeadingBlock>().Any(heading => heading.GetAttributes().Id == anchor);
    }

    [GeneratedRegex(@"\b(docs|infra)/[\w/-]+\.md(#[\w-]+)?")]
    private static partial Regex PagePath();
}
