using System.Security.Cryptography;
using OrleansKv.Access;
using OrleansKv.Storage.States;

namespace OrleansKv.Services.Access;

/// <summary>
/// The secrets with which this node proves that it belongs to its cluster: the keys in its settings, and a random one in its store.
/// It draws a new one whenever its configured key changes, so a rotation also shuts out older copies of its store.
/// </summary>
internal sealed class NodeKeys
{
    /// <summary>Peers know an earlier secret until their catalogs have the new one.</summary>
    private const int SecretsKept = 3;

    private readonly RandomNumberGenerator _random;
    private readonly StateKeeper<Kept> _keeper;
    private Kept _kept = new();
    private NodeCredentials? _credentials;

    public NodeKeys(AccessOptions options, NodeStates states, RandomNumberGenerator random, ILocalSiloDetails silo)
    {
        (_random, Configured) = (random, options.Key);
        _keeper = states.KeeperOf<Kept>("secrets", GrainId.Create("ring", silo.Name));
        OfSettings = new[] { options.AdminKey, options.PeerKey }.OfType<string>().Distinct()
            .ToImmutableDictionary(static text => new SigningKey(text), AccessKeyText.IdOf);
    }

    /// <summary>The administrator's key in the node's settings; null for none.</summary>
    public AccessKey? Configured { get; }

    /// <summary>The keys in the node's settings, each with its id as an access key.</summary>
    public ImmutableDictionary<SigningKey, string> OfSettings { get; }

    /// <summary>The keys in the node's store, the newest first. Empty until the store is read.</summary>
    public ImmutableArray<SigningKey> OfStore { get; private set; } = [];

    public IEnumerable<SigningKey> All => OfStore.Concat(OfSettings.Keys);

    /// <summary>It writes nothing, because the start may still be refused.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async Task LoadAsync()
    {
        _kept = await _keeper.ReadAsync();
        if (_kept.Secrets.IsEmpty || _kept.KeyId != Configured?.Id)
        {
            var secret = new byte[32];
            _random.GetBytes(secret);
            _kept = new Kept { KeyId = Configured?.Id, Secrets = [Convert.ToHexString(secret), .. _kept.Secrets.Take(SecretsKept - 1)] };
        }

        OfStore = [.. _kept.Secrets.Select(static secret => new SigningKey(secret))];
    }

    /// <summary>Null while the store does not take the secret: the catalog must not name one that a crash would lose.</summary>
    /// <remarks>For the turns of the ring grain.</remarks>
    public async Task<NodeCredentials?> CredentialsAsync() =>
        _credentials ??= await _keeper.SaveAsync(_ => _kept) ? new(OfStore[0].Fingerprint, Configured) : null;

    private sealed record Kept
    {
        /// <summary>The configured key that the node had when it drew the newest secret.</summary>
        public string? KeyId { get; init; }

        /// <summary>The newest first.</summary>
        public ImmutableArray<string> Secrets { get; init; } = [];
    }
}
