using Quorleans.KeyValue;
using Quorleans.KeyValue.Autopilot;
using Quorleans.Raft;
using Quorleans.Raft.Storage;

namespace Quorleans.Simulation;

/// <summary>The truth about the machines of an autopilot's run, and the faults that add and destroy them.</summary>
internal sealed class Machines(ShardedCluster cluster, ShardedChecker checker, PlannerSettings settings, int founders)
{
    private const string Area = "autopilot";
    private readonly HashSet<SimulatedNode> _joined = [.. cluster.Base.Nodes.Take(founders)];
    private readonly HashSet<SimulatedNode> _dead = [], _withoutLog = [];
    private readonly Dictionary<(string Node, string Group), int> _lostMembers = [];
    private readonly Dictionary<SimulatedNode, Guid> _damages = [];
    private int _losses;

    /// <summary>The nodes that the cluster knows.</summary>
    internal IEnumerable<SimulatedNode> Joined => cluster.Base.Nodes.Where(_joined.Contains);

    /// <summary>The nodes that run once the faults have ended.</summary>
    internal IEnumerable<SimulatedNode> Living => Joined.Where(node => !_dead.Contains(node));

    /// <summary>The nodes that never return.</summary>
    internal IReadOnlyCollection<SimulatedNode> Dead => _dead;

    /// <summary>The faults that only this profile has.</summary>
    internal IReadOnlyList<Fault> Faults =>
    [
        new("node joins", Area, Join),
        new("disk lost", Area, f => Lose(f, Loss.Disk)),
        new("machine lost", Area, f => Lose(f, Loss.Machine)),
        new("replicas damaged", Area, f => Lose(f, Loss.Replicas)),
        new("log corrupt", Area, f => Lose(f, Loss.Log)),
        new("long absence", Area, f => f.Crash(f.Running(), UnsyncedFate.Random, f.Random.Between(DeadUs / 2, 2 * DeadUs))),
        new("flapping node", Area, Flap),
        new("full stop", Area, FullStop),
        new("rolling restart", Area, RollingRestart),
    ];

    private enum Loss
    {
        Disk,
        Machine,
        Replicas,
        Log,
    }

    private long DeadUs => settings.DeadMs * 1000;

    internal bool StaysDown(SimulatedNode node) => !_joined.Contains(node) || _dead.Contains(node);

    /// <summary>The id of the damage for which a node serves nothing; null if it has none.</summary>
    internal Guid? DamageOf(SimulatedNode node) => _damages.TryGetValue(node, out Guid damage) ? damage : null;

    internal void Clear(SimulatedNode node) => _damages.Remove(node);

    /// <summary>Whether a member's data is gone from a disk that still works.</summary>
    internal bool IsDamaged(string group, in Member member) =>
        Find(member.Node).NodeId == member.NodeId && _lostMembers.GetValueOrDefault((member.Node, group)) >= member.Id.Value;

    /// <summary>Whether a member can never work again.</summary>
    internal bool IsGone(string group, in Member member) => IsGone(member.Node, member.NodeId) || IsDamaged(group, member);

    internal SimulatedNode Find(string name) => cluster.Network.Find(name)!;

    /// <summary>Reads from the ledger which members a node has lost with its log.</summary>
    internal void OnStarted(SimulatedNode node)
    {
        if (!_withoutLog.Remove(node)) return;
        foreach (string group in checker.Living.Select(static group => group.Cluster.Group.Name))
            if (node.Raft!.FindPast(group) is { } past) _lostMembers[(node.Name, group)] = past.Member;
    }

    private bool IsGone(string node, Guid disk) => _dead.Contains(Find(node)) || Find(node).NodeId != disk;

    private bool Join(FaultInjector f)
    {
        if (cluster.Base.Nodes.FirstOrDefault(node => !_joined.Contains(node)) is not { } next) return false;
        _joined.Add(next);
        f.StartLater(next, f.Duration());
        return true;
    }

    private bool Lose(FaultInjector f, Loss loss)
    {
        if (f.Running() is not { Disk.IsCrashed: false } node || !CanLose(node)) return false;
        node.Crash(UnsyncedFate.Random);
        if (loss == Loss.Machine) return _dead.Add(node);
        foreach (Checker group in checker.Living) group.Loses(node, wholeDisk: loss == Loss.Disk);
        if (loss == Loss.Disk)
        {
            node.Wipe();
            foreach ((string Node, string Group) key in _lostMembers.Keys.Where(key => key.Node == node.Name).ToArray())
                _lostMembers.Remove(key);
        }
        else
        {
            node.Disk.Lose(static name => name != ReplicaLedger.FileName);
            _withoutLog.Add(node);
        }

        if (loss == Loss.Log) _damages[node] = new Guid(++_losses, 0, 0, new byte[8]);
        f.StartLater(node, f.Duration());
        return true;
    }

    // Three voters survive one loss. So the next one comes only after a repair, and never hits a group that has fewer.
    private bool CanLose(SimulatedNode node)
    {
        if (cluster.Map is not { } map || _withoutLog.Count + _damages.Count > 0) return false;
        foreach (ControllerNode known in map.Nodes)
            if (IsGone(known.Name, known.NodeId)) return false;
        foreach (Checker group in checker.Living)
        {
            string name = group.Cluster.Group.Name;
            if (group.Members.IsJoint || group.Members.All().Any(member => IsGone(name, member))) return false;
            if (group.Members.Voters.Length < 3 && group.Members.Voters.Any(voter => voter.Node == node.Name)) return false;
        }

        return true;
    }

    private bool Flap(FaultInjector f)
    {
        if (f.Running() is not { } node) return false;
        long periodUs = f.Random.Between(DeadUs / 10, DeadUs / 2);
        for (int i = 0; i < 4; i++) Later(f, i * periodUs, () => f.Crash(node, UnsyncedFate.Random, periodUs * 3 / 4));
        return true;
    }

    // The nodes return within a part of the time until dead, long after they stopped.
    private bool FullStop(FaultInjector f)
    {
        if (!f.Random.OneIn(3)) return false;
        foreach (SimulatedNode node in f.Nodes) f.Crash(node, UnsyncedFate.Kept, DeadUs + f.Random.Between(0, DeadUs / 2));
        return true;
    }

    private bool RollingRestart(FaultInjector f)
    {
        long atUs = 0;
        foreach (SimulatedNode node in Living)
        {
            long downUs = f.Random.Between(100_000, DeadUs / 4);
            Later(f, atUs, () => f.Crash(node, UnsyncedFate.Kept, downUs));
            atUs += downUs + 300_000;
        }

        return true;
    }

    private static void Later(FaultInjector f, long us, Action fault) => f.World.After(us, () =>
    {
        if (!f.IsHealed) fault();
    });
}
