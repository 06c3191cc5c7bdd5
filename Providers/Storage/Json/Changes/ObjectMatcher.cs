using System.Collections;
using System.Collections.Concurrent;
using System.Text.Json.Nodes;

namespace Quorleans.Providers.Storage.Json.Changes;

/// <summary>Finds the object of the previous record that each object of a new one continues.</summary>
/// <remarks>
/// An object continues itself, wherever it has moved. Records, structs and immutable classes change by being copied, so a new one
/// continues the object in its place. All objects do so if the state is a copy as a whole.
/// </remarks>
internal sealed class ObjectMatcher
{
    private static readonly ConcurrentDictionary<Type, bool> Values = [];
    private readonly Dictionary<object, JsonObject> _nodes = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<object> _remaining;
    private readonly RecordTree _before, _after;
    private readonly bool _isCopy;

    public ObjectMatcher(RecordTree before, RecordTree after, object state)
    {
        (_before, _after, _remaining) = (before, after, new(after.Objects.Values, ReferenceEqualityComparer.Instance));
        foreach ((JsonObject node, object value) in before.Objects) _nodes[value] = node;
        _isCopy = IsOfTransactions(state) || !(_nodes.ContainsKey(state) || state is IEnumerable || IsValue(state.GetType()));
        Match(after.Root, before.Root);
    }

    /// <summary>The previous node of each new one that has any.</summary>
    public Dictionary<JsonObject, JsonObject> Previous { get; } = [];

    /// <summary>Items that have left a list while others came, which may be their changed copies.</summary>
    public List<JsonObject> Unmatched { get; } = [];

    /// <summary>Whether two nodes stand for one instance.</summary>
    public bool AreSame(JsonObject node, JsonObject previous) => SameAs(node) == previous;

    private static bool IsValue(Type type) => Values.GetOrAdd(type, static type =>
        type.IsValueType || type.GetMethod("<Clone>$") is not null || MemberReflection.Fields(type).All(static field => field.IsInitOnly));

    private static bool IsOfTransactions(object? value) =>
        value?.GetType().Namespace?.StartsWith("Orleans.Transactions", StringComparison.Ordinal) == true;

    // Null is left out, because a member may be missing or marked instead.
    private static string ContentOf(JsonNode? node) => node switch
    {
        JsonObject one => "{" + string.Join(',', one.Where(static member => RecordTree.IsContent(member.Key) && member.Value is not null)
            .Select(static member => $"{member.Key.TrimStart('#')}:{ContentOf(member.Value)}").Order(StringComparer.Ordinal)) + "}",
        JsonArray items => $"[{string.Join(',', items.Select(ContentOf))}]",
        _ => node?.ToJsonString() ?? "",
    };

    private static JsonNode? MemberOf(JsonObject? node, string name) =>
        node?[name] ?? node?[name is ['#', .. var bare] ? bare : '#' + name];

    private JsonObject? SameAs(JsonNode? node) =>
        _after.Resolve(node) is JsonObject one && _after.Objects.TryGetValue(one, out object? value)
            ? _nodes.GetValueOrDefault(value) : null;

    private void Match(JsonNode? value, JsonNode? place)
    {
        if (value is JsonArray items) MatchItems(items, place as JsonArray ?? []);
        if (value is not JsonObject node || RecordTree.TargetOf(node) is not null) return;
        JsonObject? previous = SameAs(node) ?? (_before.Resolve(place) is JsonObject other && Continues(node, other) ? other : null);
        if (previous is not null) Previous[node] = previous;
        foreach ((string name, JsonNode? member) in node)
        {
            // A transaction prepares a copy of the committed state.
            bool isPrepared = name == "State" && IsOfTransactions(_after.Objects.GetValueOrDefault(node));
            Match(member, isPrepared ? (_before.Root as JsonObject)?["CommittedState"] : MemberOf(previous, name) ?? place as JsonArray);
        }
    }

    private bool Continues(JsonObject node, JsonObject other)
    {
        if (_after.Objects.GetValueOrDefault(node) is not { } value || !_before.Objects.TryGetValue(other, out object? old))
            return !_before.Newer.ContainsKey(other) || RecordTree.TextOf(node, "$type") == RecordTree.TextOf(other, "$type");
        if (value is IEnumerable && !_before.Newer.ContainsKey(other)) return true;
        return value.GetType() == old.GetType() && (_isCopy || IsValue(old.GetType()) || ContentOf(node) == ContentOf(other));
    }

    private void MatchItems(JsonArray items, JsonArray previous)
    {
        if (items.All(static item => item is null or JsonValue)) return;
        JsonNode?[] old = [.. previous.Select(_before.Resolve)], places = [.. items.Select(SameAs)];
        HashSet<JsonNode> gone = [.. old.OfType<JsonNode>()
            .Where(node => !(node is JsonObject one && _before.Objects.TryGetValue(one, out object? value) && _remaining.Contains(value)))];
        Pair(ContentOf, mustBeUnique: false);
        if (items.OfType<JsonObject>().SelectMany(static item => item).FirstOrDefault(static one => RecordTree.IsContent(one.Key)).Key
            is { } first) Pair(node => ContentOf(MemberOf(node as JsonObject, first)), mustBeUnique: true);
        bool isInPlace = old.Length == places.Length && places.Zip(old).All(static pair => (pair.First ?? pair.Second) == pair.Second);
        for (int i = 0; i < places.Length; i++)
        {
            if (isInPlace && places[i] is null && old[i] is { } node && gone.Remove(node)) places[i] = node;
            Match(items[i], places[i]);
        }

        if (places.Contains(null))
            Unmatched.AddRange(gone.OfType<JsonObject>()
                .Where(node => _before.Objects.TryGetValue(node, out object? value) && (_isCopy || IsValue(value.GetType()))));

        void Pair(Func<JsonNode?, string> keyOf, bool mustBeUnique)
        {
            if (gone.Count == 0) return;
            ILookup<string, JsonNode> candidates = old.OfType<JsonNode>().Where(gone.Contains).ToLookup(node => keyOf(node));
            foreach (IGrouping<string, int> group in Enumerable.Range(0, places.Length).Where(i => places[i] is null)
                .ToLookup(i => keyOf(items[i])))
            {
                if (mustBeUnique && (group.Count() != 1 || candidates[group.Key].Count() != 1)) continue;
                foreach ((int i, JsonNode node) in group.Zip(candidates[group.Key])) gone.Remove(places[i] = node);
            }
        }
    }
}
