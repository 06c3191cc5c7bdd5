using System.ComponentModel;

namespace Quorleans.KeyValue.Handoff;

/// <summary>
/// Computes the steps by which a node follows the shard controller's newest map: replicas to create and remove, groups whose moves to drive, and reports to the
/// controller. The host repeats this regularly, so no message has to arrive. Deterministic; not thread-safe.
/// </summary>
/// <remarks>
/// A round of the host: ask the controller <see cref="Question"/>; pass the answer to <see cref="Learn"/>; for each of <see cref="Places"/> find the local state and call
/// <see cref="Step"/>; call <see cref="Sweep"/> for each local replica; execute the effects; repeat after <see cref="PauseMs"/>.
/// </remarks>
/// <param name="self">The node.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class NodeReconciler(ControllerNode self)
{
    private const int IdleMs = 100, BusyMs = 50;

    /// <summary>The newest map known, or null.</summary>
    public ShardMap? Map { get; private set; }

    /// <summary>The pause after a round in milliseconds. It is shorter while shards move.</summary>
    public int PauseMs { get; private set; } = IdleMs;

    /// <summary>
    /// The groups of the newest map that may concern this node. These are all existing ones, because a group may have a member here that only its leader knows,
    /// and removed ones that were here.
    /// </summary>
    public IReadOnlyList<GroupPlace> Places { get; private set; } = [];

    /// <summary>The query to the controller for a newer map.</summary>
    /// <param name="known">The map, or null.</param>
    public static byte[] Question(ShardMap? known) => ControllerCodec.Encode(new MapQuery(known?.Revision ?? -1));

    /// <summary>Reads the controller's answer to <see cref="Question"/>.</summary>
    /// <param name="answer">The answer.</param>
    /// <param name="known">The map that the query named.</param>
    /// <returns>The newest map, which may be the known one; null if the answer is invalid.</returns>
    public static ShardMap? Read(ReadOnlySpan<byte> answer, ShardMap? known) =>
        ControllerCodec.TryRead(answer, out ControllerAnswer? read).IsError || read is not MapAnswer map ? null : map.Map ?? known;

    /// <summary>Handles a map. Older ones than before are ignored.</summary>
    /// <param name="map">The map.</param>
    /// <param name="effects">Receives the steps.</param>
    public void Learn(ShardMap map, List<NodeEffect> effects)
    {
        ArgumentNullException.ThrowIfNull(map);
        ArgumentNullException.ThrowIfNull(effects);
        if (Map is null || map.Revision > Map.Revision) Adopt(map);
        if (!Map!.Nodes.Contains(self)) Tell(default, new RegisterNodeCommand(self), effects);
    }

    /// <summary>Returns the steps for one of <see cref="Places"/>.</summary>
    /// <param name="place">The group.</param>
    /// <param name="here">Its local state.</param>
    /// <param name="effects">Receives the steps, in the order in which to execute them.</param>
    public void Step(in GroupPlace place, in HostedGroup here, List<NodeEffect> effects)
    {
        ArgumentNullException.ThrowIfNull(effects);
        if (place.Phase == GroupPhase.Gone)
        {
            effects.Add(new NodeEffect { Kind = NodeEffectKind.End, Place = place });
            return;
        }

        // Only members of the first configuration start by themselves, and only once. The group's leader adds later ones, and a member that lost its log must not start again.
        if (here.Incarnation == 0 && place.Version == 0 && place.Nodes.Contains(self) && here.PastIncarnation < place.Incarnation)
            effects.Add(new NodeEffect { Kind = NodeEffectKind.Begin, Place = place });
        if (here.Incarnation != place.Incarnation) return;
        effects.Add(new NodeEffect { Kind = NodeEffectKind.Drive, Place = place });
        if (!here.Leads) return;
        if (place.Phase == GroupPhase.Joining) Tell(place, new GroupActiveCommand(place.Gid, place.Incarnation), effects);
        if (here.Version > place.Version) Tell(place, new MembersChangedCommand(place.Gid, place.Incarnation, here.Version, here.Nodes), effects);
    }

    /// <summary>
    /// Removes a local replica whose group was removed. The controller may not know of it, because it was a learner or became a member just
    /// before the group's end.
    /// </summary>
    /// <param name="gid">The group's gid.</param>
    /// <param name="incarnation">Its incarnation.</param>
    /// <param name="effects">Receives the step.</param>
    public void Sweep(int gid, long incarnation, List<NodeEffect> effects)
    {
        ArgumentNullException.ThrowIfNull(effects);
        // An older map may not contain the group yet. A group that a newer map no longer contains never returns.
        if (Map is not { } map || map.Revision < incarnation || map.Find(gid) is { } group && group.Incarnation == incarnation) return;
        foreach (GroupPlace place in Places)
            if (place.Gid == gid && place.Incarnation == incarnation) return;
        effects.Add(new NodeEffect { Kind = NodeEffectKind.End, Place = new GroupPlace(gid, incarnation, GroupPhase.Gone, 0, []) });
    }

    /// <summary>The report to the controller when no replica of a removed group is left here.</summary>
    /// <param name="place">The group.</param>
    public ControllerCommand Cleaned(in GroupPlace place) => new GroupCleanedCommand(place.Gid, place.Incarnation, self.Name);

    private void Adopt(ShardMap map)
    {
        Map = map;
        List<GroupPlace> places = [];
        foreach (GroupPlace group in map.Groups) places.Add(group);
        foreach (GroupPlace group in map.Gone)
            if (group.Nodes.Contains(self)) places.Add(group);
        Places = places;
        PauseMs = IdleMs;
        foreach (ShardPlace shard in map.Shards)
            if (shard.IsMoving) PauseMs = BusyMs;
    }

    private static void Tell(in GroupPlace place, ControllerCommand report, List<NodeEffect> effects) =>
        effects.Add(new NodeEffect { Kind = NodeEffectKind.Report, Place = place, Report = report });
}
