using System.Reflection;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace OrleansKv.Infra.Reference;

/// <summary>The product's types and their XML comments, whichever assembly they are in.</summary>
internal static class Product
{
    public const BindingFlags Declared =
        BindingFlags.DeclaredOnly | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.Instance;

    // The runtime's list, because the output folder may hold assemblies of earlier builds.
    private static readonly Assembly[] Assemblies =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Select(static path => Path.GetFileNameWithoutExtension(path))
            .Where(static name => Regex.IsMatch(name, @"^(kv$|OrleansKv(?!.*\.Test(s|Support)$))")).Distinct().Select(Assembly.Load),
    ];

    private static readonly ILookup<string, XElement?> Summaries = Assemblies
        .SelectMany(static assembly => XDocument.Load(Path.ChangeExtension(assembly.Location, "xml"), LoadOptions.PreserveWhitespace)
            .Descendants("member"))
        .ToLookup(static member => member.Attribute("name")!.Value[2..], static member => member.Element("summary"));

    public static IReadOnlyList<Type> Types { get; } = [.. Assemblies.SelectMany(static assembly => assembly.GetTypes())];

    public static Type TypeNamed(string name) =>
        Types.SingleOrDefault(type => type.Name == name) ?? throw new InvalidOperationException($"The product has no type {name}.");

    /// <summary>The summary of a type or property, as one line of Markdown.</summary>
    public static string SummaryOf(MemberInfo member)
    {
        var name = member is Type type ? type.FullName! : $"{member.DeclaringType!.FullName}.{member.Name}";
        var summary = Summaries[name].FirstOrDefault() ?? throw new InvalidOperationException($"{name} needs a <summary>.");
        return Regex.Replace(string.Concat(summary.Nodes().Select(ToMarkdown)), @"\s+", " ").Trim();
    }

    private static string ToMarkdown(XNode node) => node switch
    {
        XElement element when element.Attribute("cref")?.Value is { } target =>
            $"`{string.Join('.', target.Split('(')[0].Split('.').TakeLast(target[0] == 'M' ? 2 : 1))}`",
        XElement element => $"`{element.Attribute("langword")?.Value ?? element.Value}`",
        _ => ((XText)node).Value,
    };
}
