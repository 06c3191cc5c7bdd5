using System.Collections.Frozen;
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;

namespace Quorleans.Grains.Placement;

/// <summary>Finds the silo that hosts a node, according to this silo's view of the cluster. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SiloLocator
{
    private static readonly View Empty = new(null, null, FrozenDictionary<string, SiloAddress>.Empty, false);
    private readonly SiloNodes? _nodes;
    private volatile IClusterMembershipService? _membership;
    private volatile View _view = Empty;

    /// <summary>Creates a locator for silos with the names of their nodes.</summary>
    /// <param name="membership">The cluster's membership.</param>
    public SiloLocator(IClusterMembershipService membership) => _membership = membership;

    /// <summary>Creates a locator that finds no silo before <see cref="Begin"/>.</summary>
    /// <param name="nodes">Maps silos to nodes; null if silos have the names of their nodes.</param>
    /// <remarks>
    /// Resolving Orleans' membership service fixes the silo's start time. A silo that then waits for its log or for other nodes would seem unable to
    /// join, and the others would evict it. The silo's life cycle therefore resolves the service, not the first message.
    /// </remarks>
    internal SiloLocator(SiloNodes? nodes) => _nodes = nodes;

    /// <summary>The nodes whose silos are active.</summary>
    public IReadOnlyList<string> Nodes => Look().ByNode.Keys;

    /// <summary>Whether the membership contains silos whose node is unknown.</summary>
    internal bool LacksNodes => Look().IsIncomplete;

    /// <summary>Finds the newest active silo that hosts a node.</summary>
    /// <param name="node">The node's name.</param>
    /// <param name="silo">Its address.</param>
    /// <returns>Whether there is one.</returns>
    /// <remarks>
    /// A restarted node has a new silo. The row of its old silo may still say Active until Orleans detects the failure. The newest silo's process has
    /// locked the node's data directory.
    /// </remarks>
    public bool TryFind(string node, [NotNullWhen(true)] out SiloAddress? silo) => Look().ByNode.TryGetValue(node, out silo);

    /// <summary>Whether a silo hosts a node, according to its name or its row.</summary>
    internal bool IsHostedBy(string node, ILocalSiloDetails silo) =>
        string.Equals(node, _nodes is null ? silo.Name : _nodes.Find(silo.SiloAddress), StringComparison.Ordinal);

    /// <summary>Sets the membership service. Called when the silo starts.</summary>
    internal void Begin(IClusterMembershipService membership) => _membership = membership;

    /// <summary>Makes the locator find no silo. Called before the silo stops sending calls, which Orleans would log as errors.</summary>
    internal void End() => _membership = null;

    // Called for each Raft message. The dictionary is created again only if the membership or the map of nodes has changed.
    private View Look()
    {
        if (_membership is not { } membership) return Empty;
        View view = _view;
        ClusterMembershipSnapshot snapshot = membership.CurrentSnapshot;
        IReadOnlyDictionary<SiloAddress, string>? nodes = _nodes?.Current;
        if (ReferenceEquals(view.Snapshot, snapshot) && ReferenceEquals(view.Nodes, nodes)) return view;
        return _view = Find(snapshot, nodes);
    }

    private View Find(ClusterMembershipSnapshot snapshot, IReadOnlyDictionary<SiloAddress, string>? nodes)
    {
        Dictionary<string, SiloAddress> found = new(StringComparer.Ordinal);
        bool isMissing = false;
        foreach ((SiloAddress address, ClusterMember member) in snapshot.Members)
        {
            string? node = nodes is null ? member.Name : nodes.GetValueOrDefault(address);
            isMissing |= node is null && member.Status is SiloStatus.Joining or SiloStatus.Active;
            if (member.Status != SiloStatus.Active || string.IsNullOrEmpty(node)) continue;
            if (!found.TryGetValue(node, out SiloAddress? other) || IsNewer(address, other)) found[node] = address;
        }

        if (isMissing) _nodes?.Missing?.Invoke();
        return new View(snapshot, nodes, found.ToFrozenDictionary(StringComparer.Ordinal), isMissing);
    }

    // A generation is the second of the silo's start. Silos of the same second are ordered by address, so that all silos choose the same one.
    private static bool IsNewer(SiloAddress left, SiloAddress right) =>
        left.Generation != right.Generation ? left.Generation > right.Generation : left.CompareTo(right) > 0;

    private sealed record View(ClusterMembershipSnapshot? Snapshot, IReadOnlyDictionary<SiloAddress, string>? Nodes, FrozenDictionary<string, SiloAddress> ByNode, bool IsIncomplete);
}
