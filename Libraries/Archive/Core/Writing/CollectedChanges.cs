using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>
/// A run's position in each shard, and the changes that wait for its next segment. It outlasts a switch of the run's
/// <see cref="IChangeSource"/>, so a change that both sources deliver is stored once. Not thread-safe.
/// </summary>
/// <param name="last">The run's newest segment.</param>
/// <param name="rules">The rules for keys.</param>
internal sealed class CollectedChanges(ObjectHeader last, KeyRules rules)
{
    /// <summary>The size from which changes make a batch without a cut.</summary>
    public const int BatchBytes = 4 << 20;

    private const int ParallelBytes = 1 << 20, Ranges = 8, Threads = 4;
    private readonly AreaSet _areas = new(rules, last.Areas);
    private readonly KeyRules _rules = rules;
    private readonly PayloadWriter[] _waiting = [.. last.To.Select(static _ => new PayloadWriter(0))];
    private long _waitingBytes;

    /// <summary>The revision of each shard up to which the changes are known.</summary>
    public long[] Positions { get; } = [.. last.To];

    /// <summary>The revision of each shard's last change that belongs in the archive.</summary>
    public long[] LastIncluded { get; } = last.HasLaterChanges ? [.. last.To] : new long[last.To.Length];

    /// <inheritdoc cref="ObjectHeader.PatchedBytes"/>
    public long PatchedBytes { get; private set; } = last.PatchedBytes;

    /// <inheritdoc cref="AreaSet.All"/>
    public string[] Areas => _areas.All;

    public bool FillsBatch => _waitingBytes >= BatchBytes;

    /// <summary>The reason why the run cannot go on; null while it can.</summary>
    public string? Gap { get; private set; }

    /// <summary>Notes that the next changes are lost. The first reason stays.</summary>
    public void NoteGap(string reason) => Gap ??= reason;

    /// <summary>Adds a shard's next change, unless it is known already.</summary>
    public void Add(in Change change)
    {
        int shard = change.Shard;
        if (change.Revision <= Positions[shard]) return;
        Positions[shard] = change.Revision;
        if (!_rules.Includes(change.Key.Span)) return;

        _areas.Add(change.Key.Span);
        PayloadWriter writer = _waiting[shard];
        int before = writer.Length;
        change.WriteTo(writer);
        _waitingBytes += writer.Length - before;
        LastIncluded[shard] = change.Revision;
        if (change.Kind == TailRecord.Patch) PatchedBytes += new ValuePatch(change.Value.Span).Length;
    }

    /// <summary>Notes that a shard has no further change up to a revision.</summary>
    public void AdvanceTo(int shard, long revision) => Positions[shard] = Math.Max(Positions[shard], revision);

    /// <summary>Whether the run has a change that a cut with these revisions lacks.</summary>
    public bool HasAnyAfter(long[] revisions)
    {
        for (int shard = 0; shard < LastIncluded.Length; shard++)
            if (LastIncluded[shard] > revisions[shard]) return true;
        return false;
    }

    /// <summary>Removes the waiting changes, and returns them compressed.</summary>
    public List<Block> TakeBlocks()
    {
        bool isLarge = _waitingBytes >= ParallelBytes;
        _waitingBytes = 0;
        if (!isLarge) return Compress(0, _waiting.Length);

        // On a saturated machine a thread gets a few percent of a core. One thread would then compress more slowly than the nodes write.
        List<Block>[] blocks = new List<Block>[Ranges];
        Parallel.For(
            0, Ranges, new ParallelOptions { MaxDegreeOfParallelism = Threads },
            i => blocks[i] = Compress(i * _waiting.Length / Ranges, (i + 1) * _waiting.Length / Ranges));
        return [.. blocks.SelectMany(static some => some)];
    }

    private List<Block> Compress(int firstShard, int endShard)
    {
        BlockBuilder builder = new();
        for (int shard = firstShard; shard < endShard; shard++)
        {
            PayloadWriter writer = _waiting[shard];
            if (writer.Length > 0) builder.Add(shard, writer.Written);
            writer.Clear(keepAtMost: 2 * BatchBytes / _waiting.Length);
        }

        return builder.Take();
    }
}
