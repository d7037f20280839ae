using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;

namespace OrleansKv.Services.Access.Silos;

/// <summary>Stands for the guard of connections between silos, of which there are none here.</summary>
internal static class PeerGuard
{
    /// <summary>The nodes' secrets are stored and sent as fingerprints, so they must be the same in each run of a seed.</summary>
    public static void AddTo(ISiloBuilder silo) => silo.Services.AddSingleton(new SiloTransport(HasCertificates: false))
        .AddSingleton<RandomNumberGenerator>(static services => new SeededSecrets(services.GetRequiredService<Random>()));

    private sealed class SeededSecrets(Random random) : RandomNumberGenerator
    {
        public override void GetBytes(byte[] data) => random.NextBytes(data);
    }
}
