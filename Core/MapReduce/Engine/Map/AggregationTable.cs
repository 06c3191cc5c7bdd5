using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace Quorleans.MapReduce.Engine;

/// <summary>
/// Numbers by key, combined when they are added. Keys of up to 16 bytes are in the table itself, so that a hit touches one cache line; longer ones
/// beside it.
/// </summary>
internal sealed unsafe class AggregationTable<TCombiner> : IDisposable
    where TCombiner : struct, ICombiner<long>
{
    private const int InlineBytes = 16;
    private const int InitialSlots = 1 << 13;
    private const int PendingWords = 16;
    private const int PrefetchAhead = 8;
    private const ulong Multiplier = 0x9E37_79B9_7F4A_7C15;
    private readonly int _partitions;
    private readonly IPartitioner _partitioner;
    private readonly IKeyComparer? _order;
    private readonly ArenaPool _pool;
    private readonly int _maxSlots;
    private readonly long _maxLongKeys;
    private Arena? _memory;
    private Slot* _slots;
    private int _size;
    private byte[] _longKeys = new byte[4096];
    private int _used;
    private int _count;

    public AggregationTable(int partitions, long memoryBytes, IPartitioner partitioner, IKeyComparer? order, ArenaPool pool)
    {
        _partitions = partitions;
        _partitioner = partitioner;
        _order = order;
        _pool = pool;
        _maxSlots = (int)BitOperations.RoundUpToPowerOf2((ulong)Math.Clamp(memoryBytes / 64, InitialSlots, 1 << 28) / 2 + 1);
        _maxLongKeys = Math.Min(memoryBytes / 2, 0x7000_0000);
        Allocate(InitialSlots);
    }

    /// <summary>Adds a number. Returns false if the memory is used up, so that the table must be written first.</summary>
    public bool TryAdd(ReadOnlySpan<byte> key, long value)
    {
        ref byte start = ref MemoryMarshal.GetReference(key);
        ulong a;
        ulong b = 0;
        if (key.Length > InlineBytes) return TryAddLong(key, value);
        if (key.Length >= 8)
        {
            a = Unsafe.ReadUnaligned<ulong>(ref start);
            if (key.Length > 8) b = Unsafe.ReadUnaligned<ulong>(ref Unsafe.Add(ref start, key.Length - 8)) >> (8 * (InlineBytes - key.Length));
        }
        else if (key.Length >= 4)
        {
            a = Unsafe.ReadUnaligned<uint>(ref start) | ((ulong)Unsafe.ReadUnaligned<uint>(ref Unsafe.Add(ref start, key.Length - 4)) << (8 * (key.Length - 4)));
        }
        else
        {
            a = key.Length == 0 ? 0 : start | ((ulong)Unsafe.Add(ref start, key.Length >> 1) << (8 * (key.Length >> 1))) | ((ulong)Unsafe.Add(ref start, key.Length - 1) << (8 * (key.Length - 1)));
        }

        Slot* slots = _slots;
        int mask = _size - 1;
        int tag = key.Length + 1;
        for (int i = Home(a, b, mask); ; i = (i + 1) & mask)
        {
            ref Slot slot = ref slots[i];
            if (slot.A == a && slot.B == b && slot.Tag == tag)
            {
                default(TCombiner).Combine(ref slot.Value, value);
                return true;
            }

            if (slot.Tag == 0) return TryInsert(ref slot, a, b, tag, 0, value);
        }
    }

    /// <summary>
    /// Adds a number for each word of a text, until the memory is used up. A word's slot is looked at only when some more words were found, so that
    /// the processor fetches several slots from memory at a time.
    /// </summary>
    /// <param name="text">The text.</param>
    /// <param name="value">The number.</param>
    /// <param name="words">The number of words added.</param>
    /// <returns>The number of processed bytes. The rest begins with a word or between words.</returns>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public int AddWords(ReadOnlySpan<byte> text, long value, out int words)
    {
        Pending* pending = stackalloc Pending[PendingWords];
        int found = 0;
        int start = -1;
        words = 0;
        LetterBlocks blocks = new(text);
        ref byte first = ref MemoryMarshal.GetReference(text);
        int lastLoad = text.Length - InlineBytes;
        for (int block = 0; block < text.Length; block += LetterBlocks.Bytes)
        {
            if (!HasRoom(LetterBlocks.Bytes + PendingWords))
            {
                words += Settle(pending, found, value);
                return start >= 0 ? start : block;
            }

            // A bit wherever a word begins or ends.
            ulong letters = blocks.At(block);
            ulong edges = letters ^ ((letters << 1) | (start >= 0 ? 1UL : 0));
            while (edges != 0)
            {
                int edge = block + BitOperations.TrailingZeroCount(edges);
                edges &= edges - 1;
                if (start < 0)
                {
                    start = edge;
                    if (edges == 0) break;
                    edge = block + BitOperations.TrailingZeroCount(edges);
                    edges &= edges - 1;
                }

                int length = edge - start;
                if (length <= InlineBytes && start <= lastLoad)
                {
                    Vector128<ulong> key = (Vector128.LoadUnsafe(ref first, (nuint)start) & Vector128.LoadUnsafe(ref MemoryMarshal.GetReference(FirstBytes), (nuint)(InlineBytes - length))).AsUInt64();
                    ref Pending next = ref pending[found & (PendingWords - 1)];
                    if (found >= PendingWords) AddShort(next.A, next.B, next.Hash, next.Tag, value);
                    next.A = key[0];
                    next.B = key[1];
                    next.Hash = HashOf(next.A, next.B);
                    next.Tag = length + 1;
                    if (Sse.IsSupported) Sse.Prefetch0(_slots + (next.Hash & (_size - 1)));
                    found++;
                }
                else if (TryAdd(text.Slice(start, length), value))
                {
                    words++;
                }
                else
                {
                    words += Settle(pending, found, value);
                    return start;
                }

                start = -1;
            }
        }

        if (start >= 0)
        {
            if (!TryAdd(text[start..], value))
            {
                words += Settle(pending, found, value);
                return start;
            }

            words++;
        }

        words += Settle(pending, found, value);
        return text.Length;
    }

    /// <summary>Sorts and writes everything as a run, then is empty.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public Run WriteRun(WorkFiles files, string path)
    {
        using RunWriter writer = new(files, path, _partitions);
        Arena arena = _pool.Take(2L * PairEntry.Bytes * _count);
        try
        {
            Span<PairEntry> entries = new(arena.Start, _count);
            PairSorter<Keys> sorter = new(new Keys(_slots, _longKeys), _order, new Span<PairEntry>(arena.Start + ((long)PairEntry.Bytes * _count), _count));
            int[] counts = ByPartition(entries);
            Span<byte> number = stackalloc byte[Leb128.MaxBytes];
            for (int partition = 0; partition < _partitions; partition++)
            {
                Span<PairEntry> members = entries[..counts[partition]];
                entries = entries[counts[partition]..];
                if (members.IsEmpty) continue;
                sorter.Sort(members);
                writer.BeginPartition(partition);
                for (int i = 0; i < members.Length; i++)
                {
                    // The slots are in random order, and each access would wait for memory.
                    if (Sse.IsSupported && i + PrefetchAhead < members.Length) Sse.Prefetch0(_slots + members[i + PrefetchAhead].Place);
                    ref Slot slot = ref _slots[members[i].Place];
                    writer.Write(KeyOf(ref slot, _longKeys), number[..Leb128.Write(number, Leb128.ZigZag(slot.Value))]);
                }
            }
        }
        finally
        {
            arena.Touch(2L * PairEntry.Bytes * _count);
            _pool.Return(arena);
        }

        new Span<Slot>(_slots, _size).Clear();
        _count = 0;
        _used = 0;
        return writer.Finish();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_memory is null) return;
        _pool.Return(_memory);
        _memory = null;
        _slots = null;
        _size = 0;
    }

    // Whether the table certainly has space for this number of new keys of up to 16 bytes.
    private bool HasRoom(int keys) => _size < _maxSlots || _count + keys < _maxSlots / 2;

    private int Settle(Pending* pending, int found, long value)
    {
        for (int i = Math.Max(0, found - PendingWords); i < found; i++)
        {
            ref Pending word = ref pending[i & (PendingWords - 1)];
            AddShort(word.A, word.B, word.Hash, word.Tag, value);
        }

        return found;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void AddShort(ulong a, ulong b, int hash, int tag, long value)
    {
        Slot* slots = _slots;
        int mask = _size - 1;
        for (int i = hash & mask; ; i = (i + 1) & mask)
        {
            ref Slot slot = ref slots[i];
            if (slot.A == a && slot.B == b && slot.Tag == tag)
            {
                default(TCombiner).Combine(ref slot.Value, value);
                return;
            }

            if (slot.Tag != 0) continue;
            TryInsert(ref slot, a, b, tag, 0, value);
            return;
        }
    }

    private bool TryAddLong(ReadOnlySpan<byte> key, long value)
    {
        ulong a = 0;
        ulong b = (ulong)key.Length;
        ReadOnlySpan<byte> rest = key;
        for (; rest.Length >= 8; rest = rest[8..])
        {
            a = BitOperations.RotateLeft((a ^ MemoryMarshal.Read<ulong>(rest)) * Multiplier, 29);
            b += a;
        }

        foreach (byte c in rest) a = BitOperations.RotateLeft((a ^ c) * Multiplier, 29);
        b ^= a >> 7;
        int mask = _size - 1;
        for (int i = Home(a, b, mask); ; i = (i + 1) & mask)
        {
            ref Slot slot = ref _slots[i];
            if (slot.A == a && slot.B == b && slot.Tag == key.Length + 1 && KeyOf(ref slot, _longKeys).SequenceEqual(key))
            {
                default(TCombiner).Combine(ref slot.Value, value);
                return true;
            }

            if (slot.Tag != 0) continue;
            if ((long)_used + key.Length > _maxLongKeys && _count > 0) return false;
            int at = _used;
            if (!TryInsert(ref slot, a, b, key.Length + 1, at, value)) return false;
            if (at + (long)key.Length > _longKeys.Length) Array.Resize(ref _longKeys, (int)Math.Min(Array.MaxLength, Math.Max(at + (long)key.Length, _longKeys.Length * 2L)));
            key.CopyTo(_longKeys.AsSpan(at));
            _used += key.Length;
            return true;
        }
    }

    private bool TryInsert(ref Slot slot, ulong a, ulong b, int tag, int offset, long value)
    {
        if (_count >= _maxSlots / 2 && _size >= _maxSlots) return false;
        slot = new Slot { A = a, B = b, Tag = tag, Offset = offset, Value = value };
        if (++_count > _size / 2) Grow();
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Grow()
    {
        Arena? oldMemory = _memory;
        Slot* old = _slots;
        int oldSize = _size;
        Allocate(oldSize * 2);
        int mask = _size - 1;
        foreach (ref readonly Slot slot in new ReadOnlySpan<Slot>(old, oldSize))
        {
            if (slot.Tag == 0) continue;
            int i = Home(slot.A, slot.B, mask);
            while (_slots[i].Tag != 0) i = (i + 1) & mask;
            _slots[i] = slot;
        }

        _pool.Return(oldMemory!);
    }

    private void Allocate(int size)
    {
        Arena memory = _pool.Take((long)size * sizeof(Slot));
        _memory = memory;
        _slots = (Slot*)memory.Start;
        _size = size;
        memory.Touch((long)size * sizeof(Slot));
        new Span<Slot>(_slots, size).Clear();
    }

    // A counting sort of the occupied slots.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private int[] ByPartition(Span<PairEntry> entries)
    {
        int[] partitionOf = new int[_count];
        int[] counts = new int[_partitions];
        int n = 0;
        for (int i = 0; i < _size; i++)
        {
            if (_slots[i].Tag == 0) continue;
            int partition = MapContext.PartitionOf(_partitioner, KeyOf(ref _slots[i], _longKeys), _partitions);
            partitionOf[n++] = partition;
            counts[partition]++;
        }

        int[] next = new int[_partitions];
        for (int partition = 1; partition < _partitions; partition++) next[partition] = next[partition - 1] + counts[partition - 1];
        n = 0;
        for (int i = 0; i < _size; i++)
        {
            if (_slots[i].Tag == 0) continue;
            int partition = partitionOf[n++];
            entries[next[partition]++] = new PairEntry(_order is null ? KeyPrefix.Of(KeyOf(ref _slots[i], _longKeys)) : 0, i, partition);
        }

        return counts;
    }

    private static ReadOnlySpan<byte> KeyOf(ref Slot slot, byte[] longKeys)
    {
        int length = slot.Tag - 1;
        if (length > InlineBytes) return longKeys.AsSpan(slot.Offset, length);
        return MemoryMarshal.CreateReadOnlySpan(ref Unsafe.As<ulong, byte>(ref slot.A), length);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int Home(ulong a, ulong b, int mask) => HashOf(a, b) & mask;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int HashOf(ulong a, ulong b) => (int)(((a ^ BitOperations.RotateLeft(b * Multiplier, 31)) * Multiplier) >> 32);

    // From offset 16 - n on: n bytes that are kept and others that are cleared.
    private static ReadOnlySpan<byte> FirstBytes =>
    [
        255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255,
        0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,
    ];

    private readonly struct Keys(Slot* slots, byte[] longKeys) : IKeySource
    {
        public ReadOnlySpan<byte> KeyAt(int place) => KeyOf(ref slots[place], longKeys);
    }

    // A word that was found and is still to be added.
    private struct Pending
    {
        public ulong A;
        public ulong B;
        public int Hash;
        public int Tag;
    }

    // A and B are the key itself, padded with zeros, when it is short; else they are its hash. Tag: the key's length + 1; 0 in an empty slot.
    [StructLayout(LayoutKind.Sequential)]
    private struct Slot
    {
        public ulong A;
        public ulong B;
        public long Value;
        public int Tag;
        public int Offset;
    }
}
