using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Chaos;

/// <summary>
/// Gives each node's process a network namespace. A bridge connects them with each other and with the clients. A cut affects one direction: the sender's neighbour table gets a
/// hardware address for the receiver that does not exist, so packets are lost without an error. Packets in the other direction still arrive.
/// </summary>
internal sealed class Network : IDisposable
{
    private const string Nowhere = "02:00:00:00:00:99";
    private const int Clients = 254;
    private const int Slots = 50 * 250;
    private readonly int _nodes;
    private readonly Lock _lock = new();
    private readonly Dictionary<(int From, int To), int> _cuts = [];
    private IDisposable? _guard;
    private bool _isUp;
    private int _slot;

    private Network(int nodes) => _nodes = nodes;

    /// <summary>The number that stands for the clients, where others stand for nodes.</summary>
    public const int ClientSide = -1;

    /// <summary>The address at which the nodes reach this process.</summary>
    public string ClientAddress => Address(ClientSide);

    private string Bridge => FormattableString.Invariant($"qc{_slot}br");

    /// <summary>Builds one.</summary>
    /// <param name="nodes">How many nodes.</param>
    /// <param name="problem">Why it cannot be built.</param>
    public static Network? TryBuild(int nodes, out string? problem)
    {
        Network network = new(nodes);
        try
        {
            network.Build();
            problem = null;
            return network;
        }
        catch (InvalidOperationException e)
        {
            network.Dispose();
            problem = e.Message;
            return null;
        }
    }

    /// <summary>The place in which a node runs.</summary>
    /// <param name="node">Its number, from 0 on.</param>
    /// <param name="name">Its name.</param>
    public NodePlace Place(int node, string name) => new(name, IPAddress.Parse(Address(node)), 20_000) { Wrapper = ["nsenter", $"--net=/run/netns/{Namespace(node)}"] };

    /// <summary>Loses all that one side sends to another. Cuts of the same direction add up.</summary>
    /// <param name="from">A node's number, or <see cref="ClientSide"/>.</param>
    /// <param name="to">Another.</param>
    public void Cut(int from, int to)
    {
        lock (_lock)
        {
            int before = _cuts.GetValueOrDefault((from, to));
            _cuts[(from, to)] = before + 1;
            if (before == 0) Tool.Must($"{Ip(from)} neigh replace {Address(to)} lladdr {Nowhere} dev {Device(from)} nud permanent");
        }
    }

    /// <summary>Takes a cut back.</summary>
    /// <param name="from">A node's number, or <see cref="ClientSide"/>.</param>
    /// <param name="to">Another.</param>
    public void Heal(int from, int to)
    {
        lock (_lock)
        {
            if (--_cuts[(from, to)] == 0) Tool.Must($"{Ip(from)} neigh del {Address(to)} dev {Device(from)}");
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (!_isUp) return;
        _isUp = false;
        foreach (string[] words in Removal()) Tool.Run(words[0], words[1..]);
        _guard?.Dispose();
    }

    private IEnumerable<string[]> Removal()
    {
        for (int node = 0; node < _nodes; node++)
        {
            yield return ["ip", "netns", "del", Namespace(node)];
            yield return ["ip", "link", "del", Port(node)];
        }

        yield return ["ip", "link", "del", Bridge];
    }

    // The slot determines all names and addresses. Only one run can create its bridge, which is removed last.
    private void ClaimSlot()
    {
        IPNetwork[] used =
        [
            .. from device in NetworkInterface.GetAllNetworkInterfaces()
            from unicast in device.GetIPProperties().UnicastAddresses
            where unicast.Address.AddressFamily == AddressFamily.InterNetwork && unicast.PrefixLength > 0
            select new IPNetwork(unicast.Address, Math.Min(unicast.PrefixLength, 24)),
        ];
        for (int i = 0; i < Slots; i++)
        {
            _slot = (Environment.ProcessId + i) % Slots;
            if (used.Any(network => network.Contains(IPAddress.Parse(Address(ClientSide))))) continue;
            string? problem = Tool.Run("ip", "link", "add", Bridge, "type", "bridge");
            if (problem is null) return;
            if (!problem.Contains("File exists", StringComparison.Ordinal)) throw new InvalidOperationException(problem);
        }

        throw new InvalidOperationException("this machine uses all subnets from 10.200.0.0 to 10.249.249.0");
    }

    private void Build()
    {
        ClaimSlot();
        _isUp = true;
        _guard = ExitGuard.Add(string.Join("; ", Removal().Select(static words => string.Join(' ', words))));
        Tool.Must($"ip addr add {Address(ClientSide)}/24 dev {Bridge}");
        Tool.Must($"ip link set {Bridge} up");
        for (int node = 0; node < _nodes; node++)
        {
            string space = Namespace(node);
            Tool.Must($"ip netns add {space}");
            Tool.Must($"ip link add {Port(node)} type veth peer name eth0 netns {space}");
            Tool.Must($"ip link set {Port(node)} master {Bridge} up");
            Tool.Must($"ip -n {space} addr add {Address(node)}/24 dev eth0");
            Tool.Must($"ip -n {space} link set eth0 up");
            Tool.Must($"ip -n {space} link set lo up");
        }
    }

    private string Namespace(int node) => FormattableString.Invariant($"qc{Environment.ProcessId % 100_000}-{_slot}-n{node + 1}");

    private string Port(int node) => FormattableString.Invariant($"qc{_slot}p{node + 1}");

    private string Address(int side) =>
        FormattableString.Invariant($"10.{200 + (_slot % 50)}.{_slot / 50}.{(side == ClientSide ? Clients : side + 1)}");

    private string Ip(int side) => side == ClientSide ? "ip" : $"ip -n {Namespace(side)}";

    private string Device(int side) => side == ClientSide ? Bridge : "eth0";
}
