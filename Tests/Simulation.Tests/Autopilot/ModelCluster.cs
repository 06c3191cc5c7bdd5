using Quorleans.KeyValue.Autopilot;

namespace Quorleans.Simulation.Tests;

/// <summary>A cluster without Raft for directed tests of the planner. It accepts every step, so no other check hides a wrong one.</summary>
internal sealed class ModelCluster
{
    public const long Dead = 300_000, Second = 1_000;
    private readonly PlannerSettings _settings;
    private readonly SortedDictionary<string, NodeView> _nodes = new(StringComparer.Ordinal);
    private readonly HashSet<string> _unregistered = [];
    private int _lastId;
    private long _now;

    /// <summary>Creates n1, n2, … with the groups <c>ctl</c> and <c>g1</c> on the first ones.</summary>
    public ModelCluster(int nodes, int replicas = 3, int voters = 3)
    {
        _settings = new PlannerSettings(voters, Dead);
        Planner = new Planner(_settings);
        for (int i = 1; i <= nodes; i++) Start($"n{i}");
        string[] first = [.. _nodes.Keys.Take(replicas)];
        Create("ctl", 0, first);
        Create("g1", 1, first);
    }

    /// <summary>The shards and disks; null if the planner shall know neither.</summary>
    public ModelData? Data { get; set; }

    public bool GrainsFollowShards { get; set; }

    public Planner Planner { get; private set; }

    public Dictionary<string, GroupView> Groups { get; } = [];

    public AutopilotRecord Record { get; set; } = AutopilotRecord.Empty;

    public IReadOnlyList<string>? FoundersBeforeRecord { get; set; }

    /// <summary>The nodes whose replicas answer, but lack entries.</summary>
    public HashSet<string> Behind { get; } = [];

    /// <summary>The ids of members whose replicas have stopped.</summary>
    public HashSet<int> Damaged { get; } = [];

    /// <summary>The silent nodes whose replicas of <c>ctl</c> still work, as those of <c>members</c> do without a silo.</summary>
    public HashSet<string> WithoutSilo { get; } = [];

    /// <summary>The nodes whose disks are full.</summary>
    public HashSet<string> Full { get; } = [];

    /// <summary>The nodes that work, but miss the planner's survey.</summary>
    public HashSet<string> Slow { get; } = [];

    /// <summary>The running nodes whose present processes may stop.</summary>
    public string[] Granted =>
    [
        .. from node in _nodes.Values
           where node is { Health: NodeHealth.Working, StopRequest: { } id } && Record.Has(MarkKind.StopGranted, id, node.Name)
           select node.Name,
    ];

    public List<Step> Taken { get; } = [];

    public Plan Last { get; private set; } = new([], [], []);

    public IEnumerable<string> Actions => Taken.Select(static step => step.Action);

    public void Start(string node) => _nodes[node] = _nodes.TryGetValue(node, out NodeView? known)
        ? known with { Health = NodeHealth.Working, StopRequest = null }
        : new NodeView(node, NodeHealth.Working) { Disk = NewDisk(), Machine = node };

    public void Stop(params string[] nodes)
    {
        foreach (string node in nodes) Change(node, static view => view with { Health = NodeHealth.Silent });
    }

    public void AskToStop(params string[] nodes)
    {
        foreach (string node in nodes.Except(Granted))
        {
            Change(node, view => view with { StopRequest = view.StopRequest ?? $"r{++_lastId}" });
            Mark(MarkKind.StopRequested, _nodes[node].StopRequest!, node);
        }
    }

    public void Wipe(string node) => Change(node, view => view with { Disk = NewDisk() });

    public void Change(string node, Func<NodeView, NodeView> change) => _nodes[node] = change(_nodes[node]);

    public void Damage(string group, string node) => Damaged.Add(Groups[group].Members.Single(member => member.Node == node).Id);

    public void Mark(MarkKind kind, string group = "*", string node = "*") => Record = Record.With([new Mark(kind, group, node)]);

    public void Create(string name, int gid, IEnumerable<string> nodes) =>
        Groups[name] = new GroupView(name, gid) { Members = [.. nodes.Select(node => NewMember(node, isVoter: true))] };

    /// <summary>Another node takes over, and knows only the replicated state.</summary>
    public void ReplacePlanner() => Planner = new Planner(_settings);

    public string VotersOf(string group) =>
        string.Join(' ', Groups[group].Voters.Select(static voter => voter.Node).Order(StringComparer.Ordinal));

    public string LearnersOf(string group) => string.Join(' ', Groups[group].Learners.Select(static learner => learner.Node));

    /// <summary>Lets time pass without a survey.</summary>
    public void Skip(long ms) => _now += ms;

    /// <summary>Surveys at intervals, and takes the steps.</summary>
    public void Run(long ms, long periodMs = Second)
    {
        for (long end = _now + ms; _now < end; _now += periodMs)
        {
            Last = Planner.Next(Look(), _now);
            foreach (Step step in Last.Steps) Take(step);
        }
    }

    /// <summary>Runs until nothing has happened for longer than any of the planner's times.</summary>
    public void Settle(long periodMs = Second)
    {
        for (int i = 0, before = -1; before != Taken.Count; i++)
        {
            if (i == 10 * periodMs / Second)
                throw new InvalidOperationException($"The planner does not rest: {string.Join("; ", Actions.TakeLast(10))}");
            before = Taken.Count;
            Run(Dead + (10 * periodMs), periodMs);
        }
    }

    private static NodeView Silent(NodeView node) => new(node.Name, NodeHealth.Silent) { IsFounder = node.IsFounder };

    private Guid NewDisk() => new(++_lastId, 0, 0, new byte[8]);

    private MemberView NewMember(string node, bool isVoter) => new(++_lastId, node, _nodes[node].Disk, isVoter);

    private bool Works(MemberView member) =>
        _nodes[member.Node] is { Health: NodeHealth.Working } node && node.Disk == member.Disk && !Damaged.Contains(member.Id);

    private ClusterView Look()
    {
        _unregistered.RemoveWhere(node => _nodes[node].Health == NodeHealth.Working);
        return new ClusterView
        {
            Nodes = [.. _nodes.Values.Select(Look)],
            Groups = [.. Groups.Values.ToArray().Select(Look)],
            Shards = new ShardsView(64, false,
                [.. _nodes.Values.Where(node => !_unregistered.Contains(node.Name)).Select(static node => (node.Name, node.Disk))])
            {
                All = [.. Data?.Shards ?? []],
            },
            Record = Record, HomeGroup = "ctl", FoundersBeforeRecord = FoundersBeforeRecord, GrainsFollowShards = GrainsFollowShards,
        };
    }

    private NodeView Look(NodeView node)
    {
        if (node.Health == NodeHealth.Silent || Slow.Contains(node.Name)) return Silent(node);
        return Data?.SpaceOf(node.Name) is { } space ? node with { Space = space, HasRoom = space.FreeBytes >= space.ReserveBytes } : node;
    }

    // A leader stays until its election timeout ends, even without a majority.
    private GroupView Look(GroupView group)
    {
        string? leader = group.Voters.Where(Works).OrderByDescending(voter => voter.Node == group.Leader).FirstOrDefault()?.Node;
        group = Groups[group.Name] = group with { Leader = leader };
        return leader is null ? new GroupView(group.Name, group.Gid) : group with
        {
            Members = [.. group.Members.Select(member => member with
            {
                IsActive = IsHeard(member), IsCaughtUp = IsHeard(member) && !Behind.Contains(member.Node),
                IsDamaged = Damaged.Contains(member.Id), IsFull = Full.Contains(member.Node),
            })],
        };

        bool IsHeard(MemberView member) => Works(member) || (group.Name == "ctl" && WithoutSilo.Contains(member.Node));
    }

    private void Take(Step step)
    {
        Taken.Add(step);
        switch (step)
        {
            case ChangeMembers change:
                GroupView group = Groups[change.Group.Name];
                IEnumerable<MemberView> members = group.Members.Where(member => member.Id != change.Remove?.Id)
                    .Select(member => change.Promote.Any(promoted => promoted.Id == member.Id) ? member with { IsVoter = true } : member);
                Groups[group.Name] =
                    group with { Members = [.. members, .. change.Add is { } node ? [NewMember(node.Name, false)] : (MemberView[])[]] };
                break;
            case MoveLeader move:
                Groups[move.Group.Name] = Groups[move.Group.Name] with { Leader = move.Node };
                break;
            case CreateGroups create:
                foreach ((int gid, IReadOnlyList<string> nodes) in create.Groups) Create($"g{gid}", gid, nodes);
                break;
            case ClearNode clear:
                Start(clear.Node.Name);
                break;
            case UnregisterNode gone:
                _unregistered.Add(gone.Node);
                break;
            case RetireName old:
                _nodes.Remove(old.Node);
                _unregistered.Remove(old.Node);
                break;
            case ChangeRecord note:
                Record = AutopilotRecord.Decode(Record.With(note.Added, note.Dropped).Encode());
                break;
        }

        Data?.Take(step);
        Planner.OnEnded(step, isDone: true);
    }
}
