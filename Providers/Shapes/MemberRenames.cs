namespace Quorleans.Providers.Shapes;

/// <summary>The renames of members between the versions of one class.</summary>
internal sealed class MemberRenames
{
    private readonly ClassShape[] _versions;
    private readonly Func<MemberShape, MemberShape, bool?> _isCertain;
    private readonly List<(string Old, string New, bool IsCertain)> _renames = [];

    /// <param name="versions">The versions, the oldest first.</param>
    /// <param name="isCertain">Whether an old and a new member of one id are certainly the same; null if they are unrelated.</param>
    public MemberRenames(ClassShape[] versions, Func<MemberShape, MemberShape, bool?> isCertain)
    {
        (_versions, _isCertain) = (Array.FindAll(versions, static version => version.FindReusedName() is null), isCertain);
        for (int i = 0; i < _versions.Length; i++)
            foreach (MemberShape member in _versions[i].Members) FindRenames(member, _versions[i], _versions[..i]);
        _renames = [.. _renames.Distinct().OrderBy(static rename => !rename.IsCertain)];
    }

    /// <summary>The members of a version that renames connect with a stored name, the nearest first.</summary>
    public IEnumerable<(string Name, bool IsCertain)> SuccessorsOf(string stored, ClassShape current)
    {
        string first = _versions.Select(version => version.Find(stored)?.Name).FirstOrDefault(static name => name is not null)
            ?? stored.TrimStart('#');
        List<(string Name, bool IsCertain)> found = [(first, true)];
        for (int next = 0; next < found.Count; next++)
        {
            (string name, bool isCertain) = found[next];
            if (Array.Exists(current.Members, member => member.Name == name))
            {
                yield return found[next];
                continue;
            }

            foreach ((string old, string renamed, bool isSure) in _renames)
            {
                string? other = old == name ? renamed : renamed == name ? old : null;
                if (other is not null && !found.Exists(one => one.Name == other)) found.Add((other, isCertain && isSure));
            }
        }
    }

    private void FindRenames(MemberShape member, ClassShape version, ClassShape[] earlier)
    {
        foreach (string former in member.Former ?? []) _renames.Add((former, member.Name, true));

        // A matching name wins over an id. An attribute in a later version corrects an earlier one.
        if (member.Id is null || earlier is [] || earlier[^1].Find(member.Name) is not null) return;
        MemberShape[] all = [.. _versions.Select(one => one.Find(member.Name)).OfType<MemberShape>()];
        if (Array.FindLast(earlier, one => one.Members.Any(HasId)) is not { } before) return;
        MemberShape old = before.Members.First(HasId);

        // An attribute that the previous member had already may be left over from it, or may mean a second reuse of the id.
        bool isMarked = Array.Exists(all, static one => one.IsNew);
        bool mayBeLeft = old.IsNew && before == earlier[^1] && all[^1].Id == member.Id
            && _isCertain(old with { IsNew = false }, member) == true;
        if (isMarked && !mayBeLeft) return;
        if (version.Members.Any(one => one.Name.Equals(old.Name, StringComparison.OrdinalIgnoreCase) && one != member)) return;
        if (version.Members.Any(one => one.Former?.Contains(old.Name) == true)) return;
        if (all.SelectMany(static one => one.Former ?? []).Append(member.Name).Any(name => before.Find(name) is not null)) return;
        if (_isCertain(old, member) is { } isCertain) _renames.Add((old.Name, member.Name, isCertain && !all[^1].IsNew));

        bool HasId(MemberShape other) => other.Id == member.Id && other.Level == member.Level;
    }
}
