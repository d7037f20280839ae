namespace OrleansKv.Client.Hosting;

/// <summary>A service by which a package takes part in the application's health check.</summary>
/// <param name="Name">What it checks, as the subject of a sentence.</param>
/// <param name="Client">The client that the feature uses.</param>
/// <param name="RunAsync">Throws if the feature does not work.</param>
internal sealed record FeatureCheck(string Name, IKvClient Client, Func<CancellationToken, Task> RunAsync);
