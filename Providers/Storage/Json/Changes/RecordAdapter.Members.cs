using System.Text.Json.Nodes;
using Newtonsoft.Json;
using Quorleans.Providers.Shapes;

namespace Quorleans.Providers.Storage.Json.Changes;

internal sealed partial class RecordAdapter
{
    private void AdaptMembers(JsonObject node, ReadPlan plan)
    {
        (string outer, string owner) = (_member, ClassChange.NameOf(plan.Type));
        foreach (Action<JsonObject> conversion in plan.Conversions) Run(conversion, node, owner);
        string[] names = [.. node.Select(static member => member.Key).Where(IsMember)];
        HashSet<StateMember?> present = [.. names.Select(name => plan.Find(name)?.Member)];
        foreach (string name in names)
        {
            Slot? known = plan.Find(name), slot = known ?? AdaptUnknown(node, name, plan, present);
            if (slot is null) continue;
            string current = known is null ? slot.Name : name;

            // The members of a tuple have no names that help.
            if (!StateModel.IsFramework(plan.Type)) _member = $"{owner}.{slot.Name.TrimStart('#')}";
            if (slot.Member?.Role == MemberRole.Derived) SkipComputed(node, name, plan);
            else if (node[current] is { } value) node[current] = Adapt(value, slot.Plan);
            else if (slot.RefusesNull) throw Refuse($"is null, which {ClassChange.NameOf(slot.Plan!.Type)} cannot hold");
        }

        foreach ((StateMember member, string json) in plan.Defaults)
            if (!IsOfOrleans && !present.Contains(member)) node[member.JsonName] = JsonNode.Parse(json);
        _member = outer;

        static bool IsMember(string name) => RecordTree.IsContent(name) && name is not [RecordTree.Escape, ..];
    }

    private void Run(Action<JsonObject> conversion, JsonObject node, string owner)
    {
        JsonNode? before = IsOwn ? node.DeepClone() : null;
        try
        {
            conversion(node);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new JsonSerializationException(
                $"The method {owner}.{conversion.Method.Name} has failed. It must accept the JSON of all versions. {e.Message}", e);
        }

        if (IsOwn && !JsonNode.DeepEquals(before, node))
            throw new JsonSerializationException($"The method {owner}.{conversion.Method.Name} must leave the current JSON unchanged.");
    }

    private void SkipComputed(JsonObject node, string name, ReadPlan plan)
    {
        node.Remove(name);
        if (IsCheck && history.Of(plan.Type)?.Deployed?.Find(name) is not null) Changes.Add(ClassChange.Dropped(plan.Type, name));
    }

    /// <returns>The member's slot if it was renamed; otherwise null.</returns>
    private Slot? AdaptUnknown(JsonObject node, string name, ReadPlan plan, HashSet<StateMember?> present)
    {
        if (history.Of(plan.Type) is not { } versions) return null;
        (int index, JsonNode? value) = (node.IndexOf(name), node[name]);
        foreach ((string successor, bool isCertain) in versions.SuccessorsOf(name))
        {
            if ((plan.Find(successor) ?? plan.Find(StateMember.HiddenMark + successor))?.Member is not { } member) continue;
            if (!present.Add(member)) continue;
            NeedsCatalog |= !isCertain;
            if (!isCertain) throw new JsonSerializationException(ClassChange.Unclear(plan.Type, name, successor).Text);
            string renamed = value is null && name[0] == '#' && member.HiddenNames is [var mark, ..] ? mark : member.JsonName;
            node.RemoveAt(index);
            node.Insert(index, renamed, value);
            if (successor != name.TrimStart('#')) Changes.Add(ClassChange.Renamed(plan.Type, name, successor));
            return plan.Find(renamed);
        }

        bool isNewer = versions.IsNewer(name);
        NeedsCatalog |= !isNewer;
        if (plan.TakesAnyMember) return null;
        if (isNewer)
        {
            node.RemoveAt(index);
            tree.Newer.TryAdd(node, []);
            tree.Newer[node].Add(name, value);
            return null;
        }

        // Json.NET still sees the name, so MissingMemberHandling applies.
        node[name] = null;
        if (!versions.WasComputed(name)) Changes.Add(ClassChange.Dropped(plan.Type, name));
        return null;
    }
}
