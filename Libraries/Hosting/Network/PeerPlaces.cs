using System.Collections.Concurrent;
using System.Net;

namespace Quorleans.Hosting;

/// <summary>
/// Chooses the address for the next request to a node's peer port. After a failure it takes the next of these. Thread-safe.
/// <code>
/// the announced address
/// that of the configuration file    after a move of the whole cluster, only the file is up to date
/// that of the node's silo           only for a node with a DNS name: caches give a restarted pod's old address for up to 30 s
/// </code>
/// </summary>
internal sealed class PeerPlaces
{
    private readonly ConcurrentDictionary<string, Uri> _failed = new(StringComparer.Ordinal), _silos = new(StringComparer.Ordinal);

    /// <summary>Returns the address of a node's active silo, or null. Must not block.</summary>
    public Func<string, IPAddress?>? FindSilo { get; set; }

    /// <summary>Returns the address for the next request.</summary>
    public Uri Find(ConfiguredNode node)
    {
        if (!_failed.TryGetValue(node.Name, out Uri? failed)) return node.PeerUri;
        // A node serves on after its silo has left, so the silo's address stays until it fails.
        if (node.Host is not null && FindSilo?.Invoke(node.Name) is { } silo)
            _silos[node.Name] = new UriBuilder(node.PeerUri) { Host = silo.ToString() }.Uri;
        Uri[] places = [.. new[] { node.PeerUri, node.ConfiguredPeerUri, _silos.GetValueOrDefault(node.Name) }.OfType<Uri>().Distinct()];
        return places[(Array.IndexOf(places, failed) + 1) % places.Length];
    }

    /// <summary>Records that a node does not answer at an address.</summary>
    public void Avoid(ConfiguredNode node, Uri place)
    {
        _failed[node.Name] = place;
        _silos.TryRemove(KeyValuePair.Create(node.Name, place));
    }
}
