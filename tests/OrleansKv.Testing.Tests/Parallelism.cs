// Nodes that start or stop in this process can hold up those of another test beyond the replica time-out.
[assembly: CollectionBehavior(DisableTestParallelization = true)]
