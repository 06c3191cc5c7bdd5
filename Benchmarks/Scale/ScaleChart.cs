using System.Xml.Linq;
using Quorleans.Benchmarks.Application;
using Quorleans.Benchmarks.Carts;
using static System.FormattableString;
using static Quorleans.Benchmarks.Application.Chart;

namespace Quorleans.Benchmarks.Scale;

/// <summary>Draws the gain in writes of grain states against the number of nodes. A bar shows the range of the rounds.</summary>
internal static class ScaleChart
{
    private const int Width = 640, Height = 300, Left = 50, Right = 400, Top = 56, Bottom = 260, LineHeight = 34;

    private static readonly (string Store, Subject Subject, string Label, string Colour)[] Lines =
    [
        (Store.Redis, Subject.RandomCarts, "one Redis without a quota", "#6b7280"),
        (Store.Quorleans, Subject.DefaultCarts, "Quorleans, beside the data", "#2563eb"),
        (Store.Quorleans, Subject.RandomCarts, "Quorleans, grains anywhere", "#0d9488"),
    ];

    public static XElement Draw(List<ScaleGain> all)
    {
        List<ScaleGain> gains = [.. all.Where(IsDrawn).OrderBy(static gain => gain.Point.Trial.Nodes)];
        if (gains is []) throw new InvalidOperationException("The chart needs a row of writes, and two sizes.");
        (int leastNodes, int mostNodes) = (gains[0].Reference.Trial.Nodes, gains[^1].Point.Trial.Nodes);
        double highest = Math.Max((double)mostNodes / leastNodes, gains.Max(static gain => gain.Highest));
        string title = $"Grain state writes with a p99 below 1 s, as a multiple of those on {leastNodes} nodes";
        List<XElement> shapes =
        [
            Element("rect", null, ("width", Width), ("height", Height), ("fill", "white")),
            Element("text", title, ("x", 20), ("y", 28), ("font-weight", "bold")),
        ];
        for (int times = 0; times <= highest; times++)
        {
            shapes.Add(Element("line", null, ("x1", Left), ("x2", Right), ("y1", Y(times)), ("y2", Y(times)), ("stroke", "#d1d5db")));
            shapes.Add(Element("text", $"{times} ×", ("x", Left - 8), ("y", Y(times) + 4), ("text-anchor", "end")));
        }

        foreach (int nodes in gains.Select(static gain => gain.Point.Trial.Nodes).Append(leastNodes).Distinct())
            shapes.Add(Element("text", $"{nodes} nodes", ("x", X(nodes)), ("y", Bottom + 20), ("text-anchor", "middle")));
        int labelY = 0;
        var lines = Lines
            .Select(line => (line.Label, line.Colour, Gains: gains.FindAll(gain => BelongsTo(gain.Point, line.Store, line.Subject))))
            .Where(static line => line.Gains.Count > 0);
        foreach ((string label, string colour, List<ScaleGain> line) in lines.OrderByDescending(static line => line.Gains[^1].Gain))
        {
            string path = string.Join(' ', line.Select(gain => $"{X(gain.Point.Trial.Nodes)},{Y(gain.Gain)}"));
            shapes.Add(Element(
                "polyline", null, ("points", $"{Left},{Y(1)} {path}"), ("fill", "none"), ("stroke", colour), ("stroke-width", 2)));
            shapes.AddRange(line.SelectMany(gain => DotAndBar(gain, colour)));
            labelY = Math.Max(Y(line[^1].Gain) - 4, labelY + LineHeight);
            string figures = Invariant($"{line[^1].Gain:F1} ×, {line[^1].Point.Rate:N0} a second");
            shapes.Add(Element("text", label, ("x", Right + 12), ("y", labelY), ("fill", colour)));
            shapes.Add(Element("text", figures, ("x", Right + 12), ("y", labelY + 16), ("fill", colour)));
        }

        return Element("svg", shapes, ("width", Width), ("height", Height), ("font-family", "sans-serif"), ("font-size", 13));

        XElement[] DotAndBar(ScaleGain gain, string colour)
        {
            int x = X(gain.Point.Trial.Nodes);
            string fill = gain.IsUsable ? colour : "white";
            return
            [
                Element("line", null, ("x1", x), ("x2", x), ("y1", Y(gain.Lowest)), ("y2", Y(gain.Highest)), ("stroke", colour)),
                Element("circle", null, ("cx", x), ("cy", Y(gain.Gain)), ("r", 3), ("fill", fill), ("stroke", colour)),
            ];
        }

        int X(int nodes) => Left + ((Right - Left) * (nodes - leastNodes) / (mostNodes - leastNodes));

        int Y(double gain) => Bottom - (int)((Bottom - Top) * gain / highest);
    }

    private static bool BelongsTo(ScalePoint point, string store, Subject subject) =>
        point.Trial.Store == store && point.Row.Subject == subject;

    private static bool IsDrawn(ScaleGain gain) => gain is
    {
        Highest: < double.PositiveInfinity,
        Reference.Trial.Store: not ScaleTrial.Baseline,
        Point.Row: { Work: Work.Write, Subject: not Subject.Keys, HasFewCallers: false },
    };
}
