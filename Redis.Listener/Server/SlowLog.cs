using System.Text;
using OrleansKv.Access;
using OrleansKv.Admission.Load;
using OrleansKv.Admission.Queue;
using OrleansKv.Redis.Listener.Connections;
using OrleansKv.Redis.Listener.Keyspace;
using OrleansKv.Traffic;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Listener.Server;

/// <summary>SLOWLOG, from the node's record of slow requests. That has no values, and has the requests of the other doors too.</summary>
internal sealed class SlowLog(AdmissionControl admission, Databases databases)
{
    private const int DefaultCount = 10;

    public Reply Run(Session session, string subcommand, byte[][] command)
    {
        if (subcommand == "len") return Reply.Integer(admission.Slow.Latest().Length);
        if (subcommand == "reset")
        {
            admission.Slow.Clear();
            return Reply.Ok;
        }

        if (command.Length > 3)
            return Reply.Error($"ERR unknown subcommand or wrong number of arguments for '{Echo(command[1])}'. Try SLOWLOG HELP.");
        var count = command.Length == 3 ? AtLeast(-1, command[2], "ERR count should be greater than or equal to -1") : DefaultCount;
        var latest = admission.Slow.Latest().Take(count is < 0 or > SlowRequests.Capacity ? SlowRequests.Capacity : (int)count);
        return Reply.Array(latest.Select(slow => EntryOf(slow, session.Key?.Allows(AccessNeed.List, slow.Bucket) != false)));
    }

    private static Reply Text(string text) => Reply.Bulk(Encoding.UTF8.GetBytes(text));

    private Reply EntryOf(SlowRequest slow, bool showsKey)
    {
        List<Reply> words = [Text(slow.Operation)];
        var isOfDatabase = databases.Buckets.Contains(slow.Bucket);
        if (slow.Key is { } key && showsKey && isOfDatabase && KeyNames.ToBytes(key) is { } name) words.Add(Reply.Bulk(name));
        else if (!isOfDatabase) words.Add(Text(slow.Key is not null && showsKey ? $"{slow.Bucket}/{slow.Key}" : slow.Bucket));
        // Clients split the address at its last colon. The port is not recorded.
        return Reply.Array(
            Reply.Integer(slow.Id), Reply.Integer(slow.At.ToUnixTimeSeconds()), Reply.Integer((long)(slow.TotalMs * 1_000)),
            Reply.Array(words), Text($"{slow.Address}:0"), Text(slow.AccessKey ?? ""));
    }
}
