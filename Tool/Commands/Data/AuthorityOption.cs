using System.CommandLine;
using OrleansKv.Security;

namespace OrleansKv.Silo.Data;

/// <summary>The option that names the authority whose certificates are taken of a front door with https.</summary>
internal static class AuthorityOption
{
    /// <summary>The variable that names it where the option is left out.</summary>
    public const string Variable = "KV_CA";

    /// <summary>Makes the option.</summary>
    public static Option<string?> Create() => new("--ca")
    {
        Description = "The file with the certificate of the authority to trust with https; "
            + $"when left out that of the variable {Variable}, or those that this machine trusts.",
        HelpName = "FILE",
        Recursive = true,
        DefaultValueFactory = static result =>
            Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } file ? Check(file, Variable, result.AddError) : null,
        CustomParser = static result => Check(result.Tokens[0].Value, "--ca", result.AddError),
    };

    private static string? Check(string file, string name, Action<string> fail)
    {
        try
        {
            AuthorityFile.Read(file, name);
            return file;
        }
        catch (ArgumentException exception)
        {
            fail(exception.Message);
            return null;
        }
    }
}
