namespace OrleansKv.Silo.Serve;

/// <summary>How silos find each other.</summary>
internal enum SiloClustering
{
    /// <summary>On one machine: the seeds are the nodes that have listed themselves in a directory.</summary>
    Localhost,

    /// <summary>Through tables in PostgreSQL.</summary>
    AdoNet,

    /// <summary>Through seed nodes.</summary>
    Seeds,
}
