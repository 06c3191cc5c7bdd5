using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Quorleans.Providers.Shapes;

namespace Quorleans.Providers.Storage.Json.Changes;

/// <summary>Copies the members that only newer builds know from a state's previous record into its next one.</summary>
/// <remarks>Copied objects get the ids n1, n2…, which no writer uses. A reference to an object of the state gets its new id.</remarks>
internal sealed class NewerMembers(RecordTree before, RecordTree after)
{
    // By the previous ids.
    private readonly Dictionary<string, string> _ids = [];
    private int _count;

    /// <summary>Fills the new record's <see cref="RecordTree.Newer"/>.</summary>
    /// <returns>The members that a guess has placed, or that may have been lost.</returns>
    public IEnumerable<ClassChange> Copy(object state, StateContracts contracts)
    {
        ObjectMatcher matcher = new(before, after, state, contracts);
        foreach ((JsonObject node, (JsonObject previous, _)) in matcher.Previous)
        {
            // A changed copy of a record must not change the members that refer to the original.
            if (matcher.AreSame(node, previous) && RecordTree.TextOf(previous, "$id") is { } id) _ids[id] = RecordTree.TextOf(node, "$id")!;
        }

        List<JsonObject> guessed = [];
        foreach ((JsonObject node, (JsonObject previous, bool isGuess)) in matcher.Previous)
        {
            if (!before.Newer.TryGetValue(previous, out JsonObject? members)) continue;
            (after.Newer[node], after.Owners[node]) = (CopyMembers(members, [], 0), before.Owners[previous]);
            if (isGuess) guessed.Add(previous);
        }

        return Describe(guessed, ClassChange.Guessed).Concat(Describe(matcher.FindReplaced(), ClassChange.Unmatched));
    }

    private IEnumerable<ClassChange> Describe(IEnumerable<JsonObject> nodes, Func<Type, string, ClassChange> change) => nodes
        .SelectMany(node => before.Newer[node].Select(member => (Owner: before.Owners[node], member.Key))).Distinct()
        .Select(one => change(one.Owner, one.Key));

    private JsonNode? Copy(JsonNode? value, int depth, bool isInKey = false)
    {
        if (value is null or JsonValue) return value?.DeepClone();
        RecordTree.RequireDepth(depth);
        if (value is JsonArray items) return new JsonArray([.. items.Select(item => Copy(item, depth + 1, isInKey))]);
        (JsonObject node, JsonObject copy) = ((JsonObject)before.Resolve(value)!, []);
        if ((RecordTree.TargetOf(node) ?? RecordTree.TextOf(node, "$id")) is { } id)
        {
            // A key is a text, so no definition can move into it or out of it. It gets its own copies.
            if (!isInKey && _ids.TryGetValue(id, out string? known)) return new JsonObject { ["$ref"] = known };
            if (node.ContainsKey("$ref"))
                throw new StateRefusedException("A member that only a newer build knows refers to a dictionary's key. Deploy that build.");
            string comparer = id.IndexOf(' ', StringComparison.Ordinal) is >= 0 and int space ? id[space..] : "";
            string next = string.Create(CultureInfo.InvariantCulture, $"n{++_count}{comparer}");
            copy["$id"] = next;
            if (!isInKey) after.Definitions[_ids[id] = next] = copy;
        }

        CopyMembers(node, copy, depth, isInKey);
        return before.Newer.TryGetValue(node, out JsonObject? newer) ? CopyMembers(newer, copy, depth, isInKey) : copy;
    }

    private JsonObject CopyMembers(JsonObject node, JsonObject copy, int depth, bool isInKey = false)
    {
        foreach ((string name, JsonNode? value) in node)
        {
            if (name == "$id" && copy.ContainsKey(name)) continue;
            bool hasIds = name.StartsWith("{\"$", StringComparison.Ordinal)
                && RecordTree.TextOf(node, "$type")?.Split("[[") is [_, var first, ..]
                && !first.StartsWith("System.String,", StringComparison.Ordinal);
            RecordTree? key = hasIds ? RecordTree.TryParse(Encoding.UTF8.GetBytes(name)) : null;
            string own = key is null ? name : new RecordTree { Root = Copy(key.Root, depth + 1, isInKey: true) }.Write(true).ToString();
            copy[own] = Copy(value, depth + 1, isInKey);
        }

        return copy;
    }
}
