using System.Text;
using OrleansKv.Access;
using OrleansKv.Admission.Gate;
using OrleansKv.Admission.Queue;
using OrleansKv.Redis.Listener.Keyspace;
using OrleansKv.Redis.Listener.Server;

namespace OrleansKv.Redis.Listener.Connections;

/// <summary>The node's own copy of the access keys. It is not cached again, because the store checks no rights of Redis commands.</summary>
internal interface INodeAccess : IAccessAnswers
{
    AccessState State { get; }
}

/// <summary>Tells the <see cref="AccessGate"/> what each command needs, and turns its denials into Redis errors.</summary>
internal sealed class Permissions(INodeAccess access, ClientLimits limits, Databases databases, AdmissionControl? admission = null)
{
    private static readonly Reply NoAuth = Reply.Error("NOAUTH Authentication required.");
    private static readonly Reply WrongPass = Reply.Error("WRONGPASS invalid username-password pair or user is disabled.");

    private readonly AccessGate _gate = new(access, limits, admission);
    private readonly byte[] _allRights = [.. databases.Buckets.Select(static _ => byte.MaxValue)];

    /// <summary>Also true where no key is needed.</summary>
    public bool IsAuthenticated(Session session) => access.State != AccessState.On || access.KeyOf(session.KeyText) is not null;

    public bool MayListen(Session session) =>
        access.State != AccessState.On || On(0, AccessRights.Read).Check(AccessState.On, access.KeyOf(session.KeyText)) is null;

    public bool MayList(Session session, int database) => session.Key is not { } key || On(database, AccessRights.List).IsGrantedTo(key);

    /// <summary>For <see cref="ScriptCall.Rights"/>, after the check of its EVAL or EXEC.</summary>
    public byte[] RightsOfScripts(Session session) => access.State == AccessState.Off
        ? _allRights
        : [.. databases.Buckets.Select(bucket => (byte)NeedsMetBy(session.Key?.RightsOn(bucket) ?? AccessRights.None))];

    /// <summary>Returns why the command may not run, or null.</summary>
    public async ValueTask<Reply?> CheckAsync(Session session, ParsedCommand parsed)
    {
        var (spec, command) = (parsed.Spec, parsed.Words);
        if (spec.Name is "auth" or "hello" or "quit" or "reset") return null;
        // Pipelined commands go on after a refusal. So a passing condition must not refuse what decides where and how they run.
        var setsState = spec.Name is "select" or "multi" or "exec" or "discard" or "unwatch" or "client|reply";
        var rights = RightsOf(spec, parsed.Needs);
        var isScript = spec.IsScript || (spec.Kind == CommandKind.Server && CommandGroups.IsAboutScripts(spec));
        var isCounted = rights != AccessRights.None || isScript || (spec.Name == "info" && ServerInfo.AsksForKeyspace(command));
        var request = new ClientRequest(session.KeyText, session.Remote?.Address, NeededBy(spec, rights, parsed.Database));
        var (denial, _, budget) = await _gate.AdmitAsync(request, isCounted, CancellationToken.None);
        if (denial?.Kind == DenialKind.NoKey) (session.KeyText, session.Key, session.Parser.IsTrusted) = (null, null, false);
        if (denial is { Kind: not DenialKind.NoRight })
            return denial.Kind == DenialKind.NotReady && setsState ? null : ReplyOf(denial, NoAuth);
        session.Budget = budget;
        if (budget is not null) session.Spend(command.Sum(static argument => argument.Length));
        if (budget is not null && (spec.Kind == CommandKind.EachKey || spec.Name == "watch" || !parsed.StaysOnOneKey))
            limits.SpendRequests(budget, parsed.Names.Length - 1);
        if (spec.TargetDatabase(command, databases.Buckets.Length) is { } target
            && !((CommandNeeds)RightsOfScripts(session)[target]).HasFlag(CommandNeeds.Write))
            denial = Denial.NoRight;
        // Each command of a script is checked when it runs. A key that could run none must not use up time or evict scripts.
        if (isScript && !RightsOfScripts(session).AsSpan().ContainsAnyExcept((byte)0)) denial = Denial.NoRight;
        return denial is null ? null : Reply.Error($"NOPERM this user has no permissions to run the '{spec.Name}' command");
    }

    /// <summary>Returns why the key is not taken, or null. The user's name does not matter, since the key says who it is.</summary>
    public async ValueTask<Reply?> AuthenticateAsync(Session session, byte[]? user, byte[] password)
    {
        var text = password.Length <= AccessKeyText.MaxLength ? Encoding.Latin1.GetString(password) : null;
        var request = new ClientRequest(text, session.Remote?.Address, new(AccessNeed.Key));
        var (denial, key, _) = await _gate.AdmitAsync(request, isCounted: true, CancellationToken.None);
        if (denial is not null) return ReplyOf(denial, WrongPass);
        if (key is null)
        {
            return user is not null ? (user.AsSpan().SequenceEqual("default"u8) ? null : WrongPass) : Reply.Error(
                "ERR AUTH <password> called without any password configured for the default user. "
                + "Are you sure your configuration is correct?");
        }

        (session.KeyText, session.Key, session.Parser.IsTrusted) = (text, key, true);
        return null;
    }

    public void LogOut(Session session)
    {
        (session.KeyText, session.Key, session.Budget) = (null, null, null);
        session.Parser.IsTrusted = IsAuthenticated(session);
    }

    private static CommandNeeds NeedsMetBy(AccessRights rights) => (rights.HasFlag(AccessRights.Read) ? CommandNeeds.Read : 0)
        | (rights.HasFlag(AccessRights.Write) ? CommandNeeds.Write : 0) | (rights.HasFlag(AccessRights.Delete) ? CommandNeeds.Delete : 0);

    private static AccessRights RightsOf(CommandSpec spec, CommandNeeds needs)
    {
        if (spec.Kind != CommandKind.Server)
        {
            return (needs.HasFlag(CommandNeeds.Read) ? AccessRights.Read : 0) | (needs.HasFlag(CommandNeeds.Write) ? AccessRights.Write : 0)
                | (needs.HasFlag(CommandNeeds.Delete) ? AccessRights.Delete : 0);
        }

        return spec.Name switch
        {
            "watch" or "subscribe" or "psubscribe" or "ssubscribe" => AccessRights.Read,
            "publish" or "spublish" => AccessRights.Write,
            "flushdb" or "flushall" => AccessRights.Administer | AccessRights.Delete,
            "script|flush" or "script|kill" => AccessRights.Administer,
            _ when CommandGroups.IsKeyspace(spec) || CommandGroups.IsChannelQuery(spec) => AccessRights.List,
            _ => AccessRights.None,
        };
    }

    private Permission NeededBy(CommandSpec spec, AccessRights rights, int database) => spec.Name switch
    {
        "client|list" or "client|kill" or "client|no-evict" or "slowlog|get" or "slowlog|len" or "slowlog|reset" =>
            new(AccessNeed.AdministerCluster),
        "flushall" or "script|flush" or "script|kill" => new(AccessNeed.Key, databases.Buckets.ToArray(), rights),
        // All databases share the channels, so SELECT must not choose whose rights count.
        _ when database != 0 && spec.Flags.Contains("pubsub") => On(0, rights),
        _ => On(database, rights),
    };

    private Permission On(int database, AccessRights rights) => new(AccessNeed.Key, databases.BucketOf(database), rights);

    private static Reply ReplyOf(Denial denial, Reply noKey) => denial.Kind switch
    {
        DenialKind.NotReady => Reply.Error(StoreErrors.Unavailable(denial.Detail)),
        DenialKind.Protected => Reply.Error($"DENIED {denial.Detail}"),
        DenialKind.RateLimited => Reply.Error(
            StoreErrors.Unavailable($"You are over the rate limit; wait {Math.Ceiling(denial.RetryAfter.TotalMilliseconds)} ms.")),
        _ => noKey,
    };
}
