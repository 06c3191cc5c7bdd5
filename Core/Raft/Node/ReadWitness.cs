namespace Quorleans.Raft.Node;

/// <summary>
/// States that a follower was still in a term after some reads had begun. For these reads, it counts like its response to a round of
/// heartbeats (docs/internals/decisions/0057-reads-in-one-round-trip.md).
/// </summary>
/// <param name="Incarnation">The group's incarnation.</param>
/// <param name="Member">The follower.</param>
/// <param name="Term">Its term.</param>
internal sealed record ReadWitness(long Incarnation, MemberId Member, Term Term);
