using System.Runtime.CompilerServices;

namespace Quorleans.MapReduce.Engine;

/// <summary>Gives merged pairs group by group, each value once: no group is ever in memory.</summary>
internal sealed class GroupReader(MergeReader pairs, IKeyComparer? order, IKeyGrouping? grouping, IRecordWatch? watch) : IUtf8Values
{
    private byte[] _key = new byte[256];
    private int _keyLength;
    private ulong _prefix;
    private bool _hasNext;
    private bool _atFirst;
    private bool _begun;

    /// <summary>The group's key.</summary>
    public ReadOnlySpan<byte> Key => _key.AsSpan(0, _keyLength);

    /// <summary>The number of pairs read so far.</summary>
    public long Pairs { get; private set; }

    public ReadOnlySpan<byte> Current => pairs.Value;

    ReadOnlySpan<byte> IUtf8Values.Key => pairs.Key;

    /// <summary>Moves to the next group and skips the unread rest of the previous one.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public bool NextGroup()
    {
        if (!_begun)
        {
            _begun = true;
            _hasNext = pairs.MoveNext();
        }
        else
        {
            while (MoveNext())
            {
            }
        }

        if (!_hasNext) return false;
        ReadOnlySpan<byte> key = pairs.Key;
        if (key.Length > _key.Length) _key = new byte[Math.Max(key.Length, _key.Length * 2)];
        key.CopyTo(_key);
        _keyLength = key.Length;
        _prefix = pairs.Prefix;
        _hasNext = false;
        _atFirst = true;
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public bool MoveNext()
    {
        if (_atFirst)
        {
            _atFirst = false;
            Take();
            return true;
        }

        // The next group's first pair is there already, or all pairs were taken.
        if (_hasNext || !pairs.MoveNext())
        {
            return false;
        }

        if (pairs.SameKey || IsOfGroup())
        {
            Take();
            return true;
        }

        _hasNext = true;
        return false;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool IsOfGroup()
    {
        // Most different keys differ in their first bytes.
        if (grouping is null && pairs.Prefix != _prefix) return false;
        ReadOnlySpan<byte> key = pairs.Key;
        if (grouping is not null) return key[..grouping.NameBytes(key)].SequenceEqual(Key[..grouping.NameBytes(Key)]);
        return order is null ? key.SequenceEqual(Key) : order.Compare(key, Key) == 0;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Take()
    {
        Pairs++;
        watch?.Step();
    }
}
