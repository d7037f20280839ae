namespace OrleansKv.Redis.Commands.Values;

/// <summary>An unrolled list: an insert or removal moves one block at most, so a command with many of them is not quadratic.</summary>
internal sealed class BlockList
{
    private const int BlockSize = 2048;

    private readonly List<List<int>> _blocks = [[]];

    // The block that was used last, and the index of its first item.
    private int _block;
    private int _start;

    public int Count { get; private set; }

    public IReadOnlyList<List<int>> Blocks => _blocks;

    public int this[int index] => Seek(index)[index - _start];

    public void Add(int item)
    {
        if (_blocks[^1].Count >= BlockSize) _blocks.Add(new(BlockSize));
        _blocks[^1].Add(item);
        Count++;
    }

    public void Insert(int index, int item)
    {
        var block = Seek(index);
        block.Insert(index - _start, item);
        Count++;
        if (block.Count < 2 * BlockSize) return;
        _blocks.Insert(_block + 1, block[BlockSize..]);
        block.RemoveRange(BlockSize, BlockSize);
    }

    public void RemoveAt(int index)
    {
        var block = Seek(index);
        block.RemoveAt(index - _start);
        Count--;
        if (block.Count > 0 || _blocks.Count == 1) return;
        _blocks.RemoveAt(_block);
        (_block, _start) = (0, 0);
    }

    private List<int> Seek(int index)
    {
        while (index < _start) _start -= _blocks[--_block].Count;
        while (index >= _start + _blocks[_block].Count && _block < _blocks.Count - 1) _start += _blocks[_block++].Count;
        return _blocks[_block];
    }
}
