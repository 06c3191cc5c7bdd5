namespace Quorleans.Clerk;

/// <summary>
/// Chooses the route to a node: the node's own gateway; if that is silent or broken, the other gateways in turn; if there are none, the client's own connections. A call that
/// is resent over another route may reach its replica twice, which sessions make harmless. Not thread-safe.
/// </summary>
/// <param name="own">The client's own connections.</param>
/// <param name="gateways">Connections to single nodes, or null.</param>
/// <param name="links">Direct connections for the routes to single nodes, or null.</param>
internal sealed class Routes(Route own, INodeGateways? gateways, INodeLinks? links = null)
{
    private readonly Dictionary<(string Node, Route Route), RouteHealth> _watches = [];
    private readonly List<Route> _toNodes = [];
    private int _next;

    /// <summary>Called once for each new route to a single node.</summary>
    public Action<Route>? Opened { get; set; }

    /// <summary>Chooses the route to a node for a call that is sent now.</summary>
    /// <param name="node">The node.</param>
    /// <param name="nowMs">The current time.</param>
    public Route Take(string node, long nowMs)
    {
        if (gateways is null) return own;
        FindNew(gateways.Open);
        return Take(node, Choose(node, nowMs), nowMs);
    }

    /// <summary>Uses a route that was chosen for another attempt of the same batch.</summary>
    public Route Take(string node, Route route, long nowMs)
    {
        if (gateways is not null) WatchOf(node, route).Take(nowMs);
        return route;
    }

    /// <summary>Records the end of a call.</summary>
    /// <param name="node">The node that was called.</param>
    /// <param name="route">The route.</param>
    /// <param name="sentMs">The time when it was sent.</param>
    /// <param name="answered">Whether there was an answer.</param>
    /// <param name="nowMs">The current time.</param>
    public void End(string node, Route route, long sentMs, bool answered, long nowMs)
    {
        if (gateways is null) return;
        if (answered) WatchOf(node, route).Answered(sentMs, nowMs);
        else WatchOf(node, route).Failed(sentMs, nowMs);
    }

    /// <summary>Records that the connection of a route broke.</summary>
    public void Lost(Route route, long nowMs)
    {
        foreach (((string _, Route of), RouteHealth watch) in _watches)
            if (of == route) watch.Lost(nowMs);
    }

    private Route Choose(string node, long nowMs)
    {
        Route? direct = null;
        foreach (Route route in _toNodes)
            if (route.Node == node) direct = route;
        if (direct is not null && WatchOf(node, direct).IsGood(nowMs)) return direct;
        int count = _toNodes.Count + 1;
        for (int i = 0; i < count; i++)
        {
            Route route = At((_next + i) % count);
            if (route == direct || !WatchOf(node, route).IsGood(nowMs)) continue;
            _next = (_next + i + 1) % count;
            return route;
        }

        // No route is known to work. Try each in turn.
        _next = (_next + 1) % count;
        return At(_next);
    }

    private Route At(int index) => index < _toNodes.Count ? _toNodes[index] : own;

    private RouteHealth WatchOf(string node, Route route)
    {
        if (!_watches.TryGetValue((node, route), out RouteHealth? watch)) _watches.Add((node, route), watch = new RouteHealth());
        return watch;
    }

    private void FindNew(IReadOnlyList<NodeGateway> open)
    {
        for (int i = _toNodes.Count; i < open.Count; i++)
        {
            Route route = new(open[i].Node, open[i].Grains, open[i].Connections, links: links);
            _toNodes.Add(route);
            Opened?.Invoke(route);
        }
    }
}
