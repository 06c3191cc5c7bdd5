using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// A node's answer to a <see cref="TailRequest"/>. The loop only collects references to the records, which never change. Another thread
/// reads the evicted chunks, and copies all. Any replica may answer, because it has applied only committed entries.
/// </summary>
/// <param name="request">The request.</param>
internal sealed class TailAnswer(TailRequest request) : IDisposable
{
    private const int PartBytes = 40;
    private readonly List<(TailPart Part, long After, StoredItems? Disk)> _parts = [];
    private readonly Dictionary<Shard, IDisposable> _files = [];
    private int _bytes;

    /// <summary>Whether <see cref="Encode"/> may wait for the disk.</summary>
    public bool ReadsDisk => _files.Count > 0;

    /// <summary>
    /// A store's turn in the answer: the place of its first shard in the request. The first store may take all the room, so in a fixed
    /// order the others would wait for its whole backlog. Called on any thread.
    /// </summary>
    public int TurnOf(KeyValueStateMachine store)
    {
        HashSet<int> shards = [];
        foreach (TailStatus tail in store.DescribeTails()) shards.Add(tail.Shard);
        int place = request.Positions.FindIndex(position => shards.Contains(position.Shard));
        return place < 0 ? request.Positions.Count : place;
    }

    /// <summary>Adds the shards that a store serves. Called on the thread that applies entries.</summary>
    public TailAnswer Add(KeyValueStateMachine store)
    {
        // The shards take turns, one chunk at a time. A cut, and so a trim, needs the oldest changes of all of them. A new writer needs
        // one part of each before it stores anything.
        Queue<(Shard Shard, long After, int Position)> turns = new();
        foreach ((int number, long after) in request.Positions)
        {
            if (store.FindServed(new ShardId(number)) is { } shard && shard.Revision >= after && Begin(shard, after))
                turns.Enqueue((shard, after, shard.Tail!.CountThrough(after)));
        }

        while (turns.TryDequeue(out (Shard Shard, long After, int Position) turn))
            if (AddPart(turn.Shard, turn.After, turn.Position)) turns.Enqueue((turn.Shard, turn.After, turn.Position + 1));
        return this;
    }

    /// <summary>Returns the parts. They are longer than <see cref="TailRequest.MostBytes"/> if some were left out.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        int size = _bytes + (PartBytes * _parts.Count);
        PayloadWriter answer = new(size);
        foreach ((TailPart part, long after, StoredItems? disk) in _parts)
        {
            TailPart whole =
                disk is null ? part : part with { Records = ValueOf(disk.Find(ArchivedKeys.ChunkOf(part.Through), int.MaxValue)) };
            if (disk is not null && whole.Records.IsEmpty) throw new IOException($"Shard {part.Shard} lacks a chunk of its tail.");
            (_bytes > request.MostBytes ? whole : whole.Skip(after)).WriteTo(answer);
        }

        return answer.Detach();
    }

    public void Dispose()
    {
        foreach (IDisposable files in _files.Values) files.Dispose();
    }

    private static ReadOnlyMemory<byte> ValueOf(in Item item) => item.Buffer.AsMemory(item.Offset, item.Length);

    // Returns whether the shard has records for the answer.
    private bool Begin(Shard shard, long after)
    {
        int number = shard.Id.Value;
        if (shard.Tail is not { } tail) _parts.Add((new(number, TailPart.NoTail, shard.Revision, 0, default), after, null));
        else if (tail.Last <= after) _parts.Add((new(number, tail.Last, shard.Revision, tail.Chain, default), after, null));
        return shard.Tail?.Last > after;
    }

    // Adds a chunk, or the records after the last one. Returns whether the shard gets another turn.
    private bool AddPart(Shard shard, long after, int position)
    {
        (int number, ShardTail tail) = (shard.Id.Value, shard.Tail!);
        (long from, ulong chain) =
            position == 0 ? (tail.First, tail.FirstChain) : (tail.Chunks[position - 1].Revision, tail.Chunks[position - 1].Chain);
        if (position == tail.Count)
        {
            _parts.Add((new(number, from, shard.Revision, chain, tail.Open), after, null));
            _bytes += tail.Open.Length;
            return false;
        }

        if (_bytes > request.MostBytes) return false;
        TailChunk chunk = tail.Chunks[position];
        ref readonly Item item = ref shard.Cache.Peek(ArchivedKeys.ChunkOf(chunk.Revision));
        StoredItems? disk = Unsafe.IsNullRef(in item) || item.IsHead ? shard.Cache.Stored! : null;
        if (disk is not null && !_files.ContainsKey(shard)) _files.Add(shard, disk.Retain());
        _parts.Add((new(number, from, chunk.Revision, chain, disk is null ? ValueOf(item) : default), after, disk));
        _bytes += chunk.Length;
        return true;
    }
}
