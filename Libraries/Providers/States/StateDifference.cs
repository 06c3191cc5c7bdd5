using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace Quorleans.Providers.States;

/// <summary>A value in which two states differ.</summary>
/// <param name="Path">Its place, such as <c>Items[2].Count</c>; empty for the whole state.</param>
/// <param name="Before">Its JSON in the first state; null if that lacks it.</param>
/// <param name="After">Its JSON in the second state; null if that lacks it.</param>
internal sealed record StateDifference(string Path, string? Before, string? After)
{
    private const int MostDepth = 64, ShortText = 80, Surroundings = 20;

    /// <summary>Compares two stored states as plain JSON. Other states are compared as a whole.</summary>
    /// <param name="before">The first state; null if it is cleared.</param>
    /// <param name="after">The second state; null if it is cleared.</param>
    /// <param name="shape">Their class, if enums should appear by their names.</param>
    public static IEnumerable<StateDifference> Find(byte[]? before, byte[]? after, ValueShape shape = default)
    {
        if ((before is not null && !StateText.IsJson(before)) || (after is not null && !StateText.IsJson(after)))
        {
            if (before is null || after is null || !before.SequenceEqual(after)) yield return OfSizes(before, after);
            yield break;
        }

        using JsonDocument? first = Parse(before, shape), second = Parse(after, shape);
        foreach (StateDifference found in Compare("", first?.RootElement, second?.RootElement, shape, 0)) yield return found;
    }

    /// <summary>The difference of two states whose content cannot be shown.</summary>
    public static StateDifference OfSizes(byte[]? before, byte[]? after) => new("", Describe(before), Describe(after));

    /// <summary>Cuts two long texts down to the part that differs, with a little of its surroundings.</summary>
    public StateDifference Focus()
    {
        if (Before is not ['"', .., '"'] old || After is not ['"', .., '"'] now || Math.Max(old.Length, now.Length) <= ShortText)
            return this;
        (int start, int end) = (old.AsSpan().CommonPrefixLength(now), 0);
        while (end < Math.Min(old.Length, now.Length) - start && old[^(end + 1)] == now[^(end + 1)]) end++;
        (start, end) = (Math.Max(0, start - Surroundings), Math.Max(0, end - Surroundings));
        if (start > 0 && char.IsLowSurrogate(old[start])) start--;
        if (end > 0 && char.IsLowSurrogate(old[^end])) end--;
        return this with { Before = Cut(old), After = Cut(now) };

        string Cut(string text) => $"{(start > 0 ? "\"…" : "")}{text[start..^end]}{(end > 0 ? "…\"" : "")}";
    }

    private static string? Describe(byte[]? state) => state is null ? null : FormattableString.Invariant($"({state.Length} bytes)");

    private static JsonDocument? Parse(byte[]? state, ValueShape shape) => state is null
        ? null
        : JsonDocument.Parse(PlainState.Of(state, shape), new JsonDocumentOptions { MaxDepth = 2 * StateText.MaxDepth });

    private static IEnumerable<StateDifference> Compare(string path, JsonElement? before, JsonElement? after, ValueShape shape, int depth)
    {
        if (before is not { } one || after is not { } other)
            return before is null && after is null ? [] : [new(path, Text(before, shape), Text(after, shape))];
        if (AreEqual(one, other)) return [];
        return (one.ValueKind, other.ValueKind) switch
        {
            (JsonValueKind.Object, JsonValueKind.Object) when depth < MostDepth && GrainOf(one, shape) is null =>
                CompareObjects(path, one, other, shape, depth + 1),
            (JsonValueKind.Array, JsonValueKind.Array) when depth < MostDepth => CompareArrays(path, one, other, shape, depth + 1),
            _ => [new(path, Text(one, shape), Text(other, shape))],
        };
    }

    private static IEnumerable<StateDifference> CompareObjects(
        string path, JsonElement before, JsonElement after, ValueShape shape, int depth)
    {
        (Dictionary<string, JsonElement?> first, Dictionary<string, JsonElement?> second) = (MembersOf(before), MembersOf(after));
        return first.Keys.Union(second.Keys).SelectMany(name => Compare(
            path.Length == 0 ? name : $"{path}.{name}", first.GetValueOrDefault(name), second.GetValueOrDefault(name), shape, depth));
    }

    // Equal elements at the end are left out, so that an insertion or a removal does not shift all others.
    private static IEnumerable<StateDifference> CompareArrays(
        string path, JsonElement before, JsonElement after, ValueShape shape, int depth)
    {
        (JsonElement[] first, JsonElement[] second) = ([.. before.EnumerateArray()], [.. after.EnumerateArray()]);
        (int start, int firstEnd, int secondEnd) = (0, first.Length, second.Length);
        while (start < firstEnd && start < secondEnd && AreEqual(first[start], second[start])) start++;
        while (start < firstEnd && start < secondEnd && AreEqual(first[firstEnd - 1], second[secondEnd - 1]))
            (firstEnd, secondEnd) = (firstEnd - 1, secondEnd - 1);
        return Enumerable.Range(start, Math.Max(firstEnd, secondEnd) - start).SelectMany(i => Compare(
            string.Create(CultureInfo.InvariantCulture, $"{path}[{i}]"),
            i < firstEnd ? first[i] : null, i < secondEnd ? second[i] : null, shape, depth));
    }

    private static Dictionary<string, JsonElement?> MembersOf(JsonElement value)
    {
        Dictionary<string, JsonElement?> members = [];
        foreach (JsonProperty member in value.EnumerateObject())
        {
            // A name may have half of a surrogate pair, which JsonProperty.Name refuses.
            string name = Encoding.UTF8.GetString(JsonMarshal.GetRawUtf8PropertyName(member));
            members[name] = member.Value;
        }

        return members;
    }

    private static bool AreEqual(JsonElement one, JsonElement other) => JsonMarshal.GetRawUtf8Value(one)
        .SequenceEqual(JsonMarshal.GetRawUtf8Value(other));

    private static GrainId? GrainOf(JsonElement value, ValueShape shape) => shape.Catalog is null ? null : shape.GrainOf(value);

    // A stored integer key is hexadecimal, and would name another grain to its reader.
    private static string? Text(JsonElement? value, ValueShape shape) => value is { } some && GrainOf(some, shape) is { } grain
        ? $"{grain.Type}/{StoredKeys.Print($"{grain.Key}", shape.Catalog!.KeysOf(grain.Type)) ?? $"{grain.Key}"}"
        : value?.GetRawText();
}
