using System.CommandLine;

namespace OrleansKv.Silo.Data;

/// <summary>The option that names the cluster: the address of a front door.</summary>
internal static class ClusterUrl
{
    /// <summary>The variable that names the cluster where the option is left out.</summary>
    public const string Variable = "KV_URL";

    private const string Usual = "http://127.0.0.1:8080";

    /// <summary>Makes the option.</summary>
    public static Option<Uri?> Option() => new("--url")
    {
        Description = $"The cluster's address; when left out that of the variable {Variable}, or {Usual}.",
        HelpName = "URL",
        DefaultValueFactory = static result =>
            Read(Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } text ? text : Usual, Variable, result.AddError),
        CustomParser = static result => Read(result.Tokens[0].Value, "--url", result.AddError),
    };

    /// <summary>Reads an address as people type it.</summary>
    public static Uri? Read(string text, string name, Action<string> fail)
    {
        var whole = text.Contains("://", StringComparison.Ordinal) ? text : $"http://{text}";
        if (Uri.TryCreate(whole, UriKind.Absolute, out var url)
            && url is { Scheme: "http" or "https", Query: "", Fragment: "", UserInfo: "" }) return url;
        fail($"{name} must be an address such as {Usual}; it is '{text}'.");
        return null;
    }
}
