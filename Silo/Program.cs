using OrleansKv.Node;
using OrleansKv.Silo;

OwnFile.MaskForNodes(args);
return await KvCommandLine.RunAsync(args, Console.Out, Console.Error);
