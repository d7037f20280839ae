using System.Collections;
using System.ComponentModel;
using System.Globalization;
using System.Reflection;
using System.Text.RegularExpressions;

namespace OrleansKv.Infra.Reference;

/// <summary>A property of an options class. Its summary may end in "1 to 64; default 2.", "Default 2." or "Required."</summary>
internal sealed partial record Setting(PropertyInfo Property, string Default, string Bounds, string Meaning)
{
    public static IEnumerable<Setting> AllOf(Type options) => options.GetProperties(Product.Declared)
        .Where(static property => property.SetMethod is { IsPublic: true } && !property.IsDefined(typeof(EditorBrowsableAttribute)))
        .OrderBy(static property => property.MetadataToken).Select(Read);

    /// <summary>New options with the defaults of the code.</summary>
    public static object OwnerOf(PropertyInfo property) => Activator.CreateInstance(
        Product.Types.First(type => !type.IsAbstract && type.IsAssignableTo(property.DeclaringType)))!;

    private static Setting Read(PropertyInfo property)
    {
        var summary = Product.SummaryOf(property);
        var ending = Ending().Match(summary);
        var bounds = property.PropertyType.IsEnum ? Page.Code(Enum.GetNames(property.PropertyType)) : ending.Groups["bounds"].Value;
        if (!ending.Success) return new(property, Show(property.GetValue(OwnerOf(property))), bounds, summary);
        var stated = ending.Groups["default"];
        return new(property, stated.Success ? stated.Value : "required", bounds, ending.Groups[1].Value);
    }

    private static string Show(object? value) => value switch
    {
        null or "" or ICollection { Count: 0 } => "none",
        bool flag => flag ? "true" : "false",
        _ => string.Create(CultureInfo.InvariantCulture, $"`{value}`"),
    };

    [GeneratedRegex(@"^(.*\S\.) (?:(?<bounds>[^;]+); )?(?:[Dd]efault (?<default>.+)|[Rr]equired)\.$")]
    private static partial Regex Ending();
}
