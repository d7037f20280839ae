using System.Text;
using OrleansKv.Redis.Listener.Connections;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Listener.Server;

/// <summary>The subcommands of CLIENT. They see the connections of this node only.</summary>
internal sealed class ClientCommands(Sessions sessions, TimeProvider time)
{
    private const int MaxLabelBytes = 1_024;

    public Reply Run(Session session, string subcommand, byte[][] command)
    {
        switch (subcommand)
        {
            case "id": return Reply.Integer(session.Id);
            case "getname": return session.Name.Length == 0 ? Reply.Null : Reply.Bulk(session.Name);
            case "info": return Reply.Verbatim(LineOf(session));
            case "list": return Reply.Verbatim(string.Concat(Listed(command).OrderBy(static each => each.Id).Select(LineOf)));
            case "kill": return Kill(session, command);
            case "setname":
                session.Name = LabelOf(command[2], "Client names");
                break;
            case "setinfo":
                if (Is(command[2], "lib-name")) session.LibraryName = LabelOf(command[3], "lib-name");
                else if (Is(command[2], "lib-ver")) session.LibraryVersion = LabelOf(command[3], "lib-ver");
                else throw new CommandException($"ERR Unrecognized option '{Echo(command[2])}'");
                break;
            case "no-evict":
                session.IsSpared = (OneOf(command[2], "on", "off") ?? throw SyntaxError()) == "on";
                break;
            case "reply":
                session.Muted = OneOf(command[2], "on", "off", "skip") switch
                {
                    "on" => 0,
                    "off" => long.MaxValue,
                    "skip" => Math.Max(session.Muted, 2),
                    _ => throw SyntaxError(),
                };
                break;
            default: throw new NotSupportedException($"The listener does not run 'client|{subcommand}'.");
        }

        return Reply.Ok;
    }

    /// <summary>Checks a text that CLIENT LIST will show between spaces.</summary>
    public static string LabelOf(byte[] text, string what)
    {
        if (text.AsSpan().ContainsAnyExceptInRange((byte)'!', (byte)'~'))
            throw new CommandException($"ERR {what} cannot contain spaces, newlines or special characters.");
        if (text.Length > MaxLabelBytes) throw new CommandException($"ERR {what} cannot be longer than {MaxLabelBytes} characters.");
        return Encoding.ASCII.GetString(text);
    }

    private IEnumerable<Session> Open() => sessions.All().Where(static session => !session.IsClosing);

    private IEnumerable<Session> Listed(byte[][] command)
    {
        if (command.Length == 2) return Open();
        if (command.Length == 4 && Is(command[2], "type")) return Open().Where(OfType(command[3]));
        if (command.Length == 3 || !Is(command[2], "id")) throw SyntaxError();
        var ids = command.Skip(3).Select(static id => Integer(id, "ERR Invalid client ID")).ToHashSet();
        return Open().Where(session => ids.Contains(session.Id));
    }

    private Reply Kill(Session own, byte[][] command)
    {
        var isOldForm = command.Length == 3;
        var filters = isOldForm ? ["addr"u8.ToArray(), command[2]] : command[2..];
        var (chosen, skipsOwn) = (Open().ToList(), !isOldForm);
        foreach (var filter in filters.Chunk(2))
        {
            if (filter is not [var name, var value]) throw SyntaxError();
            if (Is(name, "skipme")) skipsOwn = (OneOf(value, "yes", "no") ?? throw SyntaxError()) == "yes";
            else chosen = [.. chosen.Where(FilterOf(name, value))];
        }

        if (skipsOwn) chosen.Remove(own);
        foreach (var session in chosen)
        {
            if (session == own) session.Close();
            else session.Abort();
        }

        return !isOldForm ? Reply.Integer(chosen.Count) : chosen.Count > 0 ? Reply.Ok : Reply.Error("ERR No such client");
    }

    private static Func<Session, bool> FilterOf(byte[] name, byte[] value) => OneOf(name, "id", "type", "addr", "laddr", "user") switch
    {
        "id" when AtLeast(1, value, "ERR client-id should be greater than 0") is var id => session => session.Id == id,
        "type" => OfType(value),
        "addr" => session => Is(value, $"{session.Remote}"),
        "laddr" => session => Is(value, $"{session.Local}"),
        "user" => session => value.AsSpan().SequenceEqual(Encoding.UTF8.GetBytes(UserOf(session))),
        _ => throw SyntaxError(),
    };

    private static Func<Session, bool> OfType(byte[] name) => OneOf(name, "normal", "pubsub", "master", "replica", "slave") is { } type
        ? session => type == (session.IsSubscriber ? "pubsub" : "normal")
        : throw new CommandException($"ERR Unknown client type '{Echo(name)}'");

    private static string UserOf(Session session) => session.User.Replace(' ', '_').Replace('=', '_');

    private string LineOf(Session session)
    {
        var flags = (session.IsSubscriber ? "P" : "") + (session.Transaction.IsOpen ? "x" : "") + (session.IsSpared ? "e" : "");
        var (subscriptions, transaction) = (session.Subscriptions, session.Transaction);
        // Clients' parsers need the fields of Redis' buffers. Those that do not exist here are 0.
        return $"id={session.Id} addr={session.Remote} laddr={session.Local} fd={session.Handle} name={session.Name} "
            + $"age={SecondsSince(session.OpenedAt)} idle={SecondsSince(session.ActiveAt)} flags={(flags.Length == 0 ? "N" : flags)} "
            + $"db={session.Database} sub={subscriptions?.ChannelCount ?? 0} psub={subscriptions?.PatternCount ?? 0} "
            + $"ssub={subscriptions?.ShardCount ?? 0} "
            + $"multi={transaction.Count} qbuf={session.Parser.HeldBytes} qbuf-free=0 argv-mem={session.Keys.HeldBytes} "
            + $"multi-mem={transaction.HeldBytes} rbs=0 rbp=0 obl=0 oll=0 omem={session.Replies.HeldBytes} tot-mem={session.HeldBytes} "
            + $"events=r cmd={session.LastCommand} user={UserOf(session)} redir=-1 resp={(session.IsResp3 ? 3 : 2)} "
            + $"lib-name={session.LibraryName} lib-ver={session.LibraryVersion}\n";
    }

    private long SecondsSince(long timestamp) => (long)time.GetElapsedTime(timestamp).TotalSeconds;
}
