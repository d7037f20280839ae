using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace OrleansKv.Infra;

internal static class Notices
{
    /// <summary>Each library of others in a published program has its copyright notice there, and the text of its license.</summary>
    public static void AssertComplete(string folder)
    {
        var notices = File.ReadAllText($"{folder}/THIRD-PARTY-NOTICES.txt");
        var packages = Directory.GetFiles(folder, "*.deps.json")
            .SelectMany(static file => JsonNode.Parse(File.ReadAllText(file))!["targets"]!.AsObject().Last().Value!.AsObject())
            .Select(static package => (Name: package.Key.Replace('/', ' '), Files: package.Value!.ToJsonString())).ToList();
        var libraries = new DirectoryInfo(folder).GetFiles("*", SearchOption.AllDirectories).Where(static file => IsForeign(file.Name));
        Assert.NotEmpty(libraries);
        Assert.All(libraries, library =>
        {
            var package = packages.Find(each => each.Files.Contains($"/{library.Name}\"", StringComparison.Ordinal)).Name;
            Assert.True(package is not null, $"{library.Name} comes from no package, so nothing credits it.");
            Assert.Matches($@"\n{Regex.Escape(package)} \(.+\): \S", notices);
            Assert.True(
                library.Directory!.Name != "native" || notices.Contains($"library of {package} contains:", StringComparison.Ordinal),
                $"Check what is linked into {package}, and list it in infra/release/parts.");
        });
        Assert.All(Regex.Matches(notices, @"(?m)^ *(?<id>\S+)[^(\n]*\((?:.* OR )?(?<license>\S+)\): "), credit => Assert.True(
            File.Exists($"{folder}/licenses/{credit.Groups["license"]}.txt")
                || File.Exists($"{folder}/licenses/{credit.Groups["id"]}/{credit.Groups["license"]}"),
            $"{credit}the text of the license is missing."));
        Assert.True(File.Exists($"{folder}/LICENSE"));
    }

    public static bool IsForeign(string fileName) => Regex.IsMatch(fileName, @"^(?!OrleansKv\.|kv\.).*\.(dll|so|dylib)$");
}
