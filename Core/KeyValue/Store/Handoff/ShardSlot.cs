namespace Quorleans.KeyValue.Store;

/// <summary>
/// A group's record of one shard, in addition to its phase. Steps of moves before the last one are late and have no effect
/// (<c>HandoffStepTests.EveryStep_RepeatedOrLate_ChangesNothing</c>).
/// </summary>
internal sealed class ShardSlot
{
    /// <summary>The epoch of this group's current or last ownership; 0 if it never owned the shard.</summary>
    public long Epoch;

    /// <summary>The last move of the shard that this group has begun, completed, aborted or cancelled.</summary>
    public ShardMove Move;

    /// <summary>Whether that move was aborted here, as its source.</summary>
    public bool Aborted;

    /// <summary>The number of the copy's attempt.</summary>
    public int Attempt;

    /// <summary>The source's log index at which the attempt's copy was taken.</summary>
    public long Start;

    /// <summary>The log index of the freeze; 0 if the shard is not frozen.</summary>
    public long FreezeIndex;

    /// <summary>The log time of the freeze.</summary>
    public long FreezeTimeMs;

    /// <summary>The shard's owner as far as known, if it is not this group.</summary>
    public GroupRef Owner;

    /// <summary>The shard's epoch at that owner.</summary>
    public long OwnerEpoch;

    /// <summary>The number of failed imports of the move.</summary>
    public int Failures;

    /// <summary>The part received so far; null unless the shard is being imported and the part is valid.</summary>
    public ShardImport? Import;

    /// <summary>Copies the slot for reading, in constant time.</summary>
    public ShardSlot Clone()
    {
        var clone = (ShardSlot)MemberwiseClone();
        clone.Import = Import?.Clone();
        return clone;
    }
}
