using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Access;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Api.Access.Keys;

/// <summary>Makes, shows and withdraws access keys.</summary>
internal sealed class KeyEndpoints(ClusterGrains grains, AccessAnswers answers, JsonBody json, ProblemWriter problems, TimeProvider time)
{
    /// <summary>GET: all keys, without what they are known by.</summary>
    public async Task ListAsync(HttpContext context)
    {
        var reply = await grains.Access.ListAsync().AsTask().WaitAsync(context.RequestAborted);
        if (reply.Error is { } error)
        {
            await problems.WriteAsync(context, error);
            return;
        }
        var keys = reply.Keys.Select(AccessKeyDocument.Of).OrderBy(static key => key.Name, StringComparer.Ordinal);
        await JsonText.WriteAsync(context, new AccessKeysDocument([.. keys]), ApiJson.Default.AccessKeysDocument);
    }

    /// <summary>POST: makes a key. Its text is made here, and the nodes get a hash of it.</summary>
    public async Task AddAsync(HttpContext context)
    {
        var wanted = NewKeyReader.Read(await json.ReadAsync(context));
        var (text, now) = (AccessKeyText.Create(), time.GetUtcNow());
        var key = new AccessKey(AccessKeyText.IdOf(text), wanted.Name, AccessKeyText.HashOf(text), now, now + wanted.Life, wanted.Grants);
        if (key.IsLastingAdministrator()) key = key with { Fingerprint = new SigningKey(text).Fingerprint };
        var reply = await grains.Access.AddAsync(key).AsTask().WaitAsync(context.RequestAborted);
        answers.Forget();
        if (await RefuseAsync(context, reply))
            return;
        context.Response.StatusCode = StatusCodes.Status201Created;
        context.Response.Headers.Location = Links.Below(context.Request, key.Id);
        await JsonText.WriteAsync(context, AccessKeyDocument.Of(key) with { Key = text }, ApiJson.Default.AccessKeyDocument);
    }

    /// <summary>DELETE: withdraws a key.</summary>
    public async Task WithdrawAsync(HttpContext context)
    {
        var id = (string)context.Request.RouteValues["id"]!;
        var reply = await grains.Access.WithdrawAsync(id).AsTask().WaitAsync(context.RequestAborted);
        answers.Forget();
        if (!await RefuseAsync(context, reply))
            context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    /// <summary>PUT: replaces a key's limits.</summary>
    public async Task SetLimitsAsync(HttpContext context)
    {
        var (id, limits) = ((string)context.Request.RouteValues["id"]!, NewKeyReader.ReadLimits(await json.ReadAsync(context)));
        var reply = await grains.KeyLimits.SetLimitsAsync(id, limits).AsTask().WaitAsync(context.RequestAborted);
        answers.Forget();
        if (!await RefuseAsync(context, reply))
            await JsonText.WriteAsync(context, AccessKeyDocument.Of(reply.Keys[0]), ApiJson.Default.AccessKeyDocument);
    }

    private async Task<bool> RefuseAsync(HttpContext context, AccessReply reply)
    {
        if (reply.Error is { } error)
            await problems.WriteAsync(context, error);
        else if (reply.IsUnknown)
            await problems.WriteAsync(context, ProblemKind.AccessKeyNotFound, "There is no such access key, or not any more.");
        else if (reply.Refusal is { } refusal)
            await problems.WriteAsync(context, ProblemKind.AccessKeyRefused, refusal);
        return reply is not { Error: null, IsUnknown: false, Refusal: null };
    }
}

/// <summary>What a new access key is to be like.</summary>
/// <remarks><paramref name="Life"/>: how long it is to be taken; null: for ever.</remarks>
internal sealed record NewKey(string Name, TimeSpan? Life, ImmutableArray<AccessGrant> Grants);

/// <summary>
/// Reads a new access key from JSON, strictly: a misspelt field that were passed over would make another key than its owner believes.
/// </summary>
internal static class NewKeyReader
{
    /// <summary>Who wants more wants a key that does not expire.</summary>
    private static readonly TimeSpan MaxLife = TimeSpan.FromDays(36_500);

    public static NewKey Read(ReadOnlyMemory<byte> json) =>
        JsonInput.ReadObject(json).EnumerateObject().Aggregate(new NewKey("", null, []), With);

    public static KeyLimits ReadLimits(ReadOnlyMemory<byte> json) =>
        JsonInput.ReadObject(json).EnumerateObject().Aggregate(new KeyLimits(), With);

    private static KeyLimits With(KeyLimits limits, JsonProperty field) => (field.Name, field.Value.ValueKind) switch
    {
        ("requestsPerSecond" or "bytesPerSecond", JsonValueKind.Null) => limits,
        ("requestsPerSecond", JsonValueKind.Number) when field.Value.TryGetInt32(out var rate) => limits with { RequestsPerSecond = rate },
        ("bytesPerSecond", JsonValueKind.Number) when field.Value.TryGetInt64(out var rate) => limits with { BytesPerSecond = rate },
        ("requestsPerSecond" or "bytesPerSecond", _) => throw new BadInputException($"{field.Name} must be a whole number, or null."),
        _ => throw new BadInputException($"The field '{field.Name}' is not known; known are: requestsPerSecond, bytesPerSecond."),
    };

    private static NewKey With(NewKey key, JsonProperty field) => (field.Name, field.Value.ValueKind) switch
    {
        ("name", _) => key with { Name = JsonInput.TextOf(field.Value) ?? throw new BadInputException("name must be a text.") },
        ("expires", JsonValueKind.Null) => key with { Life = null },
        ("expires", _) when TtlText.TryParse(JsonInput.TextOf(field.Value), out var life) && life <= MaxLife => key with { Life = life },
        ("expires", _) => throw new BadInputException($"expires must be null, or {TtlText.Rule}; and no more than {TtlText.Of(MaxLife)}."),
        ("grants", JsonValueKind.Array) => key with { Grants = [.. field.Value.EnumerateArray().Select(ReadGrant)] },
        ("grants", _) => throw new BadInputException("grants must be a list."),
        _ => throw new BadInputException($"The field '{field.Name}' is not known; known are: name, expires, grants."),
    };

    private static AccessGrant ReadGrant(JsonElement element) => element.ValueKind == JsonValueKind.Object
        ? element.EnumerateObject().Aggregate(new AccessGrant(null, AccessRights.None), With)
        : throw BadGrant();

    private static AccessGrant With(AccessGrant grant, JsonProperty field) => (field.Name, field.Value.ValueKind) switch
    {
        ("buckets", JsonValueKind.Null or JsonValueKind.String) => grant with { Buckets = field.Value.GetString() },
        ("rights", JsonValueKind.Array) => grant with { Rights = field.Value.EnumerateArray().Aggregate(AccessRights.None, With) },
        _ => throw BadGrant(),
    };

    private static AccessRights With(AccessRights rights, JsonElement name) => RightNames.Find(JsonInput.TextOf(name)) is { } right
        ? rights | right
        : throw new BadInputException($"rights must be a list of {string.Join(", ", RightNames.Names)}.");

    private static BadInputException BadGrant() => new("Each grant must be an object with buckets and rights.");
}

/// <summary>The access keys of the cluster.</summary>
/// <param name="Keys">Those that were not withdrawn, by their names.</param>
internal sealed record AccessKeysDocument(ImmutableArray<AccessKeyDocument> Keys);

/// <summary>An access key, as the API shows it.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Name">Its name.</param>
/// <param name="MadeAt">When it was made; null of one from the configuration.</param>
/// <param name="ExpiresAt">From when on it is not taken any more; null: never.</param>
/// <param name="Grants">What it may do.</param>
/// <param name="Key">The key itself, which is shown once: when it is made.</param>
internal sealed record AccessKeyDocument(
    string Id, string Name, DateTimeOffset? MadeAt, DateTimeOffset? ExpiresAt, ImmutableArray<AccessGrantDocument> Grants,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Key = null)
{
    /// <summary>Left out if it has none of its own.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public KeyLimits? Limits { get; init; }

    public static AccessKeyDocument Of(AccessKey key) => new(
        key.Id,
        key.Name,
        key.MadeAt == DateTimeOffset.UnixEpoch ? null : key.MadeAt,
        key.ExpiresAt,
        [.. key.Grants.Select(AccessGrantDocument.Of)])
    {
        Limits = key.Limits,
    };
}

/// <summary>Some rights of a key.</summary>
/// <param name="Buckets">A bucket's name, or what names begin with and a <c>*</c>; null: the cluster.</param>
/// <param name="Rights">The rights.</param>
internal sealed record AccessGrantDocument(string? Buckets, ImmutableArray<string> Rights)
{
    public static AccessGrantDocument Of(AccessGrant grant) => new(grant.Buckets, RightNames.Of(grant.Rights));
}

/// <summary>How the API spells rights.</summary>
internal static class RightNames
{
    private static readonly AccessRights[] All = [.. Enum.GetValues<AccessRights>().Except([AccessRights.None])];

    public static IEnumerable<string> Names => All.Select(EnumText.Of);

    public static ImmutableArray<string> Of(AccessRights rights) => [.. All.Where(right => rights.HasFlag(right)).Select(EnumText.Of)];

    /// <summary>The right of a name, in any case; null for any other text.</summary>
    public static AccessRights? Find(string? name) =>
        EnumText.Find<AccessRights>(name?.ToLowerInvariant()) is { } right and not AccessRights.None ? right : null;
}
