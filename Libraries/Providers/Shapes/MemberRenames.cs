namespace Quorleans.Providers.Shapes;

/// <summary>The reason to take two names for one member, the best first.</summary>
internal enum Evidence
{
    /// <summary>An attribute says so.</summary>
    Declared,

    /// <summary>The id and the type suggest it. A read follows that, and warns.</summary>
    Inferred,

    /// <summary>They may be one member or two. A read is refused.</summary>
    Unclear,
}

/// <summary>The renames of members between the versions of one class.</summary>
internal sealed class MemberRenames
{
    private readonly ClassShape[] _versions;
    private readonly List<(string Old, string New, Evidence Evidence)> _renames = [];

    /// <param name="versions">The versions, the oldest first.</param>
    /// <param name="haveOneType">
    /// Whether an old and a new member of one id have the same type, or null for unrelated types. Without it, nothing is inferred.
    /// </param>
    /// <param name="siblings">The versions of the same generic class with other arguments. Their attributes count, too.</param>
    public MemberRenames(ClassShape[] versions, Func<MemberShape, MemberShape, bool?>? haveOneType, params ClassShape[] siblings)
    {
        _versions = Array.FindAll(versions, static version => version.FindConflict() is null);
        siblings = Array.FindAll(siblings, static version => version.FindConflict() is null);
        foreach (MemberShape member in _versions.Concat(siblings).SelectMany(static version => version.Members))
            foreach (string former in member.Former ?? []) _renames.Add((former, member.Name, Evidence.Declared));
        for (int i = 0; haveOneType is not null && i < _versions.Length; i++)
            foreach (MemberShape member in _versions[i].Members) Infer(member, _versions[i], _versions[..i], haveOneType);
        _renames = [.. _renames.Distinct().OrderBy(static rename => rename.Evidence)];
    }

    /// <summary>The members of a version that renames connect with a stored name, the nearest first.</summary>
    public IEnumerable<(string Name, Evidence Evidence)> SuccessorsOf(string stored, ClassShape current)
    {
        return current.Retires(stored) ? [] : Follow(stored, IsMember).Where(one => IsMember(one.Name));

        bool IsMember(string name) => Array.Exists(current.Members, member => member.Name == name);
    }

    /// <summary>A stored name, and all others that attributes give its member.</summary>
    public IEnumerable<string> NamesOf(string stored) =>
        Follow(stored, static _ => false).Where(static one => one.Evidence == Evidence.Declared).Select(static one => one.Name);

    // A base class has its own ids, so an inserted one takes over the level of another class.
    private static bool HaveOneOwner(ClassShape before, ClassShape after, int level)
    {
        if (before.Bases is not null && after.Bases is not null)
            return before.Bases.ElementAtOrDefault(level) == after.Bases.ElementAtOrDefault(level);

        // The versions that 0.7 has recorded name no base classes. The levels of the other members show a change of these.
        MemberShape[] common = Array.FindAll(before.Members, member => after.Find(member.Name) is not null);
        return common.Length > 0
            ? Array.TrueForAll(common, member => after.Find(member.Name)!.Level == member.Level)
            : before.Bases == after.Bases || level > 0;
    }

    // Returns the version that another one has replaced, if that has a certain id.
    private static ClassShape? FindPredecessor(ClassShape version, ClassShape[] earlier, Func<MemberShape, bool> hasId)
    {
        if (version.After != 0) return Array.Find(earlier, one => one.First == version.After && one.Members.Any(hasId));

        // 0.7 has recorded only the first and the last deployment of each version. None without the id may lie in between.
        if (Array.FindLast(earlier, one => one.Members.Any(hasId)) is not { } before) return null;
        long lastUse = earlier.Where(one => one.Members.Any(hasId)).Max(static one => one.Last);
        return earlier.Any(one => one.First > lastUse || (one.Last > lastUse && one.Last < version.First)) ? null : before;
    }

    private List<(string Name, Evidence Evidence)> Follow(string stored, Func<string, bool> isEnd)
    {
        string first = _versions.Select(version => version.Find(stored)?.Name).FirstOrDefault(static name => name is not null)
            ?? stored.TrimStart('#');
        List<(string Name, Evidence Evidence)> found = [(first, Evidence.Declared)];
        for (int next = 0; next < found.Count; next++)
        {
            (string name, Evidence sofar) = found[next];
            if (isEnd(name)) continue;
            foreach ((string old, string renamed, Evidence evidence) in _renames)
            {
                string? other = old == name ? renamed : renamed == name ? old : null;
                if (other is not null && !found.Exists(one => one.Name == other)) found.Add((other, evidence > sofar ? evidence : sofar));
            }
        }

        return found;
    }

    private void Infer(MemberShape member, ClassShape version, ClassShape[] earlier, Func<MemberShape, MemberShape, bool?> haveOneType)
    {
        // Only the version that introduces a name can have renamed it. A matching name wins over an id.
        if (member.Id is null || earlier is [] || earlier[^1].Find(member.Name) is not null) return;
        if (FindPredecessor(version, earlier, HasId) is not { } before || !HaveOneOwner(before, version, member.Level)) return;
        MemberShape old = before.Members.First(HasId);

        // An attribute in a later version corrects an earlier one.
        ClassShape[] users = Array.FindAll(_versions, one => one.Find(member.Name) is not null);
        MemberShape[] all = [.. users.Select(one => one.Find(member.Name)!)];
        if (users.Any(one => one.Retires(old.Name) || StoredConversions.TakesOver(one, old.Name))) return;

        // An attribute that the previous member had already may be left over from it, or may mean a second reuse of the id.
        bool mayBeLeft = old.IsNew && all[^1].Id == member.Id && haveOneType(old with { IsNew = false }, member) == true;
        if (Array.Exists(all, static one => one.IsNew) && !mayBeLeft) return;
        if (version.Members.Any(one => one.Name.Equals(old.Name, StringComparison.OrdinalIgnoreCase) && one != member)) return;
        if (version.Members.Any(one => one.Former?.Contains(old.Name) == true)) return;
        if (all.SelectMany(static one => one.Former ?? []).Append(member.Name).Any(name => before.Find(name) is not null)) return;
        if (haveOneType(old, member) is not { } isSame) return;
        if (StoredConversions.AddsExtensionData(version, before) || StoredConversions.TakesOver(before, member.Name)) return;

        // A version that lacks a conversion of its predecessor may be a hotfix of the class before that conversion.
        bool isConverted = StoredConversions.HasMore(version, before) || StoredConversions.HasMore(before, version);
        bool isGood = isSame && !all[^1].IsNew && !isConverted;
        _renames.Add((old.Name, member.Name, isGood ? Evidence.Inferred : Evidence.Unclear));

        bool HasId(MemberShape other) => other.Id == member.Id && other.Level == member.Level;
    }
}
