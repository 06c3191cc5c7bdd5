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
    private readonly List<IDisposable> _files = [];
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
        foreach ((int number, long after) in request.Positions)
            if (store.FindServed(new ShardId(number)) is { } shard && shard.Revision >= after) Add(shard, after);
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

    public void Dispose() => _files.ForEach(static files => files.Dispose());

    private static ReadOnlyMemory<byte> ValueOf(in Item item) => item.Buffer.AsMemory(item.Offset, item.Length);

    private void Add(Shard shard, long after)
    {
        int number = shard.Id.Value;
        if (shard.Tail is not { } tail)
        {
            _parts.Add((new(number, TailPart.NoTail, shard.Revision, 0, default), after, null));
            return;
        }

        if (tail.Last <= after)
        {
            _parts.Add((new(number, tail.Last, shard.Revision, tail.Chain, default), after, null));
            return;
        }

        (int next, int files) = (tail.CountThrough(after), _files.Count);
        (long from, ulong chain) =
            next == 0 ? (tail.First, tail.FirstChain) : (tail.Chunks[next - 1].Revision, tail.Chunks[next - 1].Chain);
        foreach (TailChunk chunk in tail.Chunks[next..])
        {
            if (_bytes > request.MostBytes) return;
            ref readonly Item item = ref shard.Cache.Peek(ArchivedKeys.ChunkOf(chunk.Revision));
            StoredItems? disk = Unsafe.IsNullRef(in item) || item.IsHead ? shard.Cache.Stored! : null;
            if (disk is not null && _files.Count == files) _files.Add(disk.Retain());
            _parts.Add((new(number, from, chunk.Revision, chain, disk is null ? ValueOf(item) : default), after, disk));
            (from, chain, _bytes) = (chunk.Revision, chunk.Chain, _bytes + chunk.Length);
        }

        _parts.Add((new(number, from, shard.Revision, chain, tail.Open), after, null));
        _bytes += tail.Open.Length;
    }
}
