using System.Text.Json.Nodes;
using Newtonsoft.Json;
using Quorleans.Providers.Shapes;

namespace Quorleans.Providers.Storage.Json.Changes;

internal sealed partial class RecordAdapter
{
    private void AdaptMembers(JsonObject node, ReadPlan plan)
    {
        if (plan.ReusedName is var (renamed, former))
            throw new JsonSerializationException(ClassChange.Reused(plan.Type, renamed, former).Text);
        (string outer, ClassShape? outerEnum, string owner) = (_member, _formerEnum, ClassChange.NameOf(plan.Type));
        foreach (Action<JsonObject> conversion in plan.Conversions) Run(conversion, node, owner);
        ClassHistory? versions = history.Of(plan.Type);
        foreach ((string getter, string stored) in versions?.Getters ?? [])
            if (node.ContainsKey(stored) || node.ContainsKey(StateMember.HiddenMark + stored)) node.Remove(getter);
        (string Name, Slot? Known)[] names =
            [.. node.Select(static member => member.Key).Where(IsMember).Select(name => (name, Find(node, name, plan, versions)))];
        HashSet<StateMember?> present = [.. names.Select(static one => one.Known?.Member)];
        foreach ((string name, Slot? known) in names)
        {
            Slot? slot = known is null ? AdaptUnknown(node, name, plan, present)
                : known.Member?.Role == MemberRole.Derived ? AdaptComputed(node, name, plan, present)
                : known;
            if (slot is null) continue;
            string current = slot == known ? name : slot.Name;

            // The members of a tuple have no names that help.
            if (!StateModel.IsFramework(plan.Type)) _member = $"{owner}.{slot.Name.TrimStart('#')}";
            if (IsCheck && versions?.FindMove(name) is { } move) Changes.Add(move);
            if (IsCheck) _formerEnum = plan.Conversions is [] ? versions?.FormerEnumOf(name) : null;
            if (node[current] is { } value) node[current] = Adapt(value, slot.Plan);
            else if (slot.RefusesNull) throw Refuse($"is null, which {ClassChange.NameOf(slot.Plan!.Type)} cannot hold");
        }

        foreach ((StateMember member, string? json) in plan.Defaults)
        {
            if (IsOfOrleans || present.Contains(member)) continue;
            if (json is null) node[StateMember.InitialMark + member.JsonName] = true;
            else node[member.JsonName] = JsonNode.Parse(json);
        }

        (_member, _formerEnum) = (outer, outerEnum);

        static bool IsMember(string name) => RecordTree.IsContent(name) && name is not [RecordTree.Escape, ..]
            && !name.StartsWith(StateMember.InitialMark, StringComparison.Ordinal);
    }

    // Json.NET ignores case. That is wrong if the record or the catalog shows that the two names are two members.
    private static Slot? Find(JsonObject node, string name, ReadPlan plan, ClassHistory? versions)
    {
        Slot? slot = plan.Find(name);
        if (slot is null || slot.Name == name || versions is null) return slot;
        bool hasOwn = Array.Exists(
            plan.Slots, one => (one == slot || (one.Member is not null && one.Member == slot.Member)) && node.ContainsKey(one.Name));
        return hasOwn || versions.AreDistinct(name, slot.Name) ? null : slot;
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

    /// <returns>The slot of a member whose former name a computed property has now; otherwise null.</returns>
    private Slot? AdaptComputed(JsonObject node, string name, ReadPlan plan, HashSet<StateMember?> present)
    {
        ClassHistory? versions = history.Of(plan.Type);
        if (versions is not null && TryRename(node, name, plan, present, versions) is { } slot) return slot;

        // The silo may not have read the catalog yet.
        NeedsCatalog |= history.Catalog == ShapeCatalog.Empty && versions?.Own.Members.Any(static member => member.Id is not null) == true
            && present.Count(static member => member?.Role == MemberRole.Stored) < plan.StoredCount;
        node.Remove(name);
        if (IsCheck && versions?.Deployed?.Find(name) is not null) Changes.Add(ClassChange.Dropped(plan.Type, name));
        return null;
    }

    private Slot? TryRename(JsonObject node, string name, ReadPlan plan, HashSet<StateMember?> present, ClassHistory versions)
    {
        (int index, JsonNode? value) = (node.IndexOf(name), node[name]);
        foreach ((string successor, bool isCertain) in versions.SuccessorsOf(name))
        {
            StateMember? member = plan.Slots.Select(static slot => slot.Member)
                .FirstOrDefault(one => one is { Role: not MemberRole.Derived } && one.JsonName.TrimStart('#') == successor);
            if (member is null || !present.Add(member)) continue;
            NeedsCatalog |= !isCertain;
            if (!isCertain) throw new JsonSerializationException(versions.Unclear(name, successor).Text);
            string renamed = value is null && name[0] == '#' && member.HiddenNames is [var mark, ..] ? mark : member.JsonName;
            node.RemoveAt(index);
            node.Insert(index, renamed, value);
            if (successor != name.TrimStart('#')) Changes.Add(ClassChange.Renamed(plan.Type, name, successor));
            return plan.Find(renamed);
        }

        return null;
    }

    /// <returns>The member's slot if it was renamed; otherwise null.</returns>
    private Slot? AdaptUnknown(JsonObject node, string name, ReadPlan plan, HashSet<StateMember?> present)
    {
        if (history.Of(plan.Type) is not { } versions) return null;
        if (TryRename(node, name, plan, present, versions) is { } slot) return slot;
        (JsonNode? value, bool differsInCase) = (node[name], plan.Find(name) is not null);
        bool isNewer = versions.IsNewer(name);
        NeedsCatalog |= !isNewer;
        if (plan.TakesAnyMember && !differsInCase) return null;
        if (isNewer)
        {
            node.Remove(name);
            tree.Newer.TryAdd(node, []);
            tree.Newer[node].Add(name, value);
            return null;
        }

        // Json.NET still sees the name, so MissingMemberHandling applies.
        if (differsInCase) node.Remove(name);
        else node[name] = null;
        if (!versions.WasComputed(name)) Changes.Add(ClassChange.Dropped(plan.Type, name));
        return null;
    }
}
