using System.Globalization;
using System.Xml.Linq;

namespace Quorleans.Benchmarks.Application;

/// <summary>Draws the README's chart: a group of bars for each of the main figures.</summary>
internal static class Chart
{
    private const int Width = 640, Margin = 16, BarsLeft = 110, LongestBar = 440, Line = 20;
    private static readonly XNamespace Svg = "http://www.w3.org/2000/svg";

    public static XElement Draw(Figures figures)
    {
        List<XElement> shapes = [];
        int y = 0;
        foreach (Figure figure in (Figure[])[Figure.Writes, Figure.FirstWrites, Figure.SingleWrites])
        {
            (string Store, double Median)[] medians = figures.MediansOf(figure);
            shapes.Add(Element("text", $"Grain state {figure.Name}", ("x", Margin), ("y", y += Line + 8), ("font-weight", "bold")));
            foreach ((string store, double median) in medians)
            {
                int length = (int)(LongestBar * median / medians.Max(static one => one.Median));
                string colour = store == Store.Quorleans ? "#2563eb" : "#9ca3af";
                string value = median.ToString("N0", CultureInfo.InvariantCulture) + figure.Unit;
                shapes.Add(Element("text", store, ("x", Margin), ("y", y += Line)));
                shapes.Add(Element("rect", null, ("x", BarsLeft), ("y", y - 12), ("width", length), ("height", 15), ("fill", colour)));
                shapes.Add(Element("text", value, ("x", BarsLeft + length + 6), ("y", y)));
            }
        }

        shapes.Insert(0, Element("rect", null, ("width", Width), ("height", y += Margin), ("fill", "white")));
        return Element("svg", shapes, ("width", Width), ("height", y), ("font-family", "sans-serif"), ("font-size", 13));
    }

    public static XElement Element(string name, object? content, params (string Name, object Value)[] attributes) =>
        new(Svg + name, attributes.Select(static one => new XAttribute(one.Name, one.Value)), content);
}
