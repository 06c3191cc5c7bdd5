using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>
/// Reads the nodes' windows for watches, because a store has no tails before cluster version 8. Its segments have format 1, which a node
/// of 0.7 can continue: they have neither chains nor digests, and keys expire at calendar times.
/// </summary>
internal sealed class WindowSource(CollectedChanges changes) : IChangeSource
{
    public int AnswerLimit => 1 << 20;

    public long[] ReadThrough => changes.Positions;

    // A window has no chain that could be compared.
    public bool IsProven => true;

    public IEnumerable<int> ShardsToAsk() => Enumerable.Range(0, changes.Positions.Length);

    public void BeginRound(int requests, int roundBytes)
    {
        // All rounds have the same limit.
    }

    public byte[] EncodeRequest(int[] shards) =>
        ChangesRequest.Encode(AnswerLimit, KeyRanges.Of([KeyRange.All]), [.. shards.Select(PositionOf)]);

    public Dictionary<int, ShardProgress> Read(ReadOnlyMemory<byte> answer, long askedMs)
    {
        Dictionary<int, ShardProgress> progress = [];
        ChangesAnswerReader reader = new(answer);
        while (reader.TryReadPart(out ShardId id))
        {
            int shard = id.Value;
            long before = changes.Positions[shard];
            while (reader.TryReadChange(out ShardChange change))
            {
                long endMs = change.LifetimeMs == 0 ? 0 : askedMs + change.LifetimeMs;
                changes.Add(new Change(shard, change.Kind, change.Revision, change.Key, change.Value, endMs));
            }

            ChangesEnd end = reader.End();
            if (end.Status == ChangesStatus.Ok) changes.AdvanceTo(shard, end.To);
            progress[shard] = new ShardProgress(end, HasAdvanced: changes.Positions[shard] > before);
        }

        return progress;
    }

    // Tails that have just started do not know the earlier changes. The cut keeps its digests, which tell the collector to switch.
    public Cut Admit(Cut cut) => cut.Changed is null ? cut : cut with { Changed = null };

    public Block EncodeCuts(List<Cut> complete) => Block.Of(complete.Select(static cut => cut with { Digests = null }));

    public ulong[]? CopyChains() => null;

    public long[]? TrimAfter(List<Cut> complete) => null;

    private ShardPosition PositionOf(int shard) => new(new(shard), PositionKind.After, changes.Positions[shard]) { AnyReplica = true };
}
