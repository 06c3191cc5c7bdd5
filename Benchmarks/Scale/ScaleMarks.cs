using Quorleans.Benchmarks.Application;

namespace Quorleans.Benchmarks.Scale;

/// <summary>Compares each size with the smallest one of its store, and that one with the baseline.</summary>
internal static class ScaleMarks
{
    private const double LeastShareOfBaseline = 0.95;

    public static IEnumerable<Mark> Of(List<ScalePoint> points)
    {
        foreach (ScalePoint point in points.OrderBy(static one => (one.Store, Array.IndexOf(ScaleRow.All, one.Row), one.Nodes)))
        {
            bool isBaseline = point.Store == ScaleTrial.Baseline;
            string store = isBaseline ? Store.Quorleans : point.Store;
            ScalePoint smallest = points.Where(one => one.Row == point.Row && one.Store == store).MinBy(static one => one.Nodes)!;
            string what = $"{point.Store}: {point.Row.Name}, {point.Nodes} nodes, {point.Range}";
            double? target = (point.Store, smallest.Nodes, point.Nodes) is (Store.Quorleans, 3, 9) ? point.Row.Target : null;
            if (!point.IsUsable) yield return new Mark(what, "unusable", "rounds within a quarter", Met: false);
            else if (isBaseline) yield return Mark.Against($"{what}; ours against it", smallest.Rate, point.Rate, LeastShareOfBaseline);
            else if (target is { } least) yield return Mark.Against(what, point.Rate, smallest.Rate, least);
            else yield return Mark.Beside(what, Mark.Text(point.Rate / smallest.Rate, "×"));
        }
    }
}
