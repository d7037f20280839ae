using System.Runtime.InteropServices;
using static OrleansKv.Storage.Index.Engines.RocksApi;

namespace OrleansKv.Storage.Index.Engines;

internal sealed partial class RocksIndex
{
    /// <summary>Copies each row to the heap, so the database can be closed between any two moves.</summary>
    private sealed class Cursor : IRowCursor
    {
        private readonly RocksIndex _index;
        private readonly nint _bounds, _options, _iterator;
        private readonly bool _isReverse;
        private byte[]? _from;
        private byte[] _row = [];
        private int _keyLength, _valueLength;
        private bool _isFreed;

        public Cursor(RocksIndex index, nint db, byte[] from, byte[] end, bool isReverse)
        {
            (_index, Db, _from, _isReverse) = (index, db, from, isReverse);
            if (db == 0 || from.AsSpan().SequenceCompareTo(end) >= 0) return;
            (_bounds, _options) = (Marshal.AllocHGlobal(end.Length + from.Length), rocksdb_readoptions_create());
            Marshal.Copy(end, 0, _bounds, end.Length);
            Marshal.Copy(from, 0, _bounds + end.Length, from.Length);
            // With the bound, a scan does not walk over deleted rows beyond its end.
            rocksdb_readoptions_set_iterate_upper_bound(_options, _bounds, end.Length);
            if (isReverse) rocksdb_readoptions_set_iterate_lower_bound(_options, _bounds + end.Length, from.Length);
            _iterator = rocksdb_create_iterator(db, _options);
        }

        public nint Db { get; }

        public ReadOnlySpan<byte> Key => _row.AsSpan(0, _keyLength);

        public ReadOnlySpan<byte> Value => _row.AsSpan(_keyLength, _valueLength);

        public bool MoveNext()
        {
            using var call = _index.Enter();
            if (_isFreed) throw new IOException("The index was cleared during a scan.");
            if (_iterator == 0) return false;
            Step();
            if (rocksdb_iter_valid(_iterator) == 0)
            {
                nint error = 0;
                rocksdb_iter_get_error(_iterator, ref error);
                ThrowIfFailed(error);
                return false;
            }

            var (key, value) = (rocksdb_iter_key(_iterator, out var keyLength), rocksdb_iter_value(_iterator, out var valueLength));
            (_keyLength, _valueLength) = ((int)keyLength, (int)valueLength);
            if (_row.Length < keyLength + valueLength) _row = new byte[2 * (keyLength + valueLength)];
            Marshal.Copy(key, _row, 0, _keyLength);
            Marshal.Copy(value, _row, _keyLength, _valueLength);
            return true;
        }

        public void Dispose()
        {
            _index._calls.EnterReadLock();
            using var call = new Call(_index._calls);
            lock (_index._cursors)
            {
                if (!_index._cursors.Remove(this)) return;
            }

            Free();
        }

        public void Free()
        {
            _isFreed = true;
            if (_iterator == 0) return;
            rocksdb_iter_destroy(_iterator);
            rocksdb_readoptions_destroy(_options);
            Marshal.FreeHGlobal(_bounds);
        }

        private void Step()
        {
            if (_from is null && rocksdb_iter_valid(_iterator) == 0) return;
            if (_from is null && _isReverse) rocksdb_iter_prev(_iterator);
            else if (_from is null) rocksdb_iter_next(_iterator);
            else if (_isReverse) rocksdb_iter_seek_to_last(_iterator);
            else rocksdb_iter_seek(_iterator, _from, _from.Length);
            _from = null;
        }
    }
}
