namespace Quorleans.KeyValue.Controller;

internal sealed partial class MapEdit
{
    /// <summary>Adds a node.</summary>
    public ControllerResult Register(ControllerNode node)
    {
        int at = 0;
        while (at < _nodes.Count && string.CompareOrdinal(_nodes[at].Name, node.Name) < 0) at++;
        if (at < _nodes.Count && string.Equals(_nodes[at].Name, node.Name, StringComparison.Ordinal))
        {
            if (_nodes[at].NodeId == node.NodeId) return Done;
            // The group's replica is still on the other disk. Its membership must change first.
            GroupPlace? bearing = ClusterVersion >= ClusterFormats.Autopilot ? BearingOtherDisk(node) : Bearing(node.Name);
            if (bearing is { } group) return Refuse(ControllerStatus.NodeInUse, group.Gid);
            _nodes[at] = node;
            return Changed();
        }

        if (_nodes.Count >= options.Limits.MaxNodes) return Refuse(ControllerStatus.TooMany, $"{options.Limits.MaxNodes} nodes");
        _nodes.Insert(at, node);
        return Changed();
    }

    private ControllerResult Remove(string name)
    {
        if (NodeOf(name) is not { } node) return Refuse(ControllerStatus.UnknownNode, name);
        if (Bearing(name) is { } group) return Refuse(ControllerStatus.NodeInUse, group.Gid);
        _nodes.Remove(node);
        for (int i = _gone.Count - 1; i >= 0; i--) Forget(i, name);
        return Changed();
    }

    private GroupPlace? BearingOtherDisk(ControllerNode node)
    {
        foreach (GroupPlace group in _groups)
        {
            if (group.IsOn(node.Name) && !group.Nodes.Contains(node)) return group;
        }

        return null;
    }

    private ControllerNode? NodeOf(string name)
    {
        foreach (ControllerNode node in _nodes)
        {
            if (string.Equals(node.Name, name, StringComparison.Ordinal)) return node;
        }

        return null;
    }
}
