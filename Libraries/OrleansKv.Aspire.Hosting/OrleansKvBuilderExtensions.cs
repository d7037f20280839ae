using System.Runtime.InteropServices;
using Aspire.Hosting.ApplicationModel;

namespace Aspire.Hosting;

/// <summary>Adds OrleansKv to an AppHost.</summary>
public static class OrleansKvBuilderExtensions
{
    private const int MaxNodes = 50;

    /// <summary>
    /// Runs a local cluster that keeps its data in memory. A published application gets a connection string parameter instead.
    /// </summary>
    /// <param name="builder">The AppHost's builder.</param>
    /// <param name="name">The name of the resource and of its connection string.</param>
    /// <param name="port">The HTTP port; null takes a free one.</param>
    /// <param name="nodes">How many nodes, 1 to 50.</param>
    public static IResourceBuilder<OrleansKvResource> AddOrleansKv(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int? port = null, int nodes = 3)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(nodes, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(nodes, MaxNodes);
        // It runs in its own folder, so that it does not read the AppHost's appsettings.json.
        var folder = Path.Combine(AppContext.BaseDirectory, "orleanskv-tool");
        var resource = new OrleansKvResource(name, FindDotnet(), folder);
        if (builder.ExecutionContext.IsPublishMode)
        {
            resource.Deployed = builder.AddConnectionString(name).Resource;
            return builder.CreateResourceBuilder(resource);
        }

        var tool = Path.Combine(folder, "kv.dll");
        if (!File.Exists(tool))
            throw new FileNotFoundException($"{tool} is missing. Reference OrleansKv.Aspire.Hosting with its build assets.", tool);
        return builder.AddResource(resource)
            .WithHttpEndpoint(port)
            .WithArgs(tool, "up", "--nodes", $"{nodes}", "--port", resource.PrimaryEndpoint.Property(EndpointProperty.TargetPort))
            .WithArgs(context =>
            {
                context.Args.Add(resource.DataDirectory is null ? "--store" : "--data");
                context.Args.Add(resource.DataDirectory ?? "memory");
            })
            .WithHttpHealthCheck("/health/writable")
            .WithIconName("Database");
    }

    /// <summary>Keeps the data on disk, from one run to the next.</summary>
    /// <param name="builder">The cluster.</param>
    /// <param name="path">A directory for this cluster alone, absolute or relative to the AppHost's project.</param>
    public static IResourceBuilder<OrleansKvResource> WithDataDirectory(this IResourceBuilder<OrleansKvResource> builder, string path)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(path);
        builder.Resource.DataDirectory = Path.GetFullPath(path, builder.ApplicationBuilder.AppHostDirectory);
        return builder;
    }

    /// <summary>Gives a resource the cluster's connection string, and in a local run also its address for service discovery.</summary>
    /// <param name="builder">The resource that uses the cluster.</param>
    /// <param name="source">The cluster.</param>
    public static IResourceBuilder<T> WithReference<T>(this IResourceBuilder<T> builder, IResourceBuilder<OrleansKvResource> source)
        where T : IResourceWithEnvironment
    {
        builder.WithReference(source, connectionName: null);
        return source.Resource.Deployed is null ? builder.WithReference(source.Resource.PrimaryEndpoint) : builder;
    }

    /// <summary>The .NET that runs the AppHost, which need not be on the PATH.</summary>
    private static string FindDotnet()
    {
        var file = OperatingSystem.IsWindows() ? "dotnet.exe" : "dotnet";
        var path = Path.GetFullPath($"../../../{file}", RuntimeEnvironment.GetRuntimeDirectory());
        return File.Exists(path) ? path : file;
    }
}
