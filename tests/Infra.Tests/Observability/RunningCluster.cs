using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OrleansKv.Client.Api;
using OrleansKv.Client.Api.Clustering;
using OrleansKv.Commands.Up;
using OrleansKv.Infra.Reference;
using OrleansKv.Node.Stores;

namespace OrleansKv.Infra.Observability;

/// <summary>A cluster of one node that is asked what it really has: its instruments and its endpoints.</summary>
public sealed class RunningCluster : IAsyncLifetime
{
    private ServiceProvider? _watch;
    private UpApplication? _up;

    /// <summary>The metrics that <c>/metrics</c> can show by default.</summary>
    public IReadOnlyList<Metric> Metrics { get; private set; } = [];

    /// <summary>A client of the node.</summary>
    public HttpClient Http { get; } = new();

    public async Task InitializeAsync()
    {
        _up = await UpApplication.StartAsync(new UpSettings(1, 0, StoreSettings.Memory), CancellationToken.None);
        Http.BaseAddress = new Uri(_up.Url);
        // Also the instruments of what this node does not do.
        foreach (var type in Product.Types.Where(MayHaveInstruments)) RuntimeHelpers.RunClassConstructor(type.TypeHandle);
        // And of a process with a clustering database, which is not asked here.
        _watch = new ServiceCollection().AddLogging().AddSingleton(TimeProvider.System).AddClusteringWatch("Host=127.0.0.1;Database=kv").BuildServiceProvider();
        Assert.Single(_watch.GetServices<IHostedService>());

        Metrics = Metric.AllOf(new ApiOptions().Meters);
    }

    public async Task DisposeAsync()
    {
        Http.Dispose();
        await _watch!.DisposeAsync();
        await _up!.DisposeAsync();
    }

    /// <summary>Static classes, and types that hold an instrument directly or in a wrapper.</summary>
    private static bool MayHaveInstruments(Type type) => !type.ContainsGenericParameters
        && (type is { IsAbstract: true, IsSealed: true }
            || type.GetFields(Product.Declared).Any(static field => IsInstrument(field.FieldType)));

    private static bool IsInstrument(Type type) => type.IsAssignableTo(typeof(Instrument))
        || type.GetConstructors().Any(static made => made.GetParameters().Any(static each => each.ParameterType == typeof(Meter)));
}

[CollectionDefinition(nameof(RunningCluster))]
public sealed class RunningClusterUsers : ICollectionFixture<RunningCluster>;
