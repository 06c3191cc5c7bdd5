namespace Quorleans.Hosting;

/// <summary>Finds out whether lost disks could make a node create a store while its cluster still exists. Not thread-safe.</summary>
/// <param name="host">The node, which is open.</param>
/// <param name="settings">Its settings.</param>
internal sealed class SecondStoreRisk(NodeHost host, StoreSettings settings)
{
    private readonly bool _wouldCreate = StoreDecision.WouldCreate(settings);

    /// <summary>The problem and its remedy, as of the last <see cref="Update"/>; null if there is none.</summary>
    public string? Warning { get; private set; }

    /// <summary>Looks at the current nodes.</summary>
    /// <returns>Whether the <see cref="Warning"/> is new.</returns>
    public bool Update()
    {
        ConfiguredNode[] others = [.. host.Peers.Configuration.Nodes.Where(node => node.Name != settings.Self)];
        if (others.Length == 0) Warning = null;
        if (!_wouldCreate || Warning is not null || others.Length == 0 || !OutlivesFounders(others)) return false;
        string loss = settings.Discovery == PeerDiscovery.Alone || settings.Founders.Count == 1
            ? "it loses its disk"
            : $"{string.Join(", ", settings.Founders)} all lose their disks";
        string forbid = $"{QuorleansOptions.Section}:{nameof(QuorleansOptions.MayCreateStore)} to false";
        string remedy = host.Plan.Configuration.Source is { Length: > 0 } file ? $"\"mayCreateStore\": false in '{file}'"
            : settings.Discovery != PeerDiscovery.Alone ? forbid
            : $"{forbid}, or {QuorleansOptions.Section}:{nameof(QuorleansOptions.Join)} to "
                + string.Join(',', others.Take(2).Select(static node => node.PeerUri.Authority));
        Warning = $"Node {settings.Self} could create a second store if {loss} while the other nodes are down or cut off. "
            + $"To end that, set {remedy}.";
        return true;
    }

    private bool OutlivesFounders(ConfiguredNode[] others)
    {
        // Beside several founders, a single further node is never a majority.
        if (settings.Discovery != PeerDiscovery.Alone)
            return settings.Founders.Count == 1 || others.Count(node => !settings.Founders.Contains(node.Name)) > 1;
        // The nodes of one data directory lose their disk together. A new one records its address there before its silo starts.
        string[] neighbours = [.. host.Plan.Join!.Folders.ListAddresses().Select(static node => node.Name)];
        return others.Where(node => !neighbours.Contains(node.Name))
            .Any(node => host.IsUp(node.Name) || node.PeerUri.Host != host.Self!.PeerUri.Host);
    }
}
