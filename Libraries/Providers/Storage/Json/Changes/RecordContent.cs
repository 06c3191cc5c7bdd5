using System.Text.Json.Nodes;

namespace Quorleans.Providers.Storage.Json.Changes;

/// <summary>Numbers the values of a record, so that those which this build cannot tell apart have the same number.</summary>
/// <param name="tree">The record, with its objects.</param>
/// <param name="contracts">This build's types.</param>
/// <param name="numbers">The numbers so far. Records that are compared share them.</param>
internal sealed class RecordContent(RecordTree tree, StateContracts contracts, Dictionary<string, int> numbers)
{
    private const int Default = 0, Cycle = -1;
    private readonly Dictionary<JsonNode, int> _known = [];

    public RecordTree Tree => tree;

    /// <summary>A member's value under its name, or under its hidden one.</summary>
    public static JsonNode? MemberOf(JsonObject? node, string name) => node?[name] ?? node?[name is ['#', .. var bare] ? bare : '#' + name];

    /// <summary>The type of a node; null for one without an id, such as an array.</summary>
    public ReadPlan? PlanOf(JsonNode? node) =>
        node is JsonObject one && tree.Objects.TryGetValue(one, out object? value) ? contracts.PlanOf(value.GetType()) : null;

    /// <summary>The members or entries of a node, without computed ones.</summary>
    public IEnumerable<KeyValuePair<string, JsonNode?>> MembersOf(JsonObject node)
    {
        ReadPlan? plan = PlanOf(node);
        return node.Where(member => RecordTree.IsContent(member.Key)
            && (plan?.Form != JsonForm.Members || plan.Find(member.Key) is { Member: not { Role: MemberRole.Derived } }));
    }

    /// <summary>The number of an object's declared key; null if it has none.</summary>
    public int? KeyOf(JsonNode? node)
    {
        JsonNode?[] parts = [.. (PlanOf(node)?.ItemKey ?? []).Select(name => MemberOf((JsonObject)node!, name))];
        return parts.All(static part => part is null) ? null : NumberOf($"[{string.Join(',', parts.Select(part => Of(part)))}]");
    }

    /// <summary>The number of a value.</summary>
    public int Of(JsonNode? node, int depth = 0)
    {
        // A member with its default value may be missing or marked instead.
        if (node is null or JsonValue) return TextOf(node) is { } text and not ("0" or "false") ? NumberOf(text) : Default;
        node = tree.Resolve(node)!;
        if (!_known.TryAdd(node, Cycle)) return _known[node];

        // References can form a chain of any length. Its rest is equal to nothing.
        if (depth > StateJsonSerializer.MaxDepth) return _known[node] = NumberOf($"?{numbers.Count}");
        if (node is JsonArray items) return _known[node] = NumberOf($"[{string.Join(',', items.Select(item => Of(item, depth + 1)))}]");
        bool isClass = PlanOf(node)?.Form == JsonForm.Members;
        IEnumerable<(int Name, int Value)> members = MembersOf((JsonObject)node)
            .Select(member => (NumberOf(isClass ? member.Key.TrimStart('#') : member.Key), Of(member.Value, depth + 1)));
        return _known[node] = NumberOf($"{{{string.Concat(members.Where(member => member.Value != Default || !isClass).Order())}}}");
    }

    /// <summary>Whether a value is equal to one of another record, or has such a member or item. Default values do not count.</summary>
    public bool Shares(JsonNode? node, RecordContent record, JsonNode? other)
    {
        if (Of(node) == record.Of(other)) return Of(node) != Default;
        return (node, record.Tree.Resolve(other)) switch
        {
            (JsonArray items, JsonArray old) => items.Select(one => Of(one)).Intersect(old.Select(one => record.Of(one))).Any(),
            (JsonObject one, JsonObject old) => MembersOf(one).Any(member => Shares(member.Value, record, MemberOf(old, member.Key))),
            _ => false,
        };
    }

    // The decimals 1.5 and 1.50 are equal.
    private static string? TextOf(JsonNode? value) =>
        value?.ToJsonString() is var text && text is [not '"', ..] && text.Contains('.') && !text.AsSpan().ContainsAny('e', 'E')
            ? text.TrimEnd('0').TrimEnd('.')
            : text;

    private int NumberOf(string text) => numbers.TryAdd(text, numbers.Count + 1) ? numbers.Count : numbers[text];
}
