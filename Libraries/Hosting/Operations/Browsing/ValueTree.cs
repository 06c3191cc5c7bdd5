using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json;
using Quorleans.Providers.States;

namespace Quorleans.Hosting.Browsing;

/// <summary>
/// Shows a stored value: JSON as a tree of bounded size, with links to what it leaves out. In those links <c>node</c> has the positions
/// that lead to an element, such as <c>0.3</c>, and <c>skip</c> is the number of its children to pass over.
/// </summary>
/// <param name="address">The view that shows the value.</param>
/// <param name="place">The type of a state's grain; null for a key's value.</param>
/// <param name="state">The state's name.</param>
internal sealed class ValueTree(Address address, Place? place = null, string state = "")
{
    /// <summary>The size above which only the beginning of a state is shown.</summary>
    public const int MostBytes = 4 << 20;

    private const int MostChildren = 100, MostLevels = 12, OpenLevels = 3, ShortText = 300, LongText = 64 << 10;
    private readonly ValueShape _shape = place?.ShapeOf(state) ?? default;
    private int _nodesLeft = 1_000;
    private bool _isCut; // the last text may be incomplete, so its size is unknown

    /// <summary>Shows a state as plain JSON, if it is JSON.</summary>
    /// <param name="visit">Selects a part of the tree; null for all of it.</param>
    /// <param name="content">The state.</param>
    /// <param name="isWhole">False if the bytes are only its beginning.</param>
    public Html OfState(Visit? visit, ReadOnlyMemory<byte> content, bool isWhole)
    {
        _isCut = !isWhole;
        if (isWhole && StateText.IsJson(content.Span)) return OfJson(visit, PlainState.Of(content, _shape));
        if (!isWhole && StateText.Complete(content.Span) is { } completed) return OfJson(visit, PlainState.Of(completed, _shape));
        return Show.Bytes(content.Span);
    }

    /// <summary>Shows a key's value as it is.</summary>
    public Html OfValue(Visit visit, ReadOnlyMemory<byte> value) =>
        value.Span is [(byte)'{' or (byte)'[', ..] && StateText.IsJson(value.Span) ? OfJson(visit, value) : Show.Bytes(value.Span);

    private static IEnumerable<(string Name, JsonElement Value)> ChildrenOf(JsonElement element, int skip) => element.ValueKind switch
    {
        JsonValueKind.Object => element.EnumerateObject().Skip(skip)
            .Select(static member => (Show.Json(JsonMarshal.GetRawUtf8PropertyName(member), ShortText), member.Value)),
        JsonValueKind.Array => element.EnumerateArray().Skip(skip)
            .Select((item, i) => ((skip + i).ToString(CultureInfo.InvariantCulture), item)),
        _ => [],
    };

    private Html OfJson(Visit? visit, ReadOnlyMemory<byte> json)
    {
        using JsonDocument document = JsonDocument.Parse(json, new JsonDocumentOptions { MaxDepth = 2 * StateText.MaxDepth });
        (JsonElement element, string node, string path) = (document.RootElement, visit?.Text("node") ?? "", "");
        foreach (string position in node.Split('.', StringSplitOptions.RemoveEmptyEntries))
        {
            if (!int.TryParse(position, NumberStyles.None, CultureInfo.InvariantCulture, out int at)
                || ChildrenOf(element, at).FirstOrDefault() is not (string name, var child))
                return $"{Show.Note("The value no longer has this part.")}<p>{Show.Link(address, "Show all of it")}</p>";
            (element, path) = (child, $"{path} › {name}");
        }

        int skip = (int)Math.Min(int.MaxValue / 2, visit?.Number("skip") ?? 0);
        Html? above = node.Length == 0 && skip == 0 ? null : Html.Of($"<p>{Show.Link(address, "Whole value")}{path}</p>");
        return $"{above}<div class=\"tree\">{Write(null, element, node, skip, level: 0)}</div>";
    }

    private Html Write(string? name, JsonElement element, string node, int skip, int level)
    {
        _nodesLeft--;
        Html? label = name is null ? null : Html.Of($"<span class=\"name\">{name}:</span> ");
        if (place is not null && _shape.GrainOf(element) is { } grain) return $"<div>{label}{place.LinkToOther(grain)}</div>";
        bool isArray = element.ValueKind == JsonValueKind.Array;
        int count = isArray ? element.GetArrayLength() : element.ValueKind == JsonValueKind.Object ? element.GetPropertyCount() : 0;
        if (count == 0)
        {
            ReadOnlySpan<byte> text = JsonMarshal.GetRawUtf8Value(element);
            Html? more = level > 0 && text.Length > ShortText
                ? Show.Link(address.With("node", node), _isCut ? "more" : Show.Size(text.Length))
                : null;
            return $"<div>{label}<span class=\"{(element.ValueKind == JsonValueKind.String ? "text" : "literal")}\">"
                + $"{Show.Json(text, level == 0 ? LongText : ShortText)}</span> {more}</div>";
        }

        List<Html> children = [];
        foreach ((string childName, JsonElement child) in ChildrenOf(element, skip).Take(level < MostLevels ? MostChildren : 0))
        {
            if (_nodesLeft <= 0) break;
            string position = (skip + children.Count).ToString(CultureInfo.InvariantCulture);
            children.Add(Write(childName, child, node.Length == 0 ? position : $"{node}.{position}", 0, level + 1));
        }

        int shown = skip + children.Count;
        Address next = address.With("node", node).With("skip", shown);
        if (shown < count) children.Add($"<div><a href=\"{next}\">{count - shown} more</a></div>");
        if (level == 0) return $"{children}";
        return $"<details{(level < OpenLevels ? " open" : "")}><summary>{label}<span class=\"soft\">"
            + $"{Show.Count(count, isArray ? "item" : "member")}</span></summary><div class=\"children\">{children}</div></details>";
    }
}
