namespace Quorleans.KeyValue.Autopilot;

/// <summary>Rates the nodes of a group's voters by the failures that they have in common.</summary>
internal sealed class Placement
{
    private const int LeastNodesToScaleDown = 5;
    private readonly Dictionary<string, NodeView> _nodes;
    private readonly string[] _order;

    /// <summary>Creates the rating.</summary>
    /// <param name="nodes">The nodes that are not dead.</param>
    public Placement(IEnumerable<NodeView> nodes)
    {
        _nodes = nodes.ToDictionary(static node => node.Name);
        _order = [.. _nodes.Values.OrderBy(static node => Split(node.Machine).Stem, StringComparer.Ordinal)
            .ThenBy(static node => Split(node.Machine).Number)
            .ThenBy(static node => Split(node.Name).Stem, StringComparer.Ordinal)
            .ThenBy(static node => Split(node.Name).Number).Select(static node => node.Name)];
    }

    /// <summary>A node's position in the order of machines and names, in which <c>shop-10</c> follows <c>shop-9</c>.</summary>
    public int RankOf(string node) => Array.IndexOf(_order, node);

    /// <summary>Rates a set of nodes. A lower risk is better.</summary>
    public Risk RiskOf(IEnumerable<string> names)
    {
        NodeView[] nodes = [.. names.Distinct().Select(_nodes.GetValueOrDefault).OfType<NodeView>()];
        // A StatefulSet that scales down stops its last pods at once. The last two must not hold the majority of three voters.
        bool isOnLast = _order.Length >= LeastNodesToScaleDown && nodes.Length <= 3
            && nodes.Count(node => RankOf(node.Name) >= _order.Length - 2) == 2;
        return new Risk(Pairs(nodes, static node => node.Zone), Pairs(nodes, static node => node.Machine), isOnLast);
    }

    /// <summary>Chooses the nodes of a new group: those with room, then by risk, then by their replicas.</summary>
    /// <param name="load">The number of replicas on each candidate. The new ones are added.</param>
    /// <param name="voters">The number of nodes.</param>
    /// <param name="hasRoom">Whether a node has room for one more.</param>
    public IReadOnlyList<string> ChooseNodes(Dictionary<string, int> load, int voters, Func<string, bool> hasRoom)
    {
        List<string> chosen = [];
        while (chosen.Count < voters)
        {
            chosen.Add(load.Keys.Except(chosen).OrderByDescending(hasRoom).ThenBy(node => RiskOf([.. chosen, node]).Score)
                .ThenBy(node => load[node]).ThenBy(RankOf).First());
            load[chosen[^1]]++;
        }

        return chosen;
    }

    private static int Pairs(NodeView[] nodes, Func<NodeView, string> domain) =>
        nodes.Select(domain).Where(static name => name.Length > 0).CountBy(static name => name)
            .Sum(static same => same.Value * (same.Value - 1) / 2);

    private static (string Stem, int Number) Split(string name)
    {
        string stem = name.TrimEnd('0', '1', '2', '3', '4', '5', '6', '7', '8', '9');
        return (stem, int.TryParse(name.AsSpan(stem.Length), out int number) ? number : 0);
    }
}

/// <summary>The common failures of a group's voters, the most important first.</summary>
/// <param name="ZonePairs">The pairs of voters in one zone.</param>
/// <param name="MachinePairs">The pairs of voters on one machine.</param>
/// <param name="IsOnLastNodes">Whether the last two nodes hold its majority.</param>
internal readonly record struct Risk(int ZonePairs, int MachinePairs, bool IsOnLastNodes)
{
    /// <summary>The risk as a key for sorting.</summary>
    public int Score => (ZonePairs << 16) + (MachinePairs << 1) + (IsOnLastNodes ? 1 : 0);

    /// <summary>The same for zones and machines alone. Unlike a scale-down, their failures come without notice.</summary>
    public int OfFailures => Score >> 1;
}
