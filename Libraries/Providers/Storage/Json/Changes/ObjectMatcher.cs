using System.Collections;
using System.Text.Json.Nodes;
using Quorleans.Providers.Shapes;

namespace Quorleans.Providers.Storage.Json.Changes;

/// <summary>Finds the object of the previous record that each object of a new one continues.</summary>
/// <remarks>
/// An instance continues itself, wherever it has moved. A new one continues the object with the same declared key in its list or place.
/// A struct has no instance, and continues the equal one in its place. Every other match is a guess, which strict classes never make.
/// </remarks>
internal sealed class ObjectMatcher
{
    private readonly Dictionary<object, JsonObject> _nodes = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<object> _remaining;
    private readonly List<JsonObject> _displaced = [];
    private readonly RecordContent _before, _after;
    private readonly bool _isCopy, _mayGuess;

    public ObjectMatcher(RecordTree before, RecordTree after, object state, StateContracts contracts)
    {
        Dictionary<string, int> numbers = [];
        (_before, _after) = (new(before, contracts, numbers), new(after, contracts, numbers));
        (_remaining, _mayGuess) = (new(after.Objects.Values, ReferenceEqualityComparer.Instance), !contracts.IsStrict);
        foreach ((JsonObject node, object value) in before.Objects) _nodes[value] = node;
        _isCopy = IsHolder(state.GetType())
            || !(_nodes.ContainsKey(state) || state is IEnumerable || contracts.PlanOf(state.GetType()).ChangesByCopy);
        Match(after.Root, before.Root, Place.Named, isGuess: false);
    }

    private enum Place
    {
        /// <summary>The state within a holder of Orleans. Orleans copies it, and the grain cannot replace it.</summary>
        Held,

        /// <summary>A grain's state, or a dictionary's entry.</summary>
        Named,
        Member,

        /// <summary>An item of a list, which <see cref="MatchItems"/> has paired.</summary>
        Item,
    }

    /// <summary>The previous node of each new one that has any.</summary>
    public Dictionary<JsonObject, (JsonObject Node, bool IsGuess)> Previous { get; } = [];

    /// <summary>Whether two nodes stand for one instance.</summary>
    public bool AreSame(JsonObject node, JsonObject previous) => SameAs(node) == previous;

    /// <summary>The objects with unknown members that have gone while others of their class came, which may be their copies.</summary>
    public IEnumerable<JsonObject> FindReplaced()
    {
        HashSet<JsonObject> continued = [.. Previous.Values.Select(static one => one.Node)];
        HashSet<(Type?, int?)> added =
            [.. _after.Tree.Objects.Keys.Where(node => !Previous.ContainsKey(node)).Select(node => KindOf(_after, node))];
        return _displaced.Concat(_before.Tree.Newer.Keys
            .Where(node => !continued.Contains(node) && (_before.PlanOf(node) is null || added.Contains(KindOf(_before, node)))));

        // An object of another subclass may be meant as the same one.
        static (Type?, int?) KindOf(RecordContent record, JsonObject node) =>
            (BuildShapes.LevelsOf(record.PlanOf(node)!.Type).FirstOrDefault(), record.KeyOf(node));
    }

    // The classes in which transactions and journals store the application's state.
    private static bool IsHolder(Type? type) => type is { IsGenericType: true, Namespace: { } name }
        && name.Split('.') is ["Orleans", "Transactions" or "EventSourcing", ..] && GrainClasses.IsOfOrleans(type);

    private JsonObject? SameAs(JsonNode? node) =>
        _after.Tree.Resolve(node) is JsonObject one && _after.Tree.Objects.TryGetValue(one, out object? value)
            ? _nodes.GetValueOrDefault(value) : null;

    private void Match(JsonNode? value, JsonNode? old, Place place, bool isGuess)
    {
        if (value is JsonArray items) MatchItems(items, old as JsonArray ?? [], isGuess);
        if (value is not JsonObject node || RecordTree.TargetOf(node) is not null) return;
        JsonObject? previous = SameAs(node);
        if (previous is not null) isGuess = false;
        else if (_before.Tree.Resolve(old) is JsonObject other)
        {
            if (Continues(node, other, place)) previous = other;
            else if (_mayGuess && MayContinue(node, other, place)) (previous, isGuess) = (other, true);
            else if (_before.Tree.Newer.ContainsKey(other) && _before.PlanOf(other) is { ChangesByCopy: true, ItemKey: [] })
                _displaced.Add(other);
        }

        if (previous is not null) Previous[node] = (previous, isGuess);
        ReadPlan? plan = _after.PlanOf(node);
        if (previous is not null && plan is not null) UnfoldDefaults(node, previous, plan);
        Place within = IsHolder(plan?.Type) ? Place.Held : plan?.Form == JsonForm.Members ? Place.Member : Place.Named;
        foreach ((string name, JsonNode? member) in node)
        {
            // A transaction prepares a copy of the committed state.
            if (within == Place.Held && name == "State" && (_before.Tree.Root as JsonObject)?["CommittedState"] is { } committed)
                Match(member, committed, within, isGuess: false);
            else if (plan?.Form == JsonForm.Members) Match(member, RecordContent.MemberOf(previous, name), within, isGuess);
            else Match(member, previous?[name] ?? old as JsonArray, within, isGuess);
        }
    }

    // A struct whose known members are all zero may be written as a mark, which has no room for the unknown ones.
    private void UnfoldDefaults(JsonObject node, JsonObject previous, ReadPlan plan)
    {
        foreach (Slot slot in plan.Slots)
        {
            if (slot is not { Member.Default: { } value } || !node.TryGetPropertyValue(slot.Name, out JsonNode? mark) || mark is not null)
                continue;
            if (RecordContent.MemberOf(previous, slot.Name) is not JsonObject old || !_before.Tree.Newer.ContainsKey(old)) continue;
            JsonObject zeros = [];
            foreach (Slot inner in slot.Plan!.Slots.DistinctBy(static one => one.Member))
            {
                if (inner.Member is not { HiddenNames: [var hidden, ..] } member) continue;
                if (inner.Plan is not { RefusesNull: true }) zeros[hidden] = null;
                else zeros[inner.Name] = JsonNode.Parse(Newtonsoft.Json.JsonConvert.SerializeObject(member.Default));
            }

            (node[slot.Name], _after.Tree.Objects[zeros]) = (zeros, value);
        }
    }

    private bool Continues(JsonObject node, JsonObject other, Place place)
    {
        // A collection only leads to its items.
        if (_after.PlanOf(node) is not { Form: JsonForm.Members } plan)
            return !_before.Tree.Newer.ContainsKey(other) || _after.Of(node) == _before.Of(other);
        if (!HaveOneClass(node, other)) return false;
        if (place == Place.Held || IsHolder(plan.Type)) return true;
        if (plan.ItemKey.Length > 0) return _after.KeyOf(node) is { } key && key == _before.KeyOf(other);
        return (plan.IsKeyedByPlace && place != Place.Item) || (plan.Type.IsValueType && _after.Of(node) == _before.Of(other));
    }

    // Records, structs and immutable classes change by being copied. So do all objects of a state that is a copy as a whole.
    private bool MayContinue(JsonObject node, JsonObject other, Place place)
    {
        ReadPlan? plan = _after.PlanOf(node);
        if (plan?.ItemKey.Length > 0 || !HaveOneClass(node, other)) return false;
        if (_after.Of(node) == _before.Of(other)) return true;
        return (_isCopy || plan?.ChangesByCopy != false) && (place != Place.Member || _after.MembersOf(node).Any(HasRemained));

        bool HasRemained(KeyValuePair<string, JsonNode?> member) =>
            _after.Shares(member.Value, _before, RecordContent.MemberOf(other, member.Key));
    }

    private bool HaveOneClass(JsonObject node, JsonObject other) => _after.PlanOf(node) is { } plan && _before.PlanOf(other) is { } old
        ? plan == old
        : RecordTree.TextOf(node, "$type") == RecordTree.TextOf(other, "$type");

    // An ordinary class changes in place, so a new instance continues an old one only as its unchanged copy. Copies in another order
    // may be two objects that have exchanged their values, as when the ranks 1 and 2 become 2 and 1.
    private void DropGuessesAboutClasses(JsonNode?[] now, JsonNode?[] old, JsonNode?[] places, bool[] guessed)
    {
        int[] guesses = [.. Enumerable.Range(0, now.Length)
            .Where(i => guessed[i] && _after.PlanOf(now[i]) is { Form: JsonForm.Members, ChangesByCopy: false })];
        foreach (int i in guesses.Where(i => _after.Of(now[i]) != _before.Of(places[i]))) places[i] = null;
        JsonNode?[] originals = [.. guesses.Select(i => places[i]).OfType<JsonNode>()];
        if (old.Intersect(originals).SequenceEqual(originals)) return;
        foreach (int i in guesses.Where(i => places[i] != old.ElementAtOrDefault(i))) places[i] = null;
    }

    private void MatchItems(JsonArray items, JsonArray previous, bool isGuess)
    {
        if (items.All(static item => item is null or JsonValue)) return;
        JsonNode?[] old = [.. previous.Select(_before.Tree.Resolve)], now = [.. items.Select(_after.Tree.Resolve)];
        (JsonNode?[] places, bool[] guessed) = ([.. items.Select(SameAs)], new bool[items.Count]);
        HashSet<JsonNode> gone = [.. old.OfType<JsonNode>()
            .Where(node => !(node is JsonObject one && _before.Tree.Objects.TryGetValue(one, out object? it) && _remaining.Contains(it)))];
        Pair(static (record, node) => record.KeyOf(node), isCertain: static (_, _) => true);

        // Only an item without an instance, such as a struct, is certain to be the equal one at its position.
        Pair(static (record, node) => record.Of(node), (i, j) => i == j && _after.PlanOf(now[i])?.Type.IsValueType != false);
        if (_mayGuess && gone.Count > 0)
        {
            // Equal items have only their positions, which count if the list has at most grown.
            bool hasGrown = old.Length <= now.Length
                && old.Index().All(one => (places[one.Index] ?? one.Item) == one.Item && _before.Of(one.Item) == _after.Of(now[one.Index]));
            for (int i = 0; hasGrown && i < old.Length; i++) Take(i, i, isCertain: false);
            if (now.OfType<JsonObject>().SelectMany(_after.MembersOf).FirstOrDefault().Key is { } first)
                Pair((record, node) => record.Of(RecordContent.MemberOf(node as JsonObject, first)), static (_, _) => false);
        }

        DropGuessesAboutClasses(now, old, places, guessed);
        for (int i = 0; i < places.Length; i++) Match(items[i], places[i], Place.Item, isGuess || guessed[i]);

        // A value pairs two items only if no other item of either list has it.
        void Pair(Func<RecordContent, JsonNode?, int?> valueOf, Func<int, int, bool> isCertain)
        {
            if (gone.Count == 0) return;
            ILookup<int?, int> before = Enumerable.Range(0, old.Length).DistinctBy(j => old[j]).ToLookup(j => valueOf(_before, old[j]));
            ILookup<int?, int> after = Enumerable.Range(0, now.Length).DistinctBy(i => now[i]).ToLookup(i => valueOf(_after, now[i]));
            foreach (IGrouping<int?, int> same in after.Where(static same => same.Key is not null))
                if (same.ToArray() is [int i] && before[same.Key].ToArray() is [int j]) Take(i, j, isCertain(i, j));
        }

        void Take(int i, int j, bool isCertain)
        {
            if (places[i] is null && (isCertain || _mayGuess) && old[j] is { } node && gone.Remove(node))
                (places[i], guessed[i]) = (node, !isCertain);
        }
    }
}
