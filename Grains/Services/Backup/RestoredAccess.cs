using System.Text.Json;
using OrleansKv.Access;
using OrleansKv.Backup;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Services.Access;

namespace OrleansKv.Services.Backup;

/// <summary>
/// Adds a backup's access keys to the cluster's own. It takes one change of the catalog, because the first key locks out a caller that
/// has none.
/// </summary>
internal sealed class RestoredAccess(TimeProvider time, NodeCatalog nodeCatalog, ClusterCatalog catalog, AccessLookup access)
{
    private static readonly JsonSerializerOptions Json =
        new(JsonSerializerDefaults.Web) { RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true };

    public async Task<RestoreReceipt> AddAsync(ImmutableArray<byte> json)
    {
        if (Read(json) is not { } keys) return new() { Error = RequestRules.Invalid("The body is not a list of valid access keys.") };
        if ((await access.ListAsync()).Error is { } unread) return new() { Error = unread };
        var (now, before) = (time.GetUtcNow(), nodeCatalog.State);
        if (await catalog.ChangeAsync(state => Add(state, keys, now), now + RestoreGrain.CallTimeout) is { } error)
            return new() { Error = error.Code == KvErrorCode.PreconditionFailed ? RequestRules.Invalid(error.Detail) : error };

        var (notes, count) = (new List<string>(), 0);
        foreach (var key in keys)
        {
            if (!nodeCatalog.State.Keys.TryGetValue(key.Id, out var own))
            {
                notes.Add($"The access key '{key.Name}' ({key.Id}) is left out: it came from the settings of the backup's nodes.");
                continue;
            }

            if (own.WithdrawnAt is null) count++;
            else notes.Add($"The access key '{key.Name}' stays revoked.");
            var reason = key.IsConfigured ? "no node has it in its settings, so it works until it is removed" : "its name was taken";
            if (own.Name != key.Name) notes.Add($"The access key '{key.Name}' is called '{own.Name}' here: {reason}.");
        }

        if (before.Keys.IsEmpty && count > 0) notes.Add("From now on, every request to this cluster needs an access key.");
        return new() { Notes = [$"Restored {count} access keys.", .. notes] };
    }

    /// <summary>
    /// A key that the cluster knows stays as it is, so a revoked one does not return. Nor does the backup's configured key, unless the
    /// cluster has none at all and so needs an administrator. It then gets another name, and stays like a created key.
    /// </summary>
    private static Ruling Add(CatalogState state, AccessKey[] keys, DateTimeOffset now)
    {
        var (added, next) = (new List<AccessKey>(), state);
        var names = state.Keys.Values.Where(key => key.IsInForce(now)).Select(static key => key.Name).ToHashSet();
        // A cluster's first key must be a lasting administrator's.
        foreach (var key in keys.Where(key => !state.Keys.ContainsKey(key.Id) && (!key.IsConfigured || state.Keys.IsEmpty))
            .OrderByDescending(static key => key.ExpiresAt is null && key.Allows(AccessNeed.AdministerCluster, null)))
        {
            var stem = key.Name[..Math.Clamp(AccessLookup.MaxNameLength - key.Id.Length - 1, 0, key.Name.Length)];
            added.Add(state.Storable(!key.IsConfigured && names.Add(key.Name) ? key : key with { Name = $"{stem}-{key.Id}" }));
            if (next.AddKey(added[^1], now).Refusal is { } refusal) return refusal;
            next = next.Apply(new CatalogChange { Keys = [added[^1]] });
        }

        return new(added.Count == 0 ? null : new() { Keys = [.. added] });
    }

    private static AccessKey[]? Read(ImmutableArray<byte> json)
    {
        try
        {
            var keys = JsonSerializer.Deserialize<AccessKey[]>(json.AsSpan(), Json);
            return keys?.All(static key => key is { WithdrawnAt: null, Hash.Length: > 0, Grants.IsDefault: false }
                && key.Grants.All(static grant => grant is not null) && AccessLookup.Check(key) is null) == true ? keys : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
