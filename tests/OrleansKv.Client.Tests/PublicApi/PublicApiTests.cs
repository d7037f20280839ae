using System.Reflection;

namespace OrleansKv.Client.PublicApi;

public sealed class PublicApiTests
{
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
}
