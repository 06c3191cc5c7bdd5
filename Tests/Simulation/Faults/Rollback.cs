using Quorleans.Raft;

namespace Quorleans.Simulation;

/// <summary>
/// A node returns with an older copy of its disk. The product notices that only if a member that knows better answers in time
/// (docs/guarantees.md, remaining risks). So the node gets an empty disk as soon as that is no longer certain.
/// </summary>
internal sealed class Rollback(FaultInjector f, SimulatedNode node, RaftCore core)
{
    private const long LookUs = 200;

    private readonly IReadOnlyDictionary<string, byte[]> _copy = node.Disk.Copy();
    private readonly Guid _disk = node.NodeId;
    private readonly MemberId _self = core.Self;
    private readonly Membership _members = core.Membership;
    private readonly LogIndex _last = core.Log.LastIndex;

    internal static Fault Fault { get; } = new("rolled-back disk", "disk", Begin) { LosesDisks = true };

    private static bool Begin(FaultInjector f)
    {
        if (f.Running() is not { HasStopped: false } node || f.CoreOf(node) is not { } core || !IsIntact(f, node)) return false;

        // The copy must have this configuration.
        if (node.Log is not { IsInFlight: false, HasPending: false }) return false;
        f.World.After(f.Duration(), new Rollback(f, node, core).Return);
        return true;
    }

    private static bool IsIntact(FaultInjector f, SimulatedNode node) =>
        !node.Disk.IsCrashed && !f.Checker.GoneDisks.Contains(node.NodeId) && f.CanLose(node);

    private void Return()
    {
        if (f.IsHealed || node.NodeId != _disk || !IsIntact(f, node) || f.CoreOf(node)?.Self != _self) return;
        if (f.Nodes.FirstOrDefault(KnowsBetter) is not { } witness) return;
        node.Crash(UnsyncedFate.Random);
        f.World.Trace?.Line($"{node.Name} is rolled back to entry {_last}, and {witness.Name} knows better");
        node.Disk.RollBack(_copy);
        f.Checker.RollsBack(node, _self);
        f.Cluster.Start(node);

        // The node's clock may run three times too fast.
        RaftOptions raft = node.Options.Raft;
        Watch(witness, witness.Life, node.Life, f.World.NowUs + (raft.ElectionTicks * raft.TickMilliseconds * 1000L / 4));
    }

    private bool KnowsBetter(SimulatedNode other) => f.CoreOf(other) is { } its && IsHeard(its.Self)
        && other.ReplicaOf(its.Group.Name) is { } replica && replica.Peers.StoredBy(_self).Index > _last
        && !replica.Health.NeedsVoteOf(_self);

    // The copy asks its voters. The only voter asks its learners, and without any, every request comes from an unknown member.
    private bool IsHeard(MemberId witness) => _members is { IsJoint: false, Voters: [var only] } && only.Id == _self
        ? _members.IsMember(witness) || _members.Learners.IsEmpty
        : _members.IsVoter(witness);

    private void Watch(SimulatedNode witness, int witnessLife, int life, long untilUs)
    {
        if (node.NodeId != _disk) return;
        if (node.IsUp && node.Life == life && IsMarked())
        {
            f.Marks.Reached("recovery: an older copy is noticed");
            if (f.Random.OneIn(2)) f.Crash(node, UnsyncedFate.Random);
            f.World.After(f.Duration(), () => f.Administrator.Reach(f.Administrator.Spare(), node.Name));
        }
        else if (node.IsUp && node.Life == life && witness.Life == witnessLife && f.World.NowUs < untilUs)
        {
            f.World.After(LookUs, () => Watch(witness, witnessLife, life, untilUs));
        }
        else
        {
            node.Crash(UnsyncedFate.Random);
            f.Checker.Loses(node, wholeDisk: true);
            node.Wipe();
            f.StartLater(node, f.Duration());
        }
    }

    private bool IsMarked() => node.Raft!.FindPast(f.Cluster.Group.Name) is { OutdatedIn: var cluster } && cluster != Guid.Empty;
}
