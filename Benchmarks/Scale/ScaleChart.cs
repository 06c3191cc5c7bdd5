using System.Xml.Linq;
using Quorleans.Benchmarks.Application;
using Quorleans.Benchmarks.Carts;
using static Quorleans.Benchmarks.Application.Chart;

namespace Quorleans.Benchmarks.Scale;

/// <summary>Draws the writes of grain states against the number of nodes.</summary>
internal static class ScaleChart
{
    private const int Width = 640, Height = 300, Left = 20, Right = 400, Top = 56, Bottom = 260, LineHeight = 16;
    private const string Title = "Grain state writes a second, with a p99 below 1 s and equal CPU quotas";

    private static readonly (string Store, Subject Subject, string Label, string Colour)[] Lines =
    [
        (Store.Redis, Subject.RandomCarts, "one Redis without a quota", "#6b7280"),
        (Store.Quorleans, Subject.DefaultCarts, "Quorleans, beside the data", "#2563eb"),
        (Store.Quorleans, Subject.RandomCarts, "Quorleans, grains anywhere", "#0d9488"),
    ];

    public static XElement Draw(List<ScalePoint> all)
    {
        List<ScalePoint> points = [.. all.Where(IsDrawn).OrderBy(static point => point.Nodes)];
        if (points is []) throw new InvalidOperationException("The chart needs a usable row of writes.");
        int mostNodes = points.Max(static point => point.Nodes);
        double highest = points.Max(static point => point.Rate);
        List<XElement> shapes =
        [
            Element("rect", null, ("width", Width), ("height", Height), ("fill", "white")),
            Element("text", Title, ("x", Left), ("y", 28), ("font-weight", "bold")),
            Element("polyline", null, ("points", $"{Left},{Top} {Left},{Bottom} {Right},{Bottom}"), ("fill", "none"), ("stroke", "gray")),
        ];
        foreach (ScalePoint size in points.DistinctBy(static point => point.Nodes))
            shapes.Add(Element("text", $"{size.Nodes} nodes", ("x", X(size)), ("y", Bottom + 20), ("text-anchor", "middle")));
        int labelY = 0;
        foreach ((string store, Subject subject, string label, string colour) in Lines)
        {
            if (points.FindAll(point => point.Store == store && point.Row.Subject == subject) is not [.., var last] line) continue;
            string path = string.Join(' ', line.Select(point => $"{X(point)},{Y(point)}"));
            shapes.Add(Element("polyline", null, ("points", path), ("fill", "none"), ("stroke", colour), ("stroke-width", 2)));
            shapes.AddRange(line.Select(point => Element("circle", null, ("cx", X(point)), ("cy", Y(point)), ("r", 3), ("fill", colour))));
            string text = FormattableString.Invariant($"{last.Rate:N0}: {label}");
            labelY = Math.Max(Y(last) + 4, labelY + LineHeight);
            shapes.Add(Element("text", text, ("x", Right + 8), ("y", labelY), ("fill", colour)));
        }

        return Element("svg", shapes, ("width", Width), ("height", Height), ("font-family", "sans-serif"), ("font-size", 13));

        int X(ScalePoint point) => Left + ((Right - Left) * point.Nodes / mostNodes);

        int Y(ScalePoint point) => Bottom - (int)((Bottom - Top) * point.Rate / highest);
    }

    private static bool IsDrawn(ScalePoint point) =>
        point is { IsUsable: true, Row: { Work: Work.Write, Subject: not Subject.Keys, HasFewCallers: false } };
}
