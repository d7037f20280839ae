using System.Security.Cryptography;
using OrleansKv.Commands.Data;

namespace OrleansKv.Commands.Certificates;

/// <summary><c>kv certs</c>: an authority and a certificate for each node, for trials and small clusters.</summary>
internal static partial class CertsCommand
{
    private const string Form = "NAME[/ADDRESS...],... such as node-1/10.0.0.1,node-2/10.0.0.2/kv.example.org";

    public static Command Create(TextWriter output)
    {
        var directory = new Argument<DirectoryInfo>("DIR")
        {
            Description = "The directory for the authority, and for a directory of each node.",
        };
        var nodes = new Option<string>("--nodes") { Description = $"Whom the certificates are for: {Form}.", Required = true };
        nodes.Validators.Add(static result =>
        {
            if (result.Tokens is [var token] && !NodesIn(token.Value).TrueForAll(IsNode))
                result.AddError($"--nodes must be {Form}; it is '{token.Value}'.");
        });
        var days = Symbols.Number("--days", "Validity in days, 1 to 3650. The authority lasts ten years.", 365, 1, 3650);
        var newAuthority = new Option<bool>("--new-authority")
        {
            Description = "Replaces the certificate authority. Nodes go on trusting both.",
        };

        var command = new Command("certs", "Makes an authority and certificates for a cluster. Run it again to renew them.")
        {
            directory, nodes, days, newAuthority,
        };
        command.SetAction(parsed =>
        {
            try
            {
                var lifetime = TimeSpan.FromDays(parsed.GetValue(days));
                Make(parsed.GetValue(directory)!, NodesIn(parsed.GetValue(nodes)!), lifetime, parsed.GetValue(newAuthority), output);
            }
            catch (Exception exception) when (exception is ArgumentException or CryptographicException)
            {
                throw new CommandException(exception.Message);
            }
        });
        return command;
    }

    private static void Make(DirectoryInfo directory, List<string[]> nodes, TimeSpan lifetime, bool isNew, TextWriter output)
    {
        var report = new List<string>();
        using var files = new CertificateDirectory(directory, TimeProvider.System);
        if (isNew || !files.HasAuthority)
        {
            files.MakeAuthority();
            report.Add($"{directory}: a new authority. Keep ca.key where no node is: whoever has it can join the cluster.");
        }

        foreach (var node in nodes)
        {
            // Who checks a process on its own machine asks for it by these.
            string[] addresses = [.. node.Concat(["localhost", "127.0.0.1", "::1"]).Distinct(StringComparer.OrdinalIgnoreCase)];
            var expires = files.Issue(node[0], addresses, lifetime);
            report.Add(
                $"{Path.Combine(directory.ToString(), node[0])}: {string.Join(", ", addresses)}. Valid until {expires:yyyy-MM-dd}.");
        }

        files.Commit();
        report.ForEach(output.WriteLine);
    }

    private static bool IsNode(string[] node) =>
        NodeForm().IsMatch(node[0]) && node[0] is not ("ca.crt" or "ca.key") && node.All(NameForm().IsMatch);

    private static List<string[]> NodesIn(string text) =>
        [.. text.Split(',', StringSplitOptions.TrimEntries).Select(static node => node.Split('/', StringSplitOptions.TrimEntries))];

    /// <summary>It is the name of a directory, too.</summary>
    [GeneratedRegex(@"^[A-Za-z0-9][A-Za-z0-9.-]{0,62}\z")]
    private static partial Regex NodeForm();

    /// <summary>DNS names, also with a star in front, and IP addresses.</summary>
    [GeneratedRegex(@"^(\*\.)?[A-Za-z0-9:][A-Za-z0-9.:-]{0,252}\z")]
    private static partial Regex NameForm();
}
