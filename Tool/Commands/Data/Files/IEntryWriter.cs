namespace OrleansKv.Silo.Data.Files;

/// <summary>Writes a file of keys, one after the other.</summary>
internal interface IEntryWriter : IAsyncDisposable
{
    /// <summary>Writes a key.</summary>
    ValueTask WriteAsync(Entry entry, CancellationToken cancellationToken);

    /// <summary>Writes what is still kept back.</summary>
    Task FlushAsync(CancellationToken cancellationToken);
}
