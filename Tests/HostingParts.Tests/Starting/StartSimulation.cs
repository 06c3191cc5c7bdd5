using Quorleans.Grains.Raft;
using Quorleans.Hosting;

namespace Quorleans.HostingParts.Tests;

/// <summary>
/// Starts of machines under crashes, lost disks and partitions, from a seed. <see cref="StoreDecision"/> is the real one. Disks, messages
/// and the autopilot are models. Any event may happen between two requests of a round, and between a decision and its write.
/// </summary>
internal sealed class StartSimulation
{
    private const int Steps = 3000, Voters = 3;
    private readonly Random _random;
    private readonly Machine[] _machines;

    // The disks that hold each store's data.
    private readonly Dictionary<Guid, HashSet<Guid>> _voters = [];
    private int _ids;

    /// <summary>Prepares a run.</summary>
    /// <param name="seed">Selects the events.</param>
    /// <param name="settings">Those of each machine.</param>
    /// <param name="beginsWithStore">Whether the first machine has run alone before, and has a store.</param>
    public StartSimulation(int seed, IEnumerable<StoreSettings> settings, bool beginsWithStore)
    {
        (_random, _machines) = (new Random(seed), [.. settings.Select(static one => new Machine(one))]);
        if (beginsWithStore) Found(_machines[0], NewId(), [Bind(_machines[0], Guid.Empty)]);
    }

    /// <summary>The number of stores that were created.</summary>
    public int Created => _voters.Count;

    /// <summary>How often a machine has joined a store after it had lost its disk.</summary>
    public int Returns { get; private set; }

    /// <summary>Runs, and checks after each event that at most one store has data.</summary>
    /// <returns>False at the first violation.</returns>
    public bool NeverHasTwoStores()
    {
        int lossRate = _random.Next(1, 12);
        for (int step = 0; step < Steps; step++)
        {
            Machine machine = _machines[_random.Next(_machines.Length)];
            int dice = _random.Next(1000);
            if (dice < 2) LoseZone(machine);
            else if (dice < 2 + lossRate) machine.LoseDisk();
            else if (dice < 25) machine.Process = null;
            else if (dice < 45) machine.Side = _random.Next(4) / 3;
            else if (dice < 200 && machine.Process is null) (machine.Process, machine.Calls, machine.Rounds) = (Start(machine), [], 0);
            else if (dice < 260) SendBeacon(machine);
            else if (dice < 400) GiveVote(machine);
            else machine.Process?.MoveNext();
            if (_voters.Values.Count(disks => _machines.Any(one => HasVote(disks, one))) > 1) return false;
        }

        return true;
    }

    private static bool HasVote(HashSet<Guid> disks, Machine machine) => machine.Disk.NodeId is { } id && disks.Contains(id);

    private static bool Reaches(Machine from, Machine to) => from.Process is not null && to.Process is not null && from.Side == to.Side;

    // Several machines lose their disks together, and return cut off from the others.
    private void LoseZone(Machine last)
    {
        foreach (Machine machine in _machines)
        {
            machine.Side = machine == last || _random.Next(2) == 0 ? 1 : 0;
            if (machine.Side == 1) machine.LoseDisk();
        }
    }

    private Guid NewId() => new(++_ids, 0, 0, new byte[8]);

    // Follows Bootstrapper.FindAsync. Other events happen at each yield.
    private IEnumerator<bool> Start(Machine self)
    {
        StoreSettings settings = self.Settings;
        while (true)
        {
            List<BootstrapReport> reports = [];
            foreach (Machine other in Shuffled(_machines.Take(settings.Nodes).Where(other => other != self)))
            {
                if (Reaches(self, other)) reports.Add(other.Disk);
                yield return true;
            }

            StoreDecision decision = StoreDecision.Of(settings, new StoreSurvey([self.Disk, .. reports], new Dictionary<string, string>())
            {
                Beacons = self.Calls, Listened = TimeSpan.FromSeconds(self.Rounds++),
            });
            yield return true;
            if (decision is StoreDecision.Refuse) self.Process = null;
            if (decision is StoreDecision.Open or StoreDecision.Refuse) yield break;
            if (decision is StoreDecision.Join join)
            {
                self.Disk = Bind(self, join.Store.ClusterId) with { Description = join.Store };
                if (self.HasLostDisk) Returns++;
            }

            if (decision is not StoreDecision.Create) continue;
            Guid id = self.Disk.ClusterId ?? NewId();
            List<BootstrapReport> responses = [Bind(self, id)];
            foreach (Machine other in Shuffled(_machines.Where(other => other != self && settings.Founders.Contains(other.Settings.Self))))
            {
                yield return true;
                if (Reaches(self, other)) responses.Add(other.Disk.Description is null ? Bind(other, id) : other.Disk);
            }

            yield return true;
            if (StoreDecision.IsAgreed(settings, id, responses)) Found(self, id, responses);
        }
    }

    private Machine[] Shuffled(IEnumerable<Machine> machines)
    {
        Machine[] order = [.. machines];
        _random.Shuffle(order);
        return order;
    }

    private BootstrapReport Bind(Machine machine, Guid cluster) =>
        machine.Disk = machine.Disk.ClusterId == cluster ? machine.Disk : machine.Empty with { NodeId = NewId(), ClusterId = cluster };

    private void Found(Machine machine, Guid id, List<BootstrapReport> founders)
    {
        ClusterNode[] disks = [.. founders.Select(static one => new ClusterNode(one.Node, one.NodeId!.Value))];
        machine.Disk = machine.Disk with { ClusterId = id, Description = new() { ClusterId = id, Nodes = disks } };
        _voters[id] = [.. disks.Select(static disk => disk.NodeId)];
    }

    private void SendBeacon(Machine receiver)
    {
        Machine sender = _machines[_random.Next(_machines.Length)];
        if (sender.Disk.Description is not { } store || !Reaches(sender, receiver)) return;
        NodeAddress from = new(sender.Settings.Self, "host", 0, 0, 0, 1);
        receiver.Calls = [new Beacon(receiver.Settings.Self, from, store, new([], [], []), false)];
    }

    // A majority gives a node a vote, and takes one away if there are too many.
    private void GiveVote(Machine machine)
    {
        if (machine.Disk.Description is not { } store || _voters[store.ClusterId] is not { } disks || HasVote(disks, machine)) return;
        int votes = _machines.Count(one => HasVote(disks, one) && one.Disk.Description is not null && Reaches(machine, one));
        if (2 * votes <= disks.Count) return;
        if (disks.Count == Voters) disks.Remove(disks.Order().MinBy(disk => _machines.Any(one => one.Disk.NodeId == disk)));
        disks.Add(machine.Disk.NodeId!.Value);
    }

    private sealed class Machine(StoreSettings settings)
    {
        public StoreSettings Settings { get; } = settings;

        public BootstrapReport Empty => new(Settings.Self, null, null, null, null);

        public BootstrapReport Disk { get; set; } = new(settings.Self, null, null, null, null);

        public IEnumerator<bool>? Process { get; set; }

        public Beacon[] Calls { get; set; } = [];

        public int Rounds { get; set; }

        public int Side { get; set; }

        public bool HasLostDisk { get; private set; }

        public void LoseDisk() => (Process, Disk, HasLostDisk) = (null, Empty, true);
    }
}
