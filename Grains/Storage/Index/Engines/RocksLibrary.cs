using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using static OrleansKv.Storage.Index.Engines.RocksApi;

namespace OrleansKv.Storage.Index.Engines;

/// <summary>RocksDB's settings, and what all indexes of a process share. It lives as long as the process.</summary>
internal sealed class RocksLibrary
{
    private const int BlockCacheTier = 1;
    private const int NoLogLevel = 6;
    private const int Niceness = 5;
    private const long LeastWriteBuffer = 1 << 20;
    private const long MostWriteBuffer = 32 << 20;

    private static readonly int Compactions = Math.Clamp(Environment.ProcessorCount / 2, 1, 4);

    private static readonly string[] Settings =
    [
        "create_if_missing=true;avoid_flush_during_shutdown=true;compression=kNoCompression",
        $"max_background_flushes=1;max_background_compactions={Compactions};max_open_files=512;table_cache_numshardbits=2",
        // Small stores stay small, and open quickly.
        "allow_fallocate=false;manifest_preallocation_size=0;max_manifest_file_size=1M;max_file_opening_threads=1;arena_block_size=128K",
        "skip_stats_update_on_db_open=true;stats_dump_period_sec=0;stats_persist_period_sec=0",
        // A read never deletes files, and the log's syncs never queue behind a whole table.
        "avoid_unnecessary_blocking_io=true;bytes_per_sync=1M;compaction_readahead_size=256K",
        // Most inserts first look for a key that is not there.
        "memtable_whole_key_filtering=true;memtable_prefix_bloom_size_ratio=0.015;allow_concurrent_memtable_write=false",
        // Keys are hashes, so each compaction of level 0 rewrites all of the next level. It pays to collect several files.
        "level0_file_num_compaction_trigger=8;level0_slowdown_writes_trigger=32;level0_stop_writes_trigger=32",
        "max_bytes_for_level_base=256M;max_bytes_for_level_multiplier=6;target_file_size_base=64M",
        // A scan over many deleted rows flushes them, so that the deletion collector can have them compacted.
        "memtable_op_scan_flush_trigger=8192",
        // Filters and indexes are cached in parts. Otherwise memory would grow with the keys.
        "block_based_table_factory={filter_policy=bloomfilter:12;partition_filters=true;index_type=kTwoLevelIndexSearch",
        "cache_index_and_filter_blocks=true;pin_top_level_index_and_filter=true;pin_l0_filter_and_index_blocks_in_cache=true}",
    ];

    private static readonly Lazy<(RocksLibrary? Library, string? Failure)> Loaded = new(Load);

    private readonly nint _cache = rocksdb_cache_create_lru((nint)IndexMemory.LimitBytes);
    private readonly nint _options = rocksdb_options_create();
    private int _databases;

    private RocksLibrary()
    {
        var (table, error) = (rocksdb_block_based_options_create(), nint.Zero);
        rocksdb_block_based_options_set_block_cache(table, _cache);
        rocksdb_options_set_block_based_table_factory(_options, table);
        rocksdb_get_options_from_string(_options, TextOf(string.Join(';', Settings)), _options, ref error);
        if (error != 0) throw new NotSupportedException(FailureOf(error).Message);
        rocksdb_options_add_compact_on_deletion_collector_factory(_options, window: 4_096, deletions: 3_072);
        // The manager only charges write buffers to the cache. With a limit, idle indexes would make a busy one flush every batch.
        rocksdb_options_set_write_buffer_manager(_options, rocksdb_write_buffer_manager_create_with_cache(0, _cache, 0));
        // The info log can hold keys. Errors reach the caller without it.
        rocksdb_options_set_info_log(_options, rocksdb_logger_create_callback_logger(NoLogLevel, 0, 0));
        rocksdb_readoptions_set_read_tier(CachedRead, BlockCacheTier);
        rocksdb_writeoptions_disable_WAL(Write, 1);
        rocksdb_writeoptions_set_no_slowdown(Write, 1);
        rocksdb_flushoptions_set_allow_write_stall(Flush, 1);
        rocksdb_flushoptions_set_allow_write_stall(BackgroundFlush, 1);
        rocksdb_flushoptions_set_wait(BackgroundFlush, 0);
        if (OperatingSystem.IsLinux()) StartCompactionThreads();
    }

    /// <summary>Why the native library cannot be used; null if it can.</summary>
    public static string? Failure => Loaded.Value.Failure;

    public static RocksLibrary Shared => Loaded.Value.Library ?? throw new PlatformNotSupportedException(Failure);

    /// <summary>What the cache and the write buffers hold.</summary>
    public static long UsedBytes => Loaded is { IsValueCreated: true, Value.Library: { } one } ? rocksdb_cache_get_usage(one._cache) : 0;

    public nint Read { get; } = rocksdb_readoptions_create();

    public nint CachedRead { get; } = rocksdb_readoptions_create();

    public nint Write { get; } = rocksdb_writeoptions_create();

    public nint Flush { get; } = rocksdb_flushoptions_create();

    public nint BackgroundFlush { get; } = rocksdb_flushoptions_create();

    /// <summary>How large each index may let its write buffer grow.</summary>
    public long WriteBufferShare => Math.Max(LeastWriteBuffer, IndexMemory.LimitBytes / 3 / Math.Max(1, Volatile.Read(ref _databases)));

    /// <summary>After a full disk, RocksDB resumes only when a whole write buffer fits. So small disks get small buffers.</summary>
    public static long WriteBufferFor(long diskBytes) =>
        Math.Clamp(Math.Min(diskBytes / 128, IndexMemory.LimitBytes / 5), LeastWriteBuffer, MostWriteBuffer);

    /// <summary>Returns freed pages to the system. glibc would keep each arena at the largest size that it ever had.</summary>
    public static void Trim()
    {
        if (OperatingSystem.IsLinux() && !IsMusl) _ = TrimHeap(0);
    }

    public nint Open(string path, long writeBufferBytes, bool isReadOnly)
    {
        rocksdb_cache_set_capacity(_cache, (nint)IndexMemory.LimitBytes);
        var (name, options, error) = (TextOf(path), rocksdb_options_create_copy(_options), nint.Zero);
        rocksdb_options_set_write_buffer_size(options, (nint)writeBufferBytes);
        var db = isReadOnly ? rocksdb_open_for_read_only(options, name, 0, ref error) : rocksdb_open(options, name, ref error);
        rocksdb_options_destroy(options);
        ThrowIfFailed(error);
        Interlocked.Increment(ref _databases);
        return db;
    }

    public void Close(ref nint db)
    {
        if (db == 0) return;
        rocksdb_close(db);
        db = 0;
        Interlocked.Decrement(ref _databases);
    }

    private static (RocksLibrary?, string?) Load()
    {
        try
        {
            return (new RocksLibrary(), null);
        }
        catch (Exception exception) when (exception is TypeLoadException or BadImageFormatException or NotSupportedException)
        {
            return (null, exception.Message.ReplaceLineEndings(" "));
        }
    }

    /// <summary>Threads inherit their creator's priority. RocksDB itself offers only the lowest, which starves on busy cores.</summary>
    [SuppressMessage("ApiDesign", "RS0030:Do not use banned APIs", Justification = "The simulator uses the index in memory.")]
    private static void StartCompactionThreads()
    {
        var starter = new Thread(static () =>
        {
            _ = Nice(Niceness);
            rocksdb_env_set_background_threads(rocksdb_create_default_env(), Compactions);
        });
        starter.Start();
        starter.Join();
    }

    [DllImport("libc", EntryPoint = "nice")]
    private static extern int Nice(int increment);

    [DllImport("libc", EntryPoint = "malloc_trim")]
    private static extern int TrimHeap(nint keptBytes);
}
