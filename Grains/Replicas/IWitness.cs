namespace OrleansKv.Replicas;

/// <summary>What a replica can vouch for while its node may have forgotten something. It may be called on any thread.</summary>
internal interface IWitness
{
    /// <summary>True while the node may lack a change of the catalog that it once stored.</summary>
    bool MayLackCatalog { get; }

    /// <summary>True if the replica cannot vouch that a key of the bucket has no value.</summary>
    bool IsUnsure(int range, long ringVersion, string bucket);

    /// <summary>Whether the bucket's kind is known all the same. It may ask other nodes.</summary>
    Task<bool> KnowsKindAsync(string bucket);
}
