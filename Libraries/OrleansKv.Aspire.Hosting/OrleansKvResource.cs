namespace Aspire.Hosting.ApplicationModel;

/// <summary>An OrleansKv cluster that runs in one local process.</summary>
public sealed class OrleansKvResource : ExecutableResource, IResourceWithConnectionString
{
    internal OrleansKvResource(string name, string command, string workingDirectory)
        : base(name, command, workingDirectory) => PrimaryEndpoint = new EndpointReference(this, "http");

    /// <summary>The HTTP API and the live page.</summary>
    public EndpointReference PrimaryEndpoint { get; }

    /// <summary>The connection string: the cluster's URL.</summary>
    public ReferenceExpression ConnectionStringExpression =>
        Deployed?.ConnectionStringExpression ?? ReferenceExpression.Create($"{PrimaryEndpoint.Property(EndpointProperty.Url)}");

    /// <summary>The connection string that replaces the local cluster when the application is published.</summary>
    internal IResourceWithConnectionString? Deployed { get; set; }

    internal string? DataDirectory { get; set; }
}
