using Quorleans.Raft;
using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Simulation.Tests;

/// <summary>Three nodes with the product's timers, and a network that loses the packets that a test selects.</summary>
internal sealed class LivenessCluster : INetworkModel
{
    private readonly SimulatedCluster _cluster;

    internal LivenessCluster(ulong seed = 1, bool leases = false, bool pulses = true, int groups = 1)
    {
        World = new World(seed);
        SimulatedNodeOptions options = new()
        {
            Machines = static (_, _) => WatchedMachine.OfStore(60_000), LeaseReads = leases, SendsPulses = pulses,
        };
        _cluster = new SimulatedCluster(World, 3, options, this);
        _cluster.Start();
        for (int i = 2; i <= groups; i++)
            foreach (SimulatedNode node in Nodes) node.CreateGroup(new GroupId($"g{i}", 1), _cluster.Initial);
        Run(3_000);
    }

    internal World World { get; }

    internal IReadOnlyList<SimulatedNode> Nodes => _cluster.Nodes;

    internal SimulatedNode Leader => _cluster.Leader ?? throw new InvalidOperationException("The group has no leader.");

    internal SimulatedNode[] Followers => [.. Nodes.Where(node => node != Leader)];

    internal Func<Packet, bool> Loses { get; set; } = static _ => false;

    internal Func<Packet, long> DelayUs { get; set; } = static _ => World.HopUs;

    public bool ReportsDeadReceiver => false;

    public Fate Decide(in Packet packet) => Loses(packet) ? Fate.Lost : new Fate(DelayUs(packet));

    internal void Run(int ms) => World.RunFor(TimeSpan.FromMilliseconds(ms));

    internal void Restart(SimulatedNode node)
    {
        node.Crash(UnsyncedFate.Kept);
        Assert.True(_cluster.Start(node));
    }

    /// <summary>Runs for a time, and returns the number of Raft's requests and of pulses with their answers.</summary>
    internal (long Requests, long Pulses) Count(int ms)
    {
        NetworkCounters sent = _cluster.Network.Counters;
        (long requests, long pulses) = (sent.Packets(PacketKind.RaftRequest), sent.Packets(PacketKind.Pulse));
        Run(ms);
        return (sent.Packets(PacketKind.RaftRequest) - requests, sent.Packets(PacketKind.Pulse) - pulses);
    }

    /// <summary>Runs until another node than this one leads, and returns the time until then.</summary>
    internal TimeSpan AwaitSuccessorOf(SimulatedNode old)
    {
        TimeSpan began = World.Now;
        Assert.True(World.RunUntil(() => _cluster.Leader is { } leader && leader != old, TimeSpan.FromSeconds(10)));
        return World.Now - began;
    }

    /// <summary>Submits a read. The list receives its outcome.</summary>
    internal static List<OutcomeStatus> Read(SimulatedNode node, bool onFollower = false)
    {
        List<OutcomeStatus> outcome = [];
        node.Submit("g1", isQuery: true, EngineTests.GetOf("k"), reply => outcome.Add(reply.Status), onFollower);
        return outcome;
    }
}
