using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// The whole state of the state machine. It has the shards, the log time of the last entry, and the position of the sweep that removes old sessions. The
/// position is replicated, because it decides when a session is removed: a replica that starts from a snapshot must continue there.
/// </summary>
internal sealed class StoreState
{
    /// <summary>The shard that the sweep has reached; -1 between two sweeps.</summary>
    public int SweepShard = -1;

    /// <summary>The last client that the sweep has examined.</summary>
    public ClientId SweepAfter;

    /// <summary>The earliest log time of the next sweep.</summary>
    public long NextSweepMs;

    /// <summary>The log time of the last applied entry.</summary>
    public long TimeMs;

    /// <summary>The group's cluster version.</summary>
    public int Version = ClusterFormats.Newest;

    /// <summary>False if no shard is partial (<see cref="ItemCache.IsPartial"/>). Not replicated.</summary>
    public bool IsPartial;

    /// <summary>The state's own reference to the files of its last checkpoint; null before the first one, and in a clone.</summary>
    public ISnapshotFiles? Files;

    /// <summary>Creates an empty state.</summary>
    /// <param name="shardCount">The number of shards.</param>
    /// <param name="ownsAll">Whether the group owns all shards at epoch 1; otherwise it owns none.</param>
    public StoreState(int shardCount, bool ownsAll)
    {
        Shards = new Shard[shardCount];
        Slots = new ShardSlot[shardCount];
        Phases = new ShardPhase[shardCount];
        for (int i = 0; i < shardCount; i++)
        {
            Shards[i] = new Shard(new ShardId(i));
            Slots[i] = new ShardSlot { Epoch = ownsAll ? 1 : 0 };
            Phases[i] = ownsAll ? ShardPhase.Serving : ShardPhase.Absent;
        }
    }

    private StoreState(StoreState other)
    {
        Shards = new Shard[other.Shards.Length];
        Slots = new ShardSlot[Shards.Length];
        Phases = [.. other.Phases];
        for (int i = 0; i < Shards.Length; i++)
        {
            Shards[i] = other.Shards[i].Clone();
            Slots[i] = other.Slots[i].Clone();
        }

        SweepShard = other.SweepShard;
        SweepAfter = other.SweepAfter;
        NextSweepMs = other.NextSweepMs;
        TimeMs = other.TimeMs;
        Version = other.Version;
        IsPartial = other.IsPartial;
    }

    /// <summary>The shards by number.</summary>
    public Shard[] Shards { get; }

    /// <summary>The phase of each shard. A dense array, because every operation reads one element.</summary>
    public ShardPhase[] Phases { get; }

    /// <summary>The state of each shard's moves.</summary>
    public ShardSlot[] Slots { get; }

    /// <summary>Whether the group answers clients for a shard.</summary>
    public bool Serves(int shard) => Phases[shard] is ShardPhase.Serving or ShardPhase.Exporting;

    /// <summary>The object with a shard's items: the import if there is one, because the shard itself is empty then.</summary>
    public Shard DataOf(int shard) => Slots[shard].Import?.Shard ?? Shards[shard];

    /// <summary>Whether a shard's chunks are still arriving from another group.</summary>
    public bool IsBeingCopied(int shard) => Slots[shard].Import is { IsCopied: false };

    /// <summary>The part of the digest for the shards' moves: 0 if the group owns all shards and none ever moved.</summary>
    public UInt128 HandoffDigest()
    {
        HandoffTable? table = null;
        UInt128 sum = 0;
        for (int i = 0; i < Shards.Length; i++)
        {
            if (HandoffTable.IsInitial(this, i)) continue;
            sum += StrongHash.OfItem((table ??= new HandoffTable()).Encode(this, i), [], i);
            if (Slots[i].Import is { } import) sum += import.Shard.Seal;
        }

        return sum;
    }

    /// <summary>Copies the state for reading. The time depends only on the number of shards.</summary>
    public StoreState Clone() => new(this);

    /// <summary>
    /// Examines some sessions, and removes those that no retry can need. A sweep over all shards begins every quarter of the retention time. Each
    /// entry examines more sessions than it can create: twice the number of its operations, plus 8.
    /// </summary>
    public void Sweep(int operations, int retentionMs)
    {
        if (SweepShard < 0)
        {
            if (TimeMs < NextSweepMs) return;
            SweepShard = 0;
            SweepAfter = default;
            NextSweepMs = TimeMs + Math.Max(1000, retentionMs / 4);
        }

        int budget = 8 + 2 * operations;
        // Skip a shard that is being moved: its digest must be the same in both groups, which sweep at different entries.
        while (Phases[SweepShard] != ShardPhase.Serving || Shards[SweepShard].Sweep(ref SweepAfter, TimeMs - retentionMs, ref budget))
        {
            SweepAfter = default;
            if (++SweepShard == Shards.Length)
            {
                SweepShard = -1;
                return;
            }

            // A shard without sessions also takes time.
            budget--;
        }
    }
}
