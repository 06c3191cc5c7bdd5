namespace Quorleans.Simulation;

/// <summary>Damage in the runs and manifests of running nodes, in the profile <c>damage</c>. It spares one voter of the group.</summary>
internal static class RotFaults
{
    internal static IReadOnlyList<Fault> All { get; } =
    [
        new("wrong bit in a run", "disk", f => Rot(f, RunsOf, Flip)),
        new("truncated run", "disk", f => Rot(f, RunsOf, Truncate)),
        new("missing run", "disk", f => Rot(f, RunsOf, static (_, node, file) => node.Disk.Remove(file))),
        new("wrong bit in a manifest", "disk", f => Rot(f, ManifestOf, Flip)),
    ];

    /// <summary>Makes half of a run's faults damage. No member is removed, because it may have the good copy.</summary>
    internal static Swarm AddTo(Swarm swarm, SimulationOptions options)
    {
        Fault[] others = [.. swarm.Faults.Where(static fault => fault.Area != MembershipFaults.Area)];
        IEnumerable<Fault> own = others.Select(static (_, i) => All[i % All.Count]).Where(fault => !options.Without.Contains(fault.Name));
        return swarm with
        {
            Faults = [.. others, .. own], FaultIntervalUs = swarm.FaultIntervalUs / 2,
            SnapshotThresholdBytes = [.. swarm.SnapshotThresholdBytes.Select(static bytes => Math.Min(bytes, 4_000))],
            Engines = [.. swarm.Engines.Select(static sizes => sizes ?? new EngineSizes(CacheBytes: 400, BlockBytes: 64))],
        };
    }

    private static bool Rot(
        FaultInjector f, Func<SimulatedNode, string, string[]> filesOf, Action<FaultInjector, SimulatedNode, string> damage)
    {
        string group = f.Cluster.Group.Name;
        SimulatedNode[] voters = [.. f.Nodes.Where(node => f.Checker.Members.Voters.Any(voter => voter.NodeId == node.NodeId))];
        if (voters.Any(node => f.CoreOf(node) is null || node.Disk.IsCrashed)) return false;

        // The good copy must have everything that the others have dropped from their logs.
        long needed = voters.Max(node => f.CoreOf(node)!.Applied.Value);
        SimulatedNode[] good =
        [
            .. voters.Where(node => f.CoreOf(node)!.Applied.Value >= needed && !node.ReplicaOf(group)!.Repairer.IsActive
                && !node.Damaged.Overlaps(NamedBy(node, group))),
        ];
        if (good.Length == 0) return false;
        SimulatedNode spared = f.Random.Of(good);
        bool isDone = false;
        foreach (SimulatedNode node in voters)
        {
            if (node == spared || f.Random.OneIn(3) || filesOf(node, group) is not { Length: > 0 } files) continue;
            string file = f.Random.Of(files);
            f.World.Trace?.Line($"{node.Name}: {file} rots");
            node.Damaged.Add(file);
            damage(f, node, file);
            if (f.Random.OneIn(3)) f.Crash(node, UnsyncedFate.Random);
            isDone = true;
        }

        return isDone;
    }

    private static IEnumerable<string> NamedBy(SimulatedNode node, string group) =>
        node.Disk.List().Where(name => name.Contains($"-{group}-", StringComparison.Ordinal))
            .Concat(Checker.RunFilesOf(node.ReplicaOf(group)!));

    // Only complete files: an unfinished one has no bytes at rest yet.
    private static string[] RunsOf(SimulatedNode node, string group) =>
        [.. Checker.RunFilesOf(node.ReplicaOf(group)!).Where(name => node.Disk.Exists(name) && node.Disk.LengthOf(name) > 0)];

    private static string[] ManifestOf(SimulatedNode node, string group) =>
        node.Core(group)!.Snapshot is { } snapshot
        && node.ReplicaOf(group)!.Catalog.Find(snapshot.Index, null) is { Files: not null } file
            ? [file.Name]
            : [];

    private static void Flip(FaultInjector f, SimulatedNode node, string file) =>
        node.Disk.Corrupt(file, f.Random.Between(0, node.Disk.LengthOf(file)), (byte)(1 << f.Random.Below(8)));

    private static void Truncate(FaultInjector f, SimulatedNode node, string file) =>
        node.Disk.Cut(file, f.Random.Between(0, node.Disk.LengthOf(file)));
}
