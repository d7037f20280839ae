namespace OrleansKv.Kubernetes;

/// <summary>The names that a cluster's name server would answer, by Kubernetes' specification of DNS-based service discovery.</summary>
internal static class Names
{
    public static async Task<(string Name, string Address)[]> ReadAsync(KubeApi api)
    {
        var slices = await api.ListAsync("/apis/discovery.k8s.io/v1/endpointslices");
        var names = new List<(string, string)>();
        foreach (var service in await api.ListAsync("/api/v1/services"))
        {
            var space = service.Text("metadata.namespace");
            var name = $"{service.Name()}.{space}.svc.cluster.local";
            if (service.Text("spec.clusterIP") is { } address and not "None")
            {
                names.Add((name, address));
                continue;
            }

            var endpoints = slices
                .Where(slice => slice.Text("metadata.namespace") == space)
                .Where(slice => slice.Map("metadata.labels").GetValueOrDefault("kubernetes.io/service-name") == service.Name())
                .SelectMany(static slice => slice.List("endpoints"));
            foreach (var endpoint in endpoints.Where(static endpoint => endpoint.Is("conditions.ready")))
            {
                names.Add((name, endpoint.Texts("addresses")[0]));
                if (endpoint.Text("hostname") is { } host) names.Add(($"{host}.{name}", endpoint.Texts("addresses")[0]));
            }
        }

        return [.. names];
    }

    /// <summary>The names as a hosts file, with the short forms that the search path of a pod in this namespace allows.</summary>
    public static string HostsFile(IEnumerable<(string Name, string Address)> names, string space)
    {
        string[] searched = ["", ".cluster.local", ".svc.cluster.local", $".{space}.svc.cluster.local"];
        return string.Concat(
            from entry in names
            from suffix in searched
            where entry.Name.EndsWith(suffix, StringComparison.Ordinal)
            select $"{entry.Address} {entry.Name[..^suffix.Length]}\n");
    }
}
