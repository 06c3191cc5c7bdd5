using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace Quorleans.MapReduce.Engine;

/// <summary>
/// Pairs in memory, with the same form as in a run. They are sorted when they are written. One arena contains the pairs from its beginning, and their entries
/// from its end downwards. The space between them is at least as large as the entries, which need it to be sorted.
/// </summary>
/// <remarks>
/// Writing reads a partition's pairs in random order. Each partition therefore has chunks of the arena for itself, so that the processor's caches cover the
/// pages that it needs at a time. Within a partition, pairs lie in the order of arrival.
/// </remarks>
internal sealed unsafe class SortBuffer(int partitions, long memoryBytes, IKeyComparer? order, ArenaPool pool) : IDisposable
{
    private const long MostBytes = 0x7000_0000;
    private const int BytesPerEntry = 2 * PairEntry.Bytes;
    private const int LongestHeader = 2 * Leb128.MaxBytes;
    private const int PrefetchAhead = 8;
    private const int CacheLine = 64;
    private const int MostSeparated = 64;
    private const int ChunksPerPartition = 16;
    private const long LongestChunk = 256 * 1024;
    private readonly long _limit = Math.Min(memoryBytes, MostBytes);
    private readonly int[] _counts = new int[partitions];

    // One for each partition, or for all of them if there are many.
    private readonly Chunk[] _chunks = new Chunk[partitions <= MostSeparated ? partitions : 1];
    private Arena? _arena;
    private byte* _start;
    private PairEntry* _entries;
    private long _capacity;
    private long _used;
    private int _pairs;

    public bool IsEmpty => _pairs == 0;

    private bool HasLongPairs => _used / _pairs > CacheLine;

    // The space for all entries, if there is one more.
    private long EntryBytes => (BytesPerEntry * (_pairs + 1L)) + PairEntry.Bytes;

    /// <summary>Adds a pair. Returns false if the memory is used up. An empty buffer takes a pair of any length.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public bool TryAdd(int partition, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        long length = LongestHeader + (long)key.Length + value.Length;
        ref Chunk chunk = ref _chunks[_chunks.Length == 1 ? 0 : partition];
        if (_pairs > 0 && _used + EntryBytes > _capacity) return false;
        if (length > chunk.End - chunk.Next && !TryExtend(ref chunk, length)) return false;
        Span<byte> to = new(_start + chunk.Next, (int)length);
        int at = Leb128.Write(to, (ulong)key.Length + 1);
        key.CopyTo(to[at..]);
        at += key.Length;
        at += Leb128.Write(to[at..], (ulong)value.Length);
        value.CopyTo(to[at..]);
        *(_entries - ++_pairs) = new PairEntry(order is null ? KeyPrefix.Of(key) : 0, (int)chunk.Next, partition);
        _counts[partition]++;
        chunk.Next += at + value.Length;
        return true;
    }

    /// <summary>Sorts and writes all pairs as a run, then is empty.</summary>
    public Run WriteRun(WorkFiles files, string path, IUtf8Combiner? combiner)
    {
        using RunWriter writer = new(files, path, partitions);
        Span<PairEntry> entries = ByPartition();
        PairSorter<Keys> sorter = new(new Keys(_start), order, new Span<PairEntry>(_entries - _pairs, _pairs));
        for (int partition = 0; partition < partitions; partition++)
        {
            Span<PairEntry> members = entries[.._counts[partition]];
            entries = entries[_counts[partition]..];
            if (members.IsEmpty) continue;
            sorter.Sort(members);
            writer.BeginPartition(partition);
            if (combiner is null) Write(members, writer);
            else new CombiningWriter(this, writer, combiner).Write(members);
        }

        Run run = writer.Finish();
        Clear();
        return run;
    }

    /// <summary>Sorts all pairs and leaves them in memory as a run, then is empty.</summary>
    /// <returns>The run; null if there is not enough memory, and then nothing has changed.</returns>
    public Run? Hold(RunMemory memory)
    {
        long bytes = Arena.WholePages(_used + (PairEntry.Bytes * (_pairs + 1L))) + Arena.WholePages(PairEntry.Bytes * (long)_pairs);
        if (!memory.TryTake(bytes)) return null;
        RunSegment[] segments = new RunSegment[partitions];
        PairEntry* entries;
        try
        {
            entries = SortAll(segments);
        }
        catch
        {
            // The user's order of keys failed.
            memory.Return(bytes);
            throw;
        }

        Arena arena = _arena!;
        bool hasLongPairs = HasLongPairs;
        Clear();
        _arena = null;
        _capacity = 0;
        return new Run("", segments) { Held = new HeldRun(arena, entries, hasLongPairs, bytes, memory, pool) };
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_arena is null) return;
        Clear();
        pool.Return(_arena);
        _arena = null;
    }

    internal ReadOnlySpan<byte> KeyAt(int place) => new Keys(_start).KeyAt(place);

    internal ReadOnlySpan<byte> ValueAt(int place)
    {
        PairForm pair = new(_start + place);
        return new ReadOnlySpan<byte>(_start + place + pair.ValueStart, pair.ValueLength);
    }

    private PairEntry* SortAll(RunSegment[] segments)
    {
        Span<PairEntry> entries = ByPartition();
        PairSorter<Keys> sorter = new(new Keys(_start), order, new Span<PairEntry>(_entries - _pairs, _pairs));
        int sorted = 0;
        for (int partition = 0; partition < partitions; partition++)
        {
            segments[partition] = new RunSegment(sorted, 0, _counts[partition]);
            sorter.Sort(entries.Slice(sorted, _counts[partition]));
            sorted += _counts[partition];
        }

        return (PairEntry*)Unsafe.AsPointer(ref MemoryMarshal.GetReference(entries));
    }

    // Continues a chunk if nothing follows it in the arena; otherwise begins another one.
    private bool TryExtend(ref Chunk chunk, long length)
    {
        long start = chunk.End == _used ? chunk.Next : _used;
        if (start + length + EntryBytes > _capacity && !TryMakeRoom(start + length + EntryBytes)) return false;
        long bytes = Math.Min(LongestChunk, _capacity / (ChunksPerPartition * _chunks.Length));
        _used = start + Math.Max(length, Math.Min(bytes, _capacity - start - EntryBytes));
        chunk = new Chunk { Next = start, End = _used };
        return true;
    }

    private bool TryMakeRoom(long needed)
    {
        if (_pairs > 0) return false;
        if (needed - BytesPerEntry > Array.MaxLength) throw new MapReduceException(JobFailure.TooLong, $"a pair of {needed - BytesPerEntry} bytes is too long: 2 GB are the limit");
        if (_arena is not null) pool.Return(_arena);
        _arena = null;
        _arena = pool.Take(Math.Max(needed, _limit));
        _start = _arena.Start;
        _entries = (PairEntry*)(_start + _arena.Bytes);
        _capacity = Math.Max(needed, _limit);
        return true;
    }

    private void Clear()
    {
        _arena!.Touch(_used + (PairEntry.Bytes * (_pairs + 1L)), PairEntry.Bytes * (long)_pairs);
        _counts.AsSpan().Clear();
        _chunks.AsSpan().Clear();
        _used = 0;
        _pairs = 0;

        // Space beyond the limit is only for a single long pair.
        _capacity = Math.Min(_capacity, _limit);
    }

    // A counting sort into the space after the pairs. Then the space of the entries is free for the sorter.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private Span<PairEntry> ByPartition()
    {
        PairEntry* to = (PairEntry*)(_start + ((_used + PairEntry.Bytes - 1) / PairEntry.Bytes * PairEntry.Bytes));
        int[] next = new int[partitions];
        for (int partition = 1; partition < partitions; partition++) next[partition] = next[partition - 1] + _counts[partition - 1];

        // The first to arrive is the last in memory.
        for (PairEntry* entry = _entries - 1; entry >= _entries - _pairs; entry--) to[next[entry->Partition]++] = *entry;
        return new Span<PairEntry>(to, _pairs);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Write(ReadOnlySpan<PairEntry> members, RunWriter writer)
    {
        bool isLong = HasLongPairs;
        for (int i = 0; i < members.Length; i++)
        {
            // The sorted entries refer to pairs in random order. Prefetch them, because each access would wait for memory.
            if (Sse.IsSupported && i + PrefetchAhead < members.Length)
            {
                byte* ahead = _start + members[i + PrefetchAhead].Place;
                Sse.Prefetch0(ahead);
                Sse.Prefetch0(ahead + CacheLine);
                if (isLong) Sse.Prefetch0(ahead + (2 * CacheLine));
            }

            byte* pair = _start + members[i].Place;
            PairForm form = new(pair);
            writer.Write(new ReadOnlySpan<byte>(pair, form.ValueStart + form.ValueLength), form.KeyStart, form.KeyLength);
        }
    }

    // A part of the arena: the offsets of the next pair and of the end.
    private struct Chunk
    {
        public long Next;
        public long End;
    }

    private readonly struct Keys(byte* start) : IKeySource
    {
        public ReadOnlySpan<byte> KeyAt(int place)
        {
            int at = 0;
            int length = PairForm.Read(start + place, ref at) - 1;
            return new ReadOnlySpan<byte>(start + place + at, length);
        }
    }
}
