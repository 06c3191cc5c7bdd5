namespace Quorleans.GrainInterfaces;

/// <summary>A range of a shard's keys, of which no replica can read some.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="From">The lower bound.</param>
/// <param name="To">The upper bound, exclusive.</param>
[GenerateSerializer, Immutable, Alias("Quorleans.LostKeys")]
internal sealed record LostKeys(int Shard, byte[] From, byte[] To);
