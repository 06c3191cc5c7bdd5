using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Autopilot;
using Quorleans.KeyValue.Handoff;
using Quorleans.Raft;
using Quorleans.Raft.Node;

namespace Quorleans.Simulation;

/// <summary>
/// One start of a node that runs the real <see cref="Planner"/> while it leads the shard controller's group. It replaces
/// <c>AutopilotService</c>: surveys and steps cross the faulty network. The simulation has no group <c>members</c>, so the record is a
/// variable of the run, which a node reads and writes only when it has confirmed its majority.
/// </summary>
internal sealed class NodeAutopilot
{
    private const long TimeoutUs = 500_000, BusyUs = 100_000, WaitUs = 300_000;
    private readonly AutopilotRun _run;
    private readonly SimulatedNode _node;
    private readonly Planner _planner;
    private readonly AutopilotChecker.Witness _witness = new();

    internal NodeAutopilot(AutopilotRun run, SimulatedNode node)
    {
        (_run, _node, _planner) = (run, node, new Planner(run.Settings));
        node.After(WaitUs, () => _ = TurnAsync());
    }

    private World World => _run.Cluster.World;

    private async Task TurnAsync()
    {
        try
        {
            long pauseUs = await RoundAsync().ConfigureAwait(false);
            _node.After(_node.Elapsing(pauseUs), () => _ = TurnAsync());
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            _run.Checker.Fail("nothing throws where nobody catches", e.ToString());
        }
    }

    private async Task<long> RoundAsync()
    {
        if (_node.Core(GroupNames.Controller) is not { Role: RaftRole.Leader }
            || await ReadMapAsync().ConfigureAwait(false) is not { } seen)
        {
            _planner.Interrupt();
            _witness.Interrupt();
            return WaitUs;
        }

        AutopilotRecord record = _run.Record;
        ClusterView view = await SurveyAsync(seen.Map, record).ConfigureAwait(false);
        Plan plan = _planner.Next(view, World.NowUs / 1000);
        _run.Checker.Planned(_witness, view, plan);
        Task<bool>[] outcomes = [.. plan.Steps.Select(step => ExecuteAsync(step, record, seen.TimeMs))];
        for (int i = 0; i < outcomes.Length; i++)
        {
            bool isDone = await outcomes[i].ConfigureAwait(false);
            World.Trace?.Line($"autopilot on {_node.Name}, {(isDone ? "done" : "failed")}: {plan.Steps[i].Text}");
            _planner.OnEnded(plan.Steps[i], isDone);
            if (isDone) _run.Checker.Done(plan.Steps[i]);
        }

        return plan.Steps.Count > 0 ? BusyUs : plan.Waits.Count > 0 ? WaitUs : _run.Settings.IdleMs * 1000;
    }

    private async Task<(ShardMap Map, long TimeMs)?> ReadMapAsync() =>
        await SubmitAsync(isQuery: true, NodeReconciler.Question(null)).ConfigureAwait(false) is { Status: OutcomeStatus.Ok } reply
        && NodeReconciler.Read(reply.Result.Span, null) is { } map ? (map, reply.LogTimeMs) : null;

    private Task<ClerkReply> SubmitAsync(bool isQuery, byte[] payload)
    {
        TaskCompletionSource<ClerkReply> answer = new();
        _node.Submit(GroupNames.Controller, isQuery, payload, reply => _node.After(World.StepUs, () => answer.TrySetResult(reply)));
        _node.After(TimeoutUs, () => answer.TrySetResult(new ClerkReply(OutcomeStatus.Unknown, default)));
        return answer.Task;
    }

    private async Task<ClusterView> SurveyAsync(ShardMap map, AutopilotRecord record)
    {
        (string Name, int Gid)[] names =
            [(GroupNames.Controller, 0), .. map.Groups.Select(static place => (GroupNames.Of(place.Gid), place.Gid))];
        SimulatedNode[] nodes = [.. _run.Machines.Joined];
        Task<Report?>[] calls = [.. nodes.Select(node => CallAsync<Report>(node.Name, (here, answer) => answer(Describe(here, names))))];
        List<NodeView> views = [];
        List<(Term Term, GroupView Group)> led = [];
        for (int i = 0; i < nodes.Length; i++)
        {
            Report? report = await calls[i].ConfigureAwait(false);
            views.Add(report?.Node ?? new NodeView(nodes[i].Name, NodeHealth.Silent));
            led.AddRange(report?.Led ?? []);
        }

        bool isMoving = map.Shards.Any(static shard => shard.IsMoving) || map.Groups.Any(static group => group.Phase != GroupPhase.Active);
        return new ClusterView
        {
            Nodes = views, Groups = [.. names.Select(Newest)], Record = record, HomeGroup = GroupNames.Controller,
            Shards = new ShardsView(map.Shards.Length, isMoving, [.. map.Nodes.Select(static node => (node.Name, node.NodeId))]),
        };

        GroupView Newest((string Name, int Gid) id)
        {
            GroupView? group = led.Where(one => one.Group.Name == id.Name).OrderBy(static one => one.Term).LastOrDefault().Group;
            if (group is null) return new GroupView(id.Name, id.Gid);
            // Only a node that works reports its damaged replicas.
            return group with
            {
                Members = [.. group.Members.Select(member => member with
                {
                    IsDamaged = member.IsDamaged && views.Exists(node => node.Name == member.Node && node.Health == NodeHealth.Working),
                })],
            };
        }
    }

    private Report Describe(SimulatedNode node, (string Name, int Gid)[] groups)
    {
        Guid? damage = _run.Machines.DamageOf(node);
        NodeHealth health = node.Raft?.StopReason is not null ? NodeHealth.Failed
            : damage is null ? NodeHealth.Working : NodeHealth.Damaged;
        List<(Term, GroupView)> led = [];
        foreach ((string name, int gid) in groups)
        {
            if (node.Core(name) is not { Role: RaftRole.Leader } core || node.Failure(name) is not null) continue;
            led.Add((core.Term, new GroupView(name, gid)
            {
                Leader = node.Name, Configuration = core.Membership.Index.Value,
                IsChanging = core.Membership.IsJoint || core.Membership.Index > core.Commit,
                Members = [.. core.DescribeMembers().Select(member => Describe(name, member))],
            }));
        }

        NodeView view =
            new(node.Name, health) { Disk = node.NodeId, Machine = node.Name, Zone = _run.ZoneOf(node), Damage = damage ?? default };
        return new Report(view, led);
    }

    private MemberView Describe(string group, MemberProgress seen) =>
        new(seen.Member.Id.Value, seen.Member.Node, seen.Member.NodeId, seen.Kind != MemberKind.Learner)
        {
            IsActive = seen.IsActive, IsCaughtUp = seen.IsCaughtUp, Progress = (seen.Match.Value, seen.SnapshotOffset),
            IsDamaged = _run.Machines.IsDamaged(group, seen.Member),
        };

    private async Task<bool> ExecuteAsync(Step step, AutopilotRecord seen, long logTimeMs)
    {
        switch (step)
        {
            case ChangeMembers change:
                return await CallAsync(change.Group.Leader!, node => ChangeAsync(node, change)).ConfigureAwait(false);
            case MoveLeader move:
                return await CallAsync(move.Group.Leader!, node => TransferAsync(node, move)).ConfigureAwait(false);
            case ClearNode clear:
                return await CallAsync(clear.Node.Name, node => Task.FromResult(Clear(node, clear))).ConfigureAwait(false);
            case CreateGroups create:
                JoiningGroup[] groups = [.. create.Groups.Select(static group => new JoiningGroup(group.Gid, [.. group.Nodes]))];
                return await CommandAsync(ControllerCommand.Join(groups), logTimeMs).ConfigureAwait(false);
            case UnregisterNode gone:
                return await CommandAsync(new RemoveNodeCommand(gone.Node), logTimeMs).ConfigureAwait(false);
            case ChangeRecord note:
                if (await ReadMapAsync().ConfigureAwait(false) is null || !ReferenceEquals(_run.Record, seen)) return false;
                _run.Record = AutopilotRecord.Decode(seen.With(note.Added, note.Dropped).Encode());
                return true;
            default:
                throw new InvalidOperationException($"So few nodes cannot cause this step: {step.Text}");
        }
    }

    private static async Task<bool> ChangeAsync(SimulatedNode leader, ChangeMembers step)
    {
        MembershipChange change = new()
        {
            Expected = new LogIndex(step.Group.Configuration),
            Add = step.Add is { } node ? [new NewMember(node.Name, node.Disk)] : [],
            Promote = [.. step.Promote.Select(static member => new MemberId(member.Id))],
            Remove = step.Remove is { } member ? [new MemberId(member.Id)] : [],
        };
        return (await leader.Raft!.ChangeMembershipAsync(step.Group.Name, change).ConfigureAwait(false)).IsDone;
    }

    private static async Task<bool> TransferAsync(SimulatedNode leader, MoveLeader step)
    {
        try
        {
            return await leader.Raft!.TransferLeadershipAsync(step.Group.Name, step.Node).ConfigureAwait(false) == TransferStatus.Started;
        }
        catch (RaftRefusedException)
        {
            return false;
        }
    }

    private bool Clear(SimulatedNode node, ClearNode step)
    {
        if (_run.Machines.DamageOf(node) != step.Node.Damage) return false;
        _run.Checker.Clears(node);
        _run.Machines.Clear(node);
        return true;
    }

    private async Task<bool> CommandAsync(ControllerCommand command, long logTimeMs)
    {
        CommandSession session = new(_run.Cluster.ShardingOf(_node)!.NewClient(), 1, 0, logTimeMs + 30_000);
        ClerkReply reply = await SubmitAsync(isQuery: false, ControllerCodec.Encode(session, command)).ConfigureAwait(false);
        return reply.Status == OutcomeStatus.Ok && !ControllerCodec.TryRead(reply.Result.Span, out ControllerResult result).IsError
            && result.Status == ControllerStatus.Ok;
    }

    private async Task<bool> CallAsync(string to, Func<SimulatedNode, Task<bool>> work) =>
        await CallAsync<object>(to, (node, answer) =>
        {
            Task<bool> task = work(node);
            if (task.IsCompleted) answer(task.Result);
            else task.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(() => answer(task.Result));
        }).ConfigureAwait(false) is true;

    /// <summary>Calls a node. The result is null if no answer comes in time.</summary>
    private Task<T?> CallAsync<T>(string to, Action<SimulatedNode, Action<T>> handle)
        where T : class
    {
        TaskCompletionSource<T?> answer = new();
        SimulatedNetwork network = _run.Cluster.Network;
        int life = _node.Life;
        _node.After(TimeoutUs, () => answer.TrySetResult(null));
        Packet request = new(PacketKind.ClientRequest, _node.Name, to, GroupNames.Controller, default, default, World.NowUs);
        Packet reply = request with { Kind = PacketKind.ClientReply, From = to, To = _node.Name };
        if (to == _node.Name)
            _node.After(World.StepUs, () => handle(_node, Return));
        else
            network.Request(request, _node, (receiver, _) => handle(receiver, Reply), _ => answer.TrySetResult(null));
        return answer.Task;

        void Reply(T result) => network.Reply(reply, _node, life, () => answer.TrySetResult(result), () => answer.TrySetResult(null));

        void Return(T result)
        {
            if (_node.Life == life) _node.After(World.StepUs, () => answer.TrySetResult(result));
        }
    }

    private sealed record Report(NodeView Node, IReadOnlyList<(Term Term, GroupView Group)> Led);
}
