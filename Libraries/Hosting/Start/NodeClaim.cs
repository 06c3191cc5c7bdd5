namespace Quorleans.Hosting;

/// <summary>The result of <see cref="StartStep.ClaimIdentity"/>.</summary>
/// <param name="Self">The node's name, addresses and data directory.</param>
/// <param name="Discovery">Their source. It differs from the plan's if the seeds' list lacks the node.</param>
internal sealed record NodeClaim(ConfiguredNode Self, PeerDiscovery Discovery)
{
    /// <summary>Whether the node is in no configured list, and has found its own name and address.</summary>
    public bool IsUnlisted => Discovery is PeerDiscovery.Joining or PeerDiscovery.Alone;
}
