using System.Collections.Frozen;
using System.ComponentModel;

namespace Quorleans.Grains.Placement;

/// <summary>
/// Maps silos to the nodes that they host, for silos whose names are chosen by the application. The row of each silo in the membership table contains
/// its node. Every reader of the table passes the rows to <see cref="Learn"/>. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SiloNodes
{
    private readonly Lock _lock = new();
    private volatile FrozenDictionary<SiloAddress, string> _nodes = FrozenDictionary<SiloAddress, string>.Empty;

    /// <summary>Called when a lookup found a silo without a known node. The handler reads the table in the background.</summary>
    public Action? Missing { get; set; }

    /// <summary>The current map from silo to node, with an empty name for a silo without a node. A change replaces the object.</summary>
    internal IReadOnlyDictionary<SiloAddress, string> Current => _nodes;

    /// <summary>Adds silos. A silo hosts the same node until it ends, so known silos are skipped.</summary>
    /// <param name="silos">Each silo with its node, or an empty name.</param>
    public void Learn(IReadOnlyCollection<KeyValuePair<SiloAddress, string>> silos)
    {
        ArgumentNullException.ThrowIfNull(silos);
        if (silos.All(silo => _nodes.ContainsKey(silo.Key))) return;
        lock (_lock)
        {
            Dictionary<SiloAddress, string> nodes = new(_nodes);
            foreach ((SiloAddress silo, string node) in silos) nodes.TryAdd(silo, node);
            _nodes = nodes.ToFrozenDictionary();
        }
    }

    /// <summary>Finds the node of a silo.</summary>
    /// <param name="silo">The silo.</param>
    /// <returns>The node's name; empty if the silo has no node, or null if the silo is unknown.</returns>
    public string? Find(SiloAddress silo) => _nodes.GetValueOrDefault(silo);
}
