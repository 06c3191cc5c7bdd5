using System.ComponentModel;

namespace Quorleans.KeyValue.Members;

/// <summary>The addresses by which other processes reach a node.</summary>
/// <param name="Name">Its name, such as <c>n4</c>.</param>
/// <param name="Address">The IP address or the DNS name by which the others reach it.</param>
/// <param name="Silo">The TCP port between silos.</param>
/// <param name="Gateway">The TCP port for clients.</param>
/// <param name="Http">The TCP port of its pages.</param>
/// <param name="Peer">The TCP port for node-to-node messages, which works before the silos have started.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MemberNode(string Name, string Address, int Silo, int Gateway, int Http, int Peer)
{
    /// <summary>Its ports, in the order of the parameters.</summary>
    public IReadOnlyList<int> Ports => [Silo, Gateway, Http, Peer];

    /// <summary>Whether another node would listen where this one does.</summary>
    public bool SharesPort(MemberNode other)
    {
        ArgumentNullException.ThrowIfNull(other);
        if (Address != other.Address) return false;
        foreach (int port in Ports)
            foreach (int theirs in other.Ports)
                if (port == theirs) return true;
        return false;
    }
}

/// <summary>The addresses of nodes that were added or announced one, and the names of removed nodes.</summary>
/// <param name="Version">Grows with each change; 0: there was none.</param>
/// <param name="Nodes">The added or announced nodes that are not removed, by name.</param>
/// <param name="Removed">The names of removed nodes, founders included. They are never reused.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NodesAnswer(long Version, IReadOnlyList<MemberNode> Nodes, IReadOnlyList<string> Removed)
{
    /// <summary>The list before the first change.</summary>
    public static NodesAnswer None { get; } = new(0, [], []);
}
