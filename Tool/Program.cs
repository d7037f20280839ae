using OrleansKv.Commands;
using OrleansKv.Node;
using OrleansKv.Tool;

// The script of a checkout has said how it was called.
if (Environment.GetEnvironmentVariable(TypedCommand.Variable) is null) Environment.SetEnvironmentVariable(TypedCommand.Variable, "kv");
OwnFile.MaskForNodes(args);
return await ToolCommandLine.RunAsync(args, Console.Out, Console.Error);
