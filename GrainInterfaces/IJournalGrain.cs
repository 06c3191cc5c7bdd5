using Orleans.Concurrency;

namespace Quorleans.GrainInterfaces;

/// <summary>The records of one node, whose name is the key. Only nodes that report <see cref="NodeDetails.Recent"/> have it.</summary>
[Alias("Quorleans.IJournalGrain")]
internal interface IJournalGrain : IGrainWithStringKey
{
    /// <summary>Returns all its events. A merge needs the old ones to recognize another node's late record of them.</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("ReadEvents")]
    Task<ClusterEvent[]> ReadEvents();

    /// <summary>Returns its samples from a time on, and the last one before, which shows that a gap there is an outage.</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("ReadSamples")]
    Task<NodeSample[]> ReadSamples(long sinceMs);

    /// <summary>Returns its copies of other nodes' samples from a time on, except those of some nodes.</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("ReadCopies")]
    Task<NodeSample[]> ReadCopies(long sinceMs, string[] except);
}
