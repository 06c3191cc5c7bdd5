using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>Reads the shards' tails. Each part of an answer must continue the chain that the run has reached.</summary>
/// <remarks>
/// It has two phases. First it asks each shard for its chain at the run's position, and collects nothing. When all shards have shown the
/// right one, it reads their records. That reading begins at the last cut, because the stamps after it are in no segment.
/// </remarks>
internal sealed class TailSource : IChangeSource
{
    private const string NoTail = "the store has stopped keeping its changes, as after accept-loss or a time without the archive";
    private const string Dropped = "the store no longer has the changes that follow it";
    private const string Forked = "the store has another history than the archive, as after a disk was reverted";
    private readonly CollectedChanges _changes;
    private readonly CutQueue _cuts;
    private readonly Tail[] _tails;
    private long _partsReceived;

    /// <param name="changes">The run's changes.</param>
    /// <param name="cuts">The run's cuts, which get the stamps.</param>
    /// <param name="chains">The chains at the run's positions. If the list is empty, the source adopts those that it finds.</param>
    public TailSource(CollectedChanges changes, CutQueue cuts, ulong[] chains)
    {
        _changes = changes;
        _cuts = cuts;
        ReadThrough = [.. cuts.Last.Revisions];
        _tails = [.. ReadThrough.Select((_, shard) => new Tail { Chain = chains is [] ? null : chains[shard] })];
    }

    public int AnswerLimit { get; private set; }

    public long[] ReadThrough { get; }

    public bool IsProven => Array.TrueForAll(_tails, static tail => tail.IsProven);

    public IEnumerable<int> ShardsToAsk()
    {
        Func<int, bool> isWanted = IsProven ? MayRead : NeedsProof;
        // An answer may have no room for all shards, so those that have waited longest come first.
        return Enumerable.Range(0, _tails.Length).Where(isWanted).OrderBy(shard => _tails[shard].LastPart);
    }

    // A round waits for its slowest node. With several nodes it takes longer, and so it may bring twice as much.
    public void BeginRound(int requests, int roundBytes) =>
        AnswerLimit = IsProven ? 2 * roundBytes / Math.Max(2, requests) : roundBytes / 4;

    public byte[] EncodeRequest(int[] shards)
    {
        long[] after = IsProven ? ReadThrough : _changes.Positions;
        List<(int Shard, long After)> positions = new(shards.Length);
        foreach (int shard in shards) positions.Add((shard, after[shard]));
        return new TailRequest(AnswerLimit, positions).Encode();
    }

    public Dictionary<int, ShardProgress> Read(ReadOnlyMemory<byte> answer, long askedMs)
    {
        // An answer that completes the proof begins at the run's positions, not at the last cut. So the phase holds for all its parts.
        bool isProof = !IsProven;
        Dictionary<int, ShardProgress> progress = [];
        while (!answer.IsEmpty && _changes.Gap is null)
        {
            TailPart part = TailPart.Take(ref answer);
            int shard = part.Shard;
            long before = ReadThrough[shard];
            if (isProof) TakeProof(part);
            else TakeRecords(part);
            _tails[shard].LastPart = ++_partsReceived;

            long after = ReadThrough[shard];
            bool hasAdvanced = isProof || after > before || progress.GetValueOrDefault(shard).HasAdvanced;
            ChangesEnd end = new(ChangesStatus.Ok, after, Head: -1, Node: null, HasMore: after < part.Through);
            progress[shard] = new ShardProgress(end, hasAdvanced);
        }

        return progress;
    }

    public Cut Admit(Cut cut)
    {
        if (cut.Digests is null) _changes.NoteGap(NoTail);
        return cut;
    }

    public Block EncodeCuts(List<Cut> complete) => Block.Of(complete);

    public ulong[] CopyChains() => Array.ConvertAll(_tails, static tail => tail.Chain!.Value);

    public long[]? TrimAfter(List<Cut> complete) => complete.Exists(static cut => cut.HasRecords) ? complete[^1].Revisions : null;

    private bool NeedsProof(int shard) => !_tails[shard].IsProven;

    // The stamps of a group with all shards are in the first one. They wait for the changes of the others, so it pauses when they are many.
    private bool MayRead(int shard) => shard != 0 || _cuts.HasRoomForStamp;

    private void TakeProof(in TailPart part)
    {
        if (NeedsProof(part.Shard)) CheckChain(part);
    }

    private void TakeRecords(in TailPart part)
    {
        int shard = part.Shard;
        if (!MayRead(shard)) return;
        CheckChain(part);
        if (_changes.Gap is not null) return;

        ReadOnlyMemory<byte> records = part.Skip(ReadThrough[shard]).Records;
        while (!records.IsEmpty)
        {
            TailRecord record = TailRecord.Take(ref records);
            if (record.Revision > _changes.Positions[shard]) _tails[shard].Chain = record.Chain;
            if (record.Kind == TailRecord.Stamp) _cuts.Add(TailStamp.Read(record.Value.Span));
            else _changes.Add(new Change(shard, record.Kind, record.Revision, record.Key, record.Value, -record.EndMs));
        }

        ReadThrough[shard] = Math.Max(ReadThrough[shard], part.Through);
        _changes.AdvanceTo(shard, part.Through);
    }

    private void CheckChain(in TailPart part)
    {
        long position = _changes.Positions[part.Shard];
        if (part.After > position)
        {
            _changes.NoteGap(part.After == TailPart.NoTail ? NoTail : Dropped);
            return;
        }

        // A part that ends before the position, as that of a lagging replica does, shows nothing about the chain there.
        if (part.Through < position) return;
        Tail tail = _tails[part.Shard];
        ulong found = part.Skip(position).Chain;
        tail.Chain ??= found;
        if (tail.Chain == found) tail.IsProven = true;
        else _changes.NoteGap(Forked);
    }

    private sealed class Tail
    {
        /// <summary>The chain at the shard's position; null if the run has none yet.</summary>
        public ulong? Chain { get; set; }

        /// <summary>Whether a replica has shown that chain.</summary>
        public bool IsProven { get; set; }

        /// <summary>The number of the shard's latest part, among the received parts of all shards.</summary>
        public long LastPart { get; set; }
    }
}
