using System.Text.Json.Nodes;
using Newtonsoft.Json;
using Quorleans.Providers.Shapes;

namespace Quorleans.Providers.Storage.Json.Changes;

internal sealed partial class RecordAdapter
{
    private void AdaptMembers(JsonObject node, ReadPlan plan)
    {
        if (plan.Conflict is { } conflict) throw new JsonSerializationException(conflict.Text);
        var outer = (_member, _source, _formerEnum, _isInConverted);
        string owner = ClassChange.NameOf(plan.Type);
        ClassHistory? versions = history.Of(plan.Type);
        if (plan.Conversions.Length > 0) RunConversions(node, plan, versions);
        foreach ((string getter, string stored) in versions?.Getters ?? [])
            if (node.ContainsKey(stored) || node.ContainsKey(StateMember.HiddenMark + stored)) node.Remove(getter);
        (string Name, Slot? Known)[] names =
            [.. node.Select(static member => member.Key).Where(IsMember).Select(name => (name, Find(node, name, plan, versions)))];
        HashSet<StateMember?> present = [.. names.Select(static one => one.Known?.Member)];
        (List<string> unknown, List<(string Stored, string Current, Slot Slot)> read) = ([], []);
        foreach ((string name, Slot? known) in names)
        {
            Slot? slot = known is null ? AdaptUnknown(node, name, plan, present, unknown)
                : known.Member?.Role == MemberRole.Derived ? AdaptComputed(node, name, plan, present)
                : known;
            if (slot is not null) read.Add((name, slot == known ? name : slot.Name, slot));
        }

        if (versions is not null) RefuseConverted(names.Select(static one => one.Name), unknown, plan, present, versions);
        foreach ((string name, string current, Slot slot) in read)
        {
            // The members of a tuple have no names that help.
            if (!StateModel.IsFramework(plan.Type)) (_member, _source) = ($"{owner}.{slot.Name.TrimStart('#')}", (versions, slot.Name));
            if (IsCheck && versions?.FindMove(name) is { } move) Changes.Add(move);
            if (IsCheck) _formerEnum = plan.Conversions is [] ? versions?.FormerEnumOf(name) : null;
            if (node[current] is { } value) node[current] = Adapt(value, slot.Plan);
            else if (slot.RefusesNull) AdaptNull(node, current, slot, present);
        }

        foreach ((StateMember member, string? json) in plan.Defaults)
        {
            if (IsOfOrleans || present.Contains(member)) continue;
            if (json is null) node[StateMember.InitialMark + member.JsonName] = true;
            else node[member.JsonName] = JsonNode.Parse(json);
        }

        (_member, _source, _formerEnum, _isInConverted) = outer;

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

    private void RefuseConverted(
        IEnumerable<string> stored, List<string> unknown, ReadPlan plan, HashSet<StateMember?> present, ClassHistory versions)
    {
        // Orleans' serializer omits default values, so a member that its record lacks says nothing.
        if (IsOfOrleans) return;
        string[] missing = [.. contracts.Model.MembersOf(plan.Type).Where(one => one.Role != MemberRole.Derived && !present.Contains(one))
            .Select(static member => member.JsonName.TrimStart('#'))];
        NeedsCatalog |= unknown.Count > 0 && missing.Length > 0;
        if (unknown.Count > 0 && versions.FindConversion(stored, unknown, missing, _isInConverted) is { } converted)
            throw new JsonSerializationException(converted.Text);
        if (Array.Find(missing, member => versions.MayHaveMoved(member, _isInConverted)) is { } name)
            _moved ??= ClassChange.Converted(plan.Type, name);
        _isInConverted |= versions.IsConvertedElsewhere(stored);
    }

    // The member was nullable. If a later build has made it so, that build needs the null, which a write would replace.
    private void AdaptNull(JsonObject node, string name, Slot slot, HashSet<StateMember?> present)
    {
        string problem = $"is null, which {ClassChange.NameOf(slot.Plan!.Type)} cannot hold";
        if (contracts.IsStrict || slot.Member is null || _source.Versions?.HasOtherType(_source.Name, onlyLater: true) == true)
            throw Refuse(problem);
        NeedsCatalog = true;
        Changes.Add(ClassChange.Tolerated(_member, problem, "it gets its default value"));

        // Under a hidden name, null stands for the default of the type.
        if (name[0] != '#' && node.Remove(name)) present.Remove(slot.Member);
    }

    private void RunConversions(JsonObject node, ReadPlan plan, ClassHistory? versions)
    {
        string[] stored = [.. node.Select(static member => member.Key).Where(RecordTree.IsContent)];
        bool isCurrent = stored.All(name => plan.Find(name) is not null)
            && stored.Count(name => plan.Find(name)!.Member?.Role == MemberRole.Stored) >= plan.StoredCount;
        if (!isCurrent && !IsOwn) tree.ShowShared(node);
        foreach (Action<JsonObject> conversion in plan.Conversions) Run(conversion, node, plan);
        if (!contracts.IsStrict || plan.TakesAnyMember || versions is null) return;
        foreach (string added in node.Select(static member => member.Key).Where(RecordTree.IsContent).Except(stored))
        {
            if (plan.Find(added) is null && !versions.Retires(added) && versions.SuccessorsOf(added) is [])
                throw new JsonSerializationException(ClassChange.Misspelled(plan.Type, added).Text);
        }
    }

    private void Run(Action<JsonObject> conversion, JsonObject node, ReadPlan plan)
    {
        (JsonObject? before, string owner) = (IsOwn ? (JsonObject)node.DeepClone() : null, ClassChange.NameOf(plan.Type));
        try
        {
            conversion(node);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new JsonSerializationException(
                $"The method {owner}.{conversion.Method.Name} has failed. It must accept the JSON of all versions. {e.Message}", e);
        }

        // A computed property may have the name of the converted member. No read uses its value.
        if (before?.Concat(node).Select(static member => member.Key).FirstOrDefault(IsChanged) is not { } changed) return;
        throw new JsonSerializationException(
            $"The method {owner}.{conversion.Method.Name} must leave the current JSON unchanged, but changes {changed}.");

        bool IsChanged(string name) => plan.Find(name)?.Member?.Role != MemberRole.Derived
            && !(before!.ContainsKey(name) == node.ContainsKey(name) && JsonNode.DeepEquals(before[name], node[name]));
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
        if (IsCheck && versions?.Deployed?.Find(name) is not null && !versions.Retires(name))
            Changes.Add(ClassChange.Dropped(plan.Type, name));
        return null;
    }

    private Slot? TryRename(JsonObject node, string name, ReadPlan plan, HashSet<StateMember?> present, ClassHistory versions)
    {
        (int index, JsonNode? value) = (node.IndexOf(name), node[name]);
        foreach ((string successor, Evidence evidence) in versions.SuccessorsOf(name))
        {
            StateMember? member = plan.Slots.Select(static slot => slot.Member)
                .FirstOrDefault(one => one is { Role: not MemberRole.Derived } && one.JsonName.TrimStart('#') == successor);
            if (member is null || !present.Add(member)) continue;

            // A build that has appeared since may declare what the two names are.
            NeedsCatalog |= evidence != Evidence.Declared;
            if (evidence == Evidence.Unclear) throw new JsonSerializationException(versions.Unclear(name, successor).Text);
            string renamed = value is null && name[0] == '#' && member.HiddenNames is [var mark, ..] ? mark : member.JsonName;
            node.RemoveAt(index);
            node.Insert(index, renamed, value);
            if (evidence == Evidence.Inferred) Changes.Add(ClassChange.Inferred(plan.Type, name, successor));
            else if (successor != name.TrimStart('#')) Changes.Add(ClassChange.Renamed(plan.Type, name, successor));
            return plan.Find(renamed);
        }

        return null;
    }

    /// <returns>The member's slot if it was renamed; otherwise null.</returns>
    private Slot? AdaptUnknown(JsonObject node, string name, ReadPlan plan, HashSet<StateMember?> present, List<string> unknown)
    {
        if (history.Of(plan.Type) is not { } versions) return null;
        if (versions.Retires(name))
        {
            // Another branch has renamed the member, so a conversion that should have taken its value has not found it.
            if (plan.Conversions.Length > 0 && !versions.Own.Retires(name))
                throw new JsonSerializationException(ClassChange.Unconverted(plan.Type, name).Text);
            node.Remove(name);
            return null;
        }

        (JsonNode? value, bool differsInCase) = (node[name], plan.Find(name) is not null);
        string[] heirs = !contracts.IsStrict ? []
            : [.. versions.SuccessorsOf(name).Where(static one => one.Evidence == Evidence.Declared).Select(static one => one.Name)];
        if (heirs.Length <= 1 && TryRename(node, name, plan, present, versions) is { } slot) return slot;
        if (heirs.Length > 0 && value is not null) throw new JsonSerializationException(ClassChange.Twice(plan.Type, name, heirs[0]).Text);
        if (heirs.Length > 0 && node.Remove(name)) return null;

        // Strict classes keep any name, so only the current catalog shows that no other build has declared more about it.
        bool isCarried = versions.Carries(name);
        NeedsCatalog |= !isCarried || contracts.IsStrict;
        unknown.Add(name);
        if (plan.TakesAnyMember && !differsInCase) return null;
        if (isCarried)
        {
            node.Remove(name);
            if (tree.Newer.TryAdd(node, [])) tree.Owners[node] = plan.Type;
            tree.Newer[node].Add(name, value);
            if (_carried.Add((plan, name))) Changes.Add(versions.Carried(name));
            return null;
        }

        // Json.NET still sees the name, so MissingMemberHandling applies.
        if (differsInCase) node.Remove(name);
        else node[name] = null;
        if (!versions.WasComputed(name)) Changes.Add(versions.Dropped(name));
        return null;
    }
}
