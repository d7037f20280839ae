// Most of these classes have a cluster of their own. One that starts or works can hold up the nodes of another beyond the replica time-out.
[assembly: CollectionBehavior(DisableTestParallelization = true)]
