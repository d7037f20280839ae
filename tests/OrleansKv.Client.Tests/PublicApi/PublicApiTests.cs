using System.Reflection;
using System.Runtime.CompilerServices;
using OrleansKv.Replicas;

namespace OrleansKv.Client.PublicApi;

/// <summary>The library's public surface is what Libraries/OrleansKv.Client/PublicApi.txt says: it does not change by accident.</summary>
public sealed class PublicApiTests
{
    private const string Renew = "KV_WRITE_BASELINE";

    [Fact]
    public void The_public_surface_is_the_one_that_is_written_down()
    {
        string[] surface = [.. Surface()];
        if (Environment.GetEnvironmentVariable(Renew) == "1")
            File.WriteAllLines(Path.Combine(Here(), "PublicApi.txt"), surface);
        var written = File.ReadAllLines(Path.Combine(Here(), "PublicApi.txt"));
        var gone = written.Except(surface, StringComparer.Ordinal).Select(static line => $"- {line}");
        var added = surface.Except(written, StringComparer.Ordinal).Select(static line => $"+ {line}");
        Assert.True(
            written.SequenceEqual(surface, StringComparer.Ordinal),
            "The public surface is not what Libraries/OrleansKv.Client/PublicApi.txt says. If that is meant, run this test with " + Renew + "=1:\n" + string.Join('\n', gone.Concat(added)));
    }

    /// <summary>Types may move to another assembly of the client, and get more members and bases.</summary>
    [Fact]
    public void Programs_that_were_made_for_an_earlier_release_find_everything()
    {
        string[] surface = [.. Surface()];
        var earlier = Directory.GetFiles(Here(), "PublicApi.*.txt");
        Assert.NotEmpty(earlier);
        Assert.All(earlier.SelectMany(File.ReadAllLines), line => Assert.Contains(surface, now =>
            now == line
            || now == line.Replace("{ get; }", "{ get; set; }", StringComparison.Ordinal)
            || now.StartsWith(line + " : ", StringComparison.Ordinal)));
        Assert.All(typeof(KvClient).Assembly.GetForwardedTypes(), static type => Assert.True(type.IsVisible));
    }

    [Fact]
    public void The_client_over_HTTP_brings_nothing_of_Orleans_but_attributes()
    {
        var brought = new HashSet<string>(StringComparer.Ordinal);
        void Add(AssemblyName name)
        {
            if (!name.Name!.StartsWith("Orleans", StringComparison.Ordinal) || !brought.Add(name.Name))
                return;
            foreach (var reference in Assembly.Load(name).GetReferencedAssemblies())
                Add(reference);
        }
        Add(typeof(KvHttpClient).Assembly.GetName());
        Assert.Equal(["Orleans.Serialization.Abstractions", "OrleansKv.Abstractions", "OrleansKv.Client.Http"], brought.Order(StringComparer.Ordinal));
    }

    /// <summary>A line for each type and for each of its members, with the type before it, so that each line stands for itself. What Orleans' generator adds is not ours.</summary>
    private static IEnumerable<string> Surface() => new[] { typeof(KvClient), typeof(KvHttpClient), typeof(ObjectKey) }.SelectMany(static type => type.Assembly.GetExportedTypes())
        .Where(static type => type.Namespace!.StartsWith("OrleansKv", StringComparison.Ordinal))
        .SelectMany(static type => ApiText.Members(type)
            .Concat(type.GetFields().Where(static field => field.IsLiteral).Select(static field => $"const {field.Name} = {field.GetRawConstantValue()}"))
            .Select(member => $"{ApiText.Name(type)}: {member}")
            .Prepend(string.Join(" : ", ApiText.Bases(type).Order(StringComparer.Ordinal).Prepend($"{ApiText.Kind(type)} {ApiText.Name(type)}"))))
        .Order(StringComparer.Ordinal);

    /// <summary>The folder with the lists.</summary>
    private static string Here([CallerFilePath] string source = "") => Path.GetFullPath(Path.Combine(Path.GetDirectoryName(source)!, "../../../Libraries/OrleansKv.Client"));
}
