using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace OrleansKv.Infra;

/// <summary>Public types keep the names that the manual shows. The name of any other type says where its file is.</summary>
public sealed partial class NamespaceTests
{
    public static TheoryData<string> Projects =>
        ["Admission", "Client.Api", "Commands", "Grains", "Node", "Redis.Commands", "Redis.Listener", "Silo", "Tool"];

    [Theory]
    [MemberData(nameof(Projects))]
    public void A_file_without_public_types_has_the_namespace_of_its_folder(string project)
    {
        var folder = Path.Combine(RepositoryFiles.Root, project);
        var root = XDocument.Load(Assert.Single(Directory.GetFiles(folder, "*.csproj"))).Descendants("RootNamespace").Single().Value;
        var files = (
            from path in Directory.GetFiles(folder, "*.cs", SearchOption.AllDirectories)
            let text = File.ReadAllText(path)
            let declared = Declaration().Match(text)
            where declared.Success && !text.Contains("\npublic ", StringComparison.Ordinal)
            select (Path: Path.GetRelativePath(folder, path), Namespace: declared.Groups[1].Value)).ToList();

        Assert.NotEmpty(files);
        Assert.All(files, file =>
            Assert.Equal(string.Join('.', [root, .. file.Path.Split(Path.DirectorySeparatorChar)[..^1]]), file.Namespace));
    }

    [GeneratedRegex(@"^namespace ([\w.]+);", RegexOptions.Multiline)]
    private static partial Regex Declaration();
}
