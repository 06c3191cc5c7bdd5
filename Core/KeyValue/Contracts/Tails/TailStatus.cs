namespace Quorleans.KeyValue;

/// <summary>A shard's tail, as one replica has it.</summary>
/// <param name="Group">The number of its group.</param>
/// <param name="Shard">The shard.</param>
/// <param name="Bytes">The size of its chunks, before compression.</param>
/// <param name="Changed">The revision of its last change.</param>
/// <param name="Chain">The chain after that change.</param>
/// <param name="Archived">The revision to which it was trimmed.</param>
/// <param name="HasDropped">Whether it has dropped changes that no restore point had, and none has followed.</param>
internal readonly record struct TailStatus(int Group, int Shard, long Bytes, long Changed, ulong Chain, long Archived, bool HasDropped)
{
    public bool IsArchived => Changed <= Archived;
}
