namespace Quorleans.GrainInterfaces;

/// <summary>The part of a node's report that comes from its recorder of events and history.</summary>
/// <param name="Samples">Its newest samples. Other nodes copy them, so that the charts keep the load of a node that has failed.</param>
/// <param name="Silent">The nodes that do not answer it.</param>
/// <param name="Shards">The shards of the groups that it leads.</param>
[GenerateSerializer, Immutable, Alias("Quorleans.RecentRecords")]
internal sealed record RecentRecords(
    [property: Id(0)] NodeSample[] Samples, [property: Id(1)] SilentNode[] Silent, [property: Id(2)] ShardUse[] Shards);

/// <summary>A node that has not answered since a time, in milliseconds since 1970.</summary>
[GenerateSerializer, Immutable, Alias("Quorleans.SilentNode")]
internal sealed record SilentNode([property: Id(0)] string Node, [property: Id(1)] long SinceMs);

/// <summary>The size of a shard, and its recent load.</summary>
[GenerateSerializer, Immutable, Alias("Quorleans.ShardUse")]
internal readonly record struct ShardUse(
    [property: Id(0)] int Shard, [property: Id(1)] long Keys, [property: Id(2)] long Bytes, [property: Id(3)] double OpsPerSecond);
