using System.Runtime.InteropServices;
using System.Text;
using OrleansKv.Storage.Files;

namespace OrleansKv.Storage.Index.Engines;

/// <summary>
/// The part of RocksDB's C API that the index uses. The package's managed binding is left out: its iterators ignore errors, and it
/// reports a read that misses the cache by an exception.
/// </summary>
internal static class RocksApi
{
    private const string Library = "rocksdb";

    private static readonly string[] Passing =
        ["Too many open files", "No file descriptors", "Cannot allocate memory", "Out of memory", "lock file", "lock hold by"];

    // The package keeps the build for musl under another name.
    static RocksApi() => NativeLibrary.SetDllImportResolver(typeof(RocksApi).Assembly, static (name, assembly, _) =>
        name != Library ? 0 : NativeLibrary.Load(IsMusl ? "rocksdb-musl" : Library, assembly, DllImportSearchPath.AssemblyDirectory));

    public static bool IsMusl { get; } = RuntimeInformation.RuntimeIdentifier is var id
        && (id.Contains("musl", StringComparison.Ordinal) || id.StartsWith("alpine", StringComparison.Ordinal));

    public static byte[] TextOf(string text) => Encoding.UTF8.GetBytes(text + '\0');

    /// <summary>Frees an error, and returns it as an exception. The C API tells the kind of an error only in words.</summary>
    public static IOException FailureOf(nint error)
    {
        var message = Marshal.PtrToStringUTF8(error)!;
        rocksdb_free(error);
        return message.Contains("No space left on device", StringComparison.Ordinal) || IsOverQuota(message)
            ? new StoreFullException($"No space is left on the disk: {message}")
            : IsPassing(message) ? new StoreUnavailableException($"The index cannot be used now: {message}")
            : new IOException(message);
    }

    /// <summary>True for a lack of descriptors or memory, and for a lock that is held. The files are then in order.</summary>
    public static bool IsPassing(string message) => Passing.Any(words => message.Contains(words, StringComparison.Ordinal));

    public static bool IsOverQuota(string message) => message.Contains("quota exceeded", StringComparison.OrdinalIgnoreCase);

    public static void ThrowIfFailed(nint error)
    {
        if (error != 0) throw FailureOf(error);
    }

    [DllImport(Library)]
    internal static extern nint rocksdb_options_create();

    [DllImport(Library)]
    internal static extern void rocksdb_options_destroy(nint options);

    [DllImport(Library)]
    internal static extern void rocksdb_get_options_from_string(nint defaults, byte[] text, nint options, ref nint error);

    [DllImport(Library)]
    internal static extern void rocksdb_options_set_info_log(nint options, nint logger);

    [DllImport(Library)]
    internal static extern void rocksdb_options_set_write_buffer_manager(nint options, nint manager);

    [DllImport(Library)]
    internal static extern void rocksdb_options_set_block_based_table_factory(nint options, nint table);

    [DllImport(Library)]
    internal static extern void rocksdb_options_add_compact_on_deletion_collector_factory(nint options, nint window, nint deletions);

    [DllImport(Library)]
    internal static extern nint rocksdb_options_create_copy(nint options);

    [DllImport(Library)]
    internal static extern void rocksdb_options_set_write_buffer_size(nint options, nint bytes);

    [DllImport(Library)]
    internal static extern nint rocksdb_block_based_options_create();

    [DllImport(Library)]
    internal static extern void rocksdb_block_based_options_set_block_cache(nint table, nint cache);

    [DllImport(Library)]
    internal static extern nint rocksdb_logger_create_callback_logger(int level, nint callback, nint state);

    [DllImport(Library)]
    internal static extern nint rocksdb_cache_create_lru(nint bytes);

    [DllImport(Library)]
    internal static extern void rocksdb_cache_set_capacity(nint cache, nint bytes);

    [DllImport(Library)]
    internal static extern nint rocksdb_cache_get_usage(nint cache);

    [DllImport(Library)]
    internal static extern nint rocksdb_write_buffer_manager_create_with_cache(nint limit, nint cache, byte mayStall);

    [DllImport(Library)]
    internal static extern nint rocksdb_create_default_env();

    [DllImport(Library)]
    internal static extern void rocksdb_env_set_background_threads(nint environment, int count);

    [DllImport(Library)]
    internal static extern nint rocksdb_readoptions_create();

    [DllImport(Library)]
    internal static extern void rocksdb_readoptions_destroy(nint options);

    [DllImport(Library)]
    internal static extern void rocksdb_readoptions_set_read_tier(nint options, int tier);

    [DllImport(Library)]
    internal static extern void rocksdb_readoptions_set_iterate_upper_bound(nint options, nint key, nint length);

    [DllImport(Library)]
    internal static extern void rocksdb_readoptions_set_iterate_lower_bound(nint options, nint key, nint length);

    [DllImport(Library)]
    internal static extern nint rocksdb_writeoptions_create();

    [DllImport(Library)]
    internal static extern void rocksdb_writeoptions_disable_WAL(nint options, int value);

    [DllImport(Library)]
    internal static extern void rocksdb_writeoptions_set_no_slowdown(nint options, byte value);

    [DllImport(Library)]
    internal static extern nint rocksdb_flushoptions_create();

    [DllImport(Library)]
    internal static extern void rocksdb_flushoptions_set_wait(nint options, byte value);

    [DllImport(Library)]
    internal static extern void rocksdb_flushoptions_set_allow_write_stall(nint options, byte value);

    [DllImport(Library)]
    internal static extern nint rocksdb_open(nint options, byte[] path, ref nint error);

    [DllImport(Library)]
    internal static extern nint rocksdb_open_for_read_only(nint options, byte[] path, byte failIfWal, ref nint error);

    [DllImport(Library)]
    internal static extern void rocksdb_cancel_all_background_work(nint db, byte wait);

    [DllImport(Library)]
    internal static extern void rocksdb_close(nint db);

    [DllImport(Library)]
    internal static extern long rocksdb_get_latest_sequence_number(nint db);

    [DllImport(Library)]
    internal static extern int rocksdb_property_int(nint db, in byte name, out long value);

    [DllImport(Library)]
    internal static extern nint rocksdb_get_pinned(nint db, nint options, in byte key, nint length, ref nint error);

    [DllImport(Library)]
    internal static extern nint rocksdb_pinnableslice_value(nint slice, out nint length);

    [DllImport(Library)]
    internal static extern void rocksdb_pinnableslice_destroy(nint slice);

    [DllImport(Library)]
    internal static extern nint rocksdb_writebatch_create();

    [DllImport(Library)]
    internal static extern void rocksdb_writebatch_destroy(nint batch);

    [DllImport(Library)]
    internal static extern void rocksdb_writebatch_put(nint batch, byte[] key, nint keyLength, byte[] value, nint valueLength);

    [DllImport(Library)]
    internal static extern void rocksdb_writebatch_delete(nint batch, byte[] key, nint length);

    [DllImport(Library)]
    internal static extern void rocksdb_write(nint db, nint options, nint batch, ref nint error);

    [DllImport(Library)]
    internal static extern void rocksdb_flush(nint db, nint options, ref nint error);

    [DllImport(Library)]
    internal static extern nint rocksdb_create_iterator(nint db, nint options);

    [DllImport(Library)]
    internal static extern void rocksdb_iter_destroy(nint iterator);

    [DllImport(Library)]
    internal static extern void rocksdb_iter_seek(nint iterator, byte[] key, nint length);

    [DllImport(Library)]
    internal static extern void rocksdb_iter_next(nint iterator);

    [DllImport(Library)]
    internal static extern void rocksdb_iter_seek_to_last(nint iterator);

    [DllImport(Library)]
    internal static extern void rocksdb_iter_prev(nint iterator);

    [DllImport(Library)]
    internal static extern byte rocksdb_iter_valid(nint iterator);

    [DllImport(Library)]
    internal static extern nint rocksdb_iter_key(nint iterator, out nint length);

    [DllImport(Library)]
    internal static extern nint rocksdb_iter_value(nint iterator, out nint length);

    [DllImport(Library)]
    internal static extern void rocksdb_iter_get_error(nint iterator, ref nint error);

    [DllImport(Library)]
    internal static extern void rocksdb_free(nint memory);
}
