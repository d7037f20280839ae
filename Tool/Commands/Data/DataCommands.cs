using System.CommandLine;
using OrleansKv.Silo.Data.Access;
using OrleansKv.Silo.Data.Buckets;
using OrleansKv.Silo.Data.Export;
using OrleansKv.Silo.Data.Import;
using OrleansKv.Silo.Data.Objects;
using OrleansKv.Silo.Data.Screen;
using OrleansKv.Silo.Data.Status;

namespace OrleansKv.Silo.Data;

/// <summary>The commands for a cluster's data; docs/develop/command-line.md describes them.</summary>
internal static class DataCommands
{
    /// <summary>Makes them.</summary>
    public static IEnumerable<Command> Create(DataConsole console) =>
    [
        GetCommand.Create(console), PutCommand.Create(console), DeleteCommand.Create(console), TouchCommand.Create(console),
        .. OperationCommands.Create(console),
        BucketCommand.Create(console), StatusCommand.Create(console),
        ListCommand.Create(console), ExportCommand.Create(console), ImportCommand.Create(console),
        KeysCommand.Create(console), HotCommand.Create(console),
    ];
}
