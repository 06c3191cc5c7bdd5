using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>The Clerk's knowledge of one shard: its session there, and the group that serves it.</summary>
internal sealed class ShardState(ShardId id, GroupState group)
{
    /// <summary>The client's outstanding writes. They belong to the shard and stay with it when it moves to another group.</summary>
    public OperationSession Session;

    /// <summary>A key of the shard, for steps of transactions; null until one is needed.</summary>
    public byte[]? Key { get; set; }

    /// <summary>The shard's number.</summary>
    public ShardId Id { get; } = id;

    /// <summary>The group that serves it, as far as known.</summary>
    public GroupState Group { get; private set; } = group;

    /// <summary>The shard's epoch in that group; 0 if the group is a guess.</summary>
    public long Epoch { get; private set; }

    /// <summary>The number of consecutive refusals. Refusals of batches that were in flight together count once.</summary>
    public int Refusals { get; private set; }

    /// <summary>The time of the next attempt after a refusal. All operations on the shard wait until then.</summary>
    public long NotBeforeMs { get; private set; } = long.MinValue;

    /// <summary>The number of fences without an answer. All other operations on the shard wait for them.</summary>
    public int OpenFences { get; set; }

    /// <summary>The time until which its transactions use two phases, because its group has declined one.</summary>
    public long DeclinesUntilMs { get; set; } = long.MinValue;

    /// <summary>Sets the group that serves the shard.</summary>
    public void MoveTo(GroupState group, long epoch)
    {
        Group = group;
        Epoch = epoch;
    }

    /// <summary>Pauses all operations on the shard, because its group does not serve it at the moment.</summary>
    public void Pause(long nowMs, int pauseMs)
    {
        if (NotBeforeMs > nowMs) return;
        Refusals++;
        NotBeforeMs = nowMs + pauseMs;
    }

    /// <summary>Ends the pause, because the group served the shard.</summary>
    public void Served()
    {
        Refusals = 0;
        NotBeforeMs = long.MinValue;
    }
}
