using System.Xml.Linq;
using Quorleans.Benchmarks.Application;
using static System.FormattableString;
using static Quorleans.Benchmarks.Application.Chart;

namespace Quorleans.Benchmarks.Overload;

/// <summary>
/// Draws the successes against the offered load. Both are relative to each store's own capacity. A bar shows the range of the rounds.
/// </summary>
internal static class LoadChart
{
    private const int Width = 640, Height = 310, Left = 60, Right = 440, Top = 50, Bottom = 250, LineHeight = 34;

    public static XElement Draw(List<LoadRounds> points)
    {
        double mostTimes = points.Max(static point => point.Times);
        double highest = Math.Max(1.1, points.Max(static point => point.Rounds[^1].Share));
        List<XElement> shapes =
        [
            Element("rect", null, ("width", Width), ("height", Height), ("fill", "white")),
            Element("text", "Successful requests a second, as a share of the capacity", ("x", 20), ("y", 28), ("font-weight", "bold")),
            Text("offered load, as a multiple of the capacity", (Left + Right) / 2, Bottom + 44, "middle"),
        ];
        foreach (double share in (double[])[0, 0.5, 1])
        {
            shapes.Add(Element("line", null, ("x1", Left), ("x2", Right), ("y1", Y(share)), ("y2", Y(share)), ("stroke", "#d1d5db")));
            shapes.Add(Text(Invariant($"{100 * share} %"), Left - 8, Y(share) + 4, "end"));
        }

        for (int times = 0; times <= mostTimes; times++) shapes.Add(Text(Invariant($"{times}×"), X(times), Bottom + 20, "middle"));
        int labelY = 0;
        foreach (LoadRounds[] line in points.GroupBy(static point => point.Store, static (_, all) => all.ToArray())
            .OrderByDescending(static line => line[^1].Median.Share))
        {
            bool isOurs = line[0].Store == Store.Quorleans;
            string colour = isOurs ? "#2563eb" : "#6b7280";
            (int X, int Y)[] dots = [.. line.Select(point => (X(point.Times), Y(point.Median.Share)))];
            string path = string.Join(' ', dots.Select(static dot => $"{dot.X},{dot.Y}"));
            shapes.Add(Element("polyline", null, ("points", path), ("fill", "none"), ("stroke", colour), ("stroke-width", 2)));
            shapes.AddRange(dots.Select(dot => Element("circle", null, ("cx", dot.X), ("cy", dot.Y), ("r", 3), ("fill", colour))));
            shapes.AddRange(line.Select(point => Bar(point, colour)));
            labelY = Math.Max(dots[^1].Y - 4, labelY + LineHeight);
            shapes.Add(Text(isOurs ? "Quorleans, load shedding" : "Redis, no load shedding", Right + 12, labelY, "start", colour));
            shapes.Add(Text(Invariant($"capacity {line[0].Capacity:N0} a second"), Right + 12, labelY + 16, "start", colour));
        }

        return Element("svg", shapes, ("width", Width), ("height", Height), ("font-family", "sans-serif"), ("font-size", 13));

        XElement Bar(LoadRounds point, string colour) => Element(
            "line", null, ("x1", X(point.Times)), ("x2", X(point.Times)),
            ("y1", Y(point.Rounds[0].Share)), ("y2", Y(point.Rounds[^1].Share)), ("stroke", colour));

        int X(double times) => Left + (int)((Right - Left) * times / mostTimes);

        int Y(double share) => Bottom - (int)((Bottom - Top) * share / highest);
    }

    private static XElement Text(string text, int x, int y, string anchor, string colour = "black") =>
        Element("text", text, ("x", x), ("y", y), ("text-anchor", anchor), ("fill", colour));
}
