using System.Runtime.CompilerServices;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace OrleansKv;

/// <summary>The folders of Grains depend downwards only. The compiler resolves each name, so extension methods count too.</summary>
public sealed class LayerTests
{
    private const string Usings = "System System.Collections.Generic System.Collections.Immutable System.IO System.Linq System.Threading "
        + "System.Threading.Tasks Microsoft.Extensions.Logging Orleans Orleans.Hosting Orleans.Runtime";

    private static readonly string[] Layers =
        ["Primitives", "Storage", "Topology", "Replicas", "Coordination", "Services", "Upgrade", "Hosting"];
    private static readonly List<(string From, string To)> Uses = FindUses();

    [Fact]
    public void Every_file_is_in_a_layer() => Assert.Equal(
        Layers.Order(), Uses.SelectMany(static use => new[] { use.From, use.To }).Select(LayerOf).Distinct().Order());

    [Fact]
    public void No_layer_uses_a_higher_one() =>
        AssertNone(Uses.Where(static use => Layers.IndexOf(LayerOf(use.From)) < Layers.IndexOf(LayerOf(use.To))));

    [Theory]
    [InlineData("Primitives")]
    [InlineData("Topology")]
    [InlineData("Coordination")]
    [InlineData("Services")]
    public void The_mechanisms_within_a_layer_form_no_cycle(string layer)
    {
        var uses = Uses.FindAll(use => LayerOf(use.From) == layer && FolderOf(use.From) != FolderOf(use.To));
        Assert.NotEmpty(uses);
        for (var removed = 1; removed > 0;)
        {
            var users = uses.Select(static use => FolderOf(use.From)).ToHashSet();
            removed = uses.RemoveAll(use => !users.Contains(FolderOf(use.To)));
        }

        AssertNone(uses);
    }

    /// <summary>A call through a grain interface is a use of the grain's class, although the compiler sees none.</summary>
    [Fact]
    public void Buckets_access_keys_and_deletions_call_no_grain_of_a_higher_layer()
    {
        var types = Trees.SelectMany(static tree => tree.GetRoot().DescendantNodes().OfType<BaseTypeSyntax>());
        var classes = types.ToLookup(static type => type.Type.ToString(), static type => type.SyntaxTree.FilePath);
        var calls = (
            from tree in Trees
            where FolderOf(tree.FilePath) is "Coordination/Buckets" or "Services/Access" or "Services/Deletions"
            from name in tree.GetRoot().DescendantNodes().OfType<IdentifierNameSyntax>()
            where name.Identifier.Text is ['I', .., 'G', 'r', 'a', 'i', 'n']
            from file in classes[name.Identifier.Text]
            select (From: tree.FilePath, To: file)).ToList();
        Assert.NotEmpty(calls);
        AssertNone(calls.Where(static call => Layers.IndexOf(LayerOf(call.From)) < Layers.IndexOf(LayerOf(call.To))));
    }

    [Fact]
    public void A_quorum_write_knows_no_data_type() =>
        AssertNone(Uses.Where(static use => FolderOf(use.From) == "Coordination/Writes" && FolderOf(use.To) == "Primitives/Crdts"));

    private static void AssertNone(IEnumerable<(string From, string To)> uses) =>
        Assert.False(uses.Any(), string.Join('\n', uses.Select(static use => $"{use.From} uses {use.To}")));

    private static string LayerOf(string file) => file.Split('/')[0];

    private static string FolderOf(string file) => file[..file.LastIndexOf('/')];

    private static List<SyntaxTree> AllTrees => field ??= ParseAll();

    private static List<SyntaxTree> Trees => field ??= AllTrees.FindAll(static tree => tree.FilePath != "GlobalUsings.cs");

    private static SyntaxTree Parse(string text, string path) => CSharpSyntaxTree.ParseText(text, new(LanguageVersion.Preview), path);

    private static List<SyntaxTree> ParseAll([CallerFilePath] string here = "")
    {
        var root = Path.Combine(Path.GetDirectoryName(here)!, "../../Grains");
        return [.. Directory.EnumerateFiles(root, "*.cs", SearchOption.AllDirectories)
            .Select(file => Parse(File.ReadAllText(file), Path.GetRelativePath(root, file).Replace('\\', '/')))];
    }

    private static List<(string From, string To)> FindUses()
    {
        var references = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(static path => Path.GetFileName(path) is not ("OrleansKv.Grains.dll" or "OrleansKv.Grains.Tests.dll"))
            .Select(static path => MetadataReference.CreateFromFile(path));
        var usings = Parse(string.Concat(Usings.Split(' ').Select(static name => $"global using {name};")), "");
        var compilation = CSharpCompilation.Create("OrleansKv.Grains", [usings, .. AllTrees], references);
        // To resolve a name is slow, so only those count that another folder declares.
        var declarers = Trees.SelectMany(static tree => tree.GetRoot().DescendantNodes()).ToLookup(
            static node => node switch
            {
                BaseTypeDeclarationSyntax type => type.Identifier.Text.Replace("Attribute", "", StringComparison.Ordinal),
                DelegateDeclarationSyntax type => type.Identifier.Text,
                ParameterSyntax { Modifiers: [{ Text: "this" }, ..], Parent.Parent: MethodDeclarationSyntax of } => of.Identifier.Text,
                _ => "",
            },
            static node => node.SyntaxTree.FilePath);
        var uses =
            from tree in Trees
            let model = compilation.GetSemanticModel(tree)
            from name in tree.GetRoot().DescendantNodes().OfType<SimpleNameSyntax>()
            where declarers[name.Identifier.Text].Any(file => FolderOf(file) != FolderOf(tree.FilePath))
            let symbol = model.GetSymbolInfo(name).Symbol
            where symbol is not (null or INamespaceSymbol) && symbol.ContainingType?.IsTupleType != true
            from declaration in symbol.OriginalDefinition.DeclaringSyntaxReferences
            select (tree.FilePath, declaration.SyntaxTree.FilePath);
        return [.. uses.Distinct()];
    }
}
