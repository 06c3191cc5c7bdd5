using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Net;

namespace Quorleans.Hosting;

/// <summary>Assigns the nodes of one test cluster to its silos. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The last silo releases the ports, and the semaphore has no wait handle.")]
internal sealed class TestNodes
{
    private static readonly Dictionary<string, TestNodes> ByFolder = [];
    private readonly Lock _lock = new();
    private readonly List<TestNode> _nodes;
    private readonly PortClaims _ports = new();
    private readonly object _identity;

    private TestNodes(TestClusterInfo cluster, NodeFolders folders)
    {
        _identity = cluster.Identity;
        InitialSilos = cluster.InitialSilos;
        Folder = folders.Path;
        _nodes = [.. folders.ListNodes().Select(static (name, number) => new TestNode(number, name))];
        foreach (var saved in folders.ListAddresses()) _nodes.Find(node => node.Name == saved.Name)?.Port = saved.Peer;
    }

    /// <summary>The number of silos that <c>DeployAsync</c> starts.</summary>
    public int InitialSilos { get; }

    /// <summary>The full path of the data directory.</summary>
    public string Folder { get; }

    /// <summary>The node of each silo that has ever started.</summary>
    public ConcurrentDictionary<SiloAddress, TestNode> History { get; } = [];

    /// <summary>Lets one silo at a time change the voters.</summary>
    public SemaphoreSlim VoterChanges { get; } = new(1);

    /// <summary>The node to which stopping silos have left the only vote; null if there is none.</summary>
    public string? LastVoter { get; set; }

    /// <summary>The silos that start, run or stop, in the order of their nodes.</summary>
    public TestSilo[] Silos
    {
        get
        {
            lock (_lock) return [.. _nodes.Select(static node => node.Silo).OfType<TestSilo>()];
        }
    }

    /// <summary>The silos that run, and reach each other.</summary>
    public TestSilo[] Connected => Array.FindAll(Silos, static silo => silo.IsConnected);

    /// <summary>Finds the nodes in a data directory; null while another test cluster runs there.</summary>
    public static TestNodes? Open(TestClusterInfo cluster, NodeFolders folders)
    {
        lock (ByFolder)
        {
            TestNodes? earlier = ByFolder.GetValueOrDefault(folders.Path);
            if (cluster.Identity.Equals(earlier?._identity)) return earlier;
            if (earlier is { Connected.Length: > 0 }) return null;

            // This cluster may continue with an earlier one's data. It must then begin with the node that has the vote.
            TestNodes nodes = new(cluster, folders);
            TestNode? voter = nodes._nodes.Find(node => node.Name == earlier?.LastVoter);
            bool startsAnyway = cluster.StartsTogether && voter?.Number < cluster.InitialSilos;
            if (!startsAnyway) nodes.LastVoter = voter?.Name;
            return ByFolder[folders.Path] = nodes;
        }
    }

    /// <summary>Gives a silo its node.</summary>
    /// <param name="siloNumber">See <see cref="TestClusterInfo.SiloNumber"/>.</param>
    /// <param name="name">The node's name, if the test sets it.</param>
    public TestNode Claim(TestSilo silo, int? siloNumber, string? name)
    {
        lock (_lock)
        {
            TestNode? named = _nodes.Find(node => node is { WasHosted: true, Silo: null } && node.Name == name);
            TestNode node = named ?? Choose(siloNumber);
            node.Name = name ?? node.Name;
            node.Silo = silo;
            node.WasHosted = true;
            node.IsReserved = false;
            return node;
        }
    }

    /// <summary>Sets <see cref="TestNode.IsReserved"/>.</summary>
    /// <returns>False if the node has a silo, or is reserved already.</returns>
    public bool TryReserve(TestNode node)
    {
        lock (_lock)
        {
            if (node.Silo is not null || node.IsReserved) return false;
            node.IsReserved = true;
            return true;
        }
    }

    /// <summary>Returns a node's peer port. The claim outlasts a crash, so that no other test's node answers in its place.</summary>
    public int ClaimPort(TestNode node)
    {
        lock (_lock)
        {
            IPAddress address = IPAddress.Loopback;
            if (node.Port > 0 && PortClaims.IsFree(address, node.Port) && _ports.TryClaim(address, node.Port)) return node.Port;
            int port;
            do port = LoopbackPorts.ClaimFree(_ports, 1)[0];
            while (_nodes.Exists(other => other.Port == port));
            return node.Port = port;
        }
    }

    /// <summary>Frees the node of a silo that has stopped.</summary>
    public void Release(TestSilo silo)
    {
        lock (_lock)
        {
            _nodes.Find(node => node.Silo == silo)?.Silo = null;
            if (_nodes.TrueForAll(static node => node.Silo is null)) _ports.Dispose();
        }
    }

    // Orleans numbers a new silo by the count of running ones. After Silo_0 of three was killed, the next one is a second Silo_2. It
    // takes over n1, as an identical process would.
    private TestNode Choose(int? siloNumber)
    {
        TestNode? own = siloNumber is { } number && NodeAt(number).Silo is null ? NodeAt(number) : null;
        if (own is { IsReserved: true }) return own;
        List<TestNode> idle = _nodes.FindAll(static node => node is { Silo: null, IsReserved: false });
        if (idle.Find(node => node.Name == LastVoter) is { } voter) return voter;
        if (own is not null && InitialSilos >= 3 && own.Number < InitialSilos) return own;
        return idle.Find(static node => node.WasHosted) ?? own ?? idle.FirstOrDefault() ?? NodeAt(_nodes.Count);
    }

    private TestNode NodeAt(int number)
    {
        for (int suffix = _nodes.Count + 1; _nodes.Count <= number; suffix++)
        {
            string name = FormattableString.Invariant($"n{suffix}");
            if (!_nodes.Exists(node => node.Name == name)) _nodes.Add(new TestNode(_nodes.Count, name));
        }

        return _nodes[number];
    }
}
