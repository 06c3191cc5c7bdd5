using System.Globalization;

namespace Quorleans.Providers.Shapes;

/// <summary>The versions of one class or enum, as the running build sees them. An unrecorded version is the newest.</summary>
internal sealed class ClassHistory
{
    private readonly Type _type;
    private readonly BuildHistory _build;
    private readonly ClassShape[] _versions, _newer;
    private readonly MemberRenames _renames;
    private readonly (decimal Number, ClassChange Change)[] _renumbered;

    public ClassHistory(Type type, ClassShape own, BuildHistory build)
    {
        (_type, Own, _build) = (type, own, build);
        (ClassShape[] recorded, string hash) = (build.Catalog.VersionsOf(own), ShapeCatalog.HashOf(own));
        Recorded = Array.Find(recorded, version => ShapeCatalog.HashOf(version) == hash);
        recorded = Array.FindAll(recorded, version => version == Recorded || version.FindReusedName() is null);
        Deployed = recorded.MaxBy(static version => version.Last);
        _versions = Recorded is null ? [.. recorded, own] : recorded;

        // An undeclared class is recorded at its first write, so an older build may come second.
        _newer = build.Declared.Contains(type) ? Array.FindAll(recorded, version => version.First >= Recorded?.First) : recorded;
        _renames = new MemberRenames(_versions, IsCertain);
        _renumbered = [.. FindRenumbered(Deployed)];
        Getters = [.. _versions.SelectMany(FindGetters).Distinct()];
    }

    /// <summary>This build's version.</summary>
    public ClassShape Own { get; }

    /// <summary>Its entry in the catalog, or null.</summary>
    public ClassShape? Recorded { get; }

    /// <summary>The version that was deployed last, or null.</summary>
    public ClassShape? Deployed { get; }

    /// <summary>The computed properties that have kept a member's former name. A record with that member has no value in them.</summary>
    public (string Getter, string Stored)[] Getters { get; }

    /// <summary>Whether a stored name belongs to another member than one of this build that differs only in case.</summary>
    public bool AreDistinct(string stored, string own) =>
        HasBoth(stored, own) || Array.Exists(Own.Members, member => member.Former?.Contains(stored.TrimStart('#')) == true);

    /// <summary>The error for a rename that is not certain.</summary>
    public ClassChange Unclear(string stored, string member) =>
        IsMarkedNew(stored) && IsMarkedNew(member)
            ? ClassChange.NewTwice(_type, stored, member)
            : ClassChange.Unclear(_type, stored, member);

    /// <summary>The change of a stored name's id since the deployed version, or null.</summary>
    public ClassChange? FindMove(string stored) =>
        Deployed?.Find(stored) is { Id: not null } old && NamesakeOf(old) is { Id: not null } now
        && now.Level == old.Level && now.Id != old.Id
            ? ClassChange.Moved(_type, old, now)
            : null;

    /// <summary>The enum of a stored member or its items in the deployed version, or null.</summary>
    public ClassShape? FormerEnumOf(string stored)
    {
        TypeShape? type = Deployed?.Find(stored)?.Type;
        while (type?.Item is { } item) type = item;
        return type is not null && _build.Catalog.Find(type.Name) is { Values: not null } shape ? shape : null;
    }

    /// <summary>Whether a newer build stores a member.</summary>
    public bool IsNewer(string stored) => Array.Exists(_newer, version => version.Find(stored) is not null);

    /// <summary>Whether a name has only ever been that of a computed property.</summary>
    public bool WasComputed(string stored) => Array.Exists(_versions, version => version.Computed?.Contains(stored) == true)
        && Array.TrueForAll(_versions, version => version.Find(stored) is null);

    /// <summary>This build's members that renames connect with a stored name, the nearest first.</summary>
    public IEnumerable<(string Name, bool IsCertain)> SuccessorsOf(string stored) => _renames.SuccessorsOf(stored, Own);

    /// <summary>The change of a stored number's meaning since the deployed version, or null.</summary>
    /// <param name="stored">The number.</param>
    /// <param name="former">The enum that its member had in that version; may be null.</param>
    public ClassChange? FindRenumbering(string stored, ClassShape? former)
    {
        decimal number = decimal.Parse(stored, CultureInfo.InvariantCulture);
        bool isOther = former is not null && former.Name != Own.Name;
        return Array.Find(isOther ? [.. FindRenumbered(former)] : _renumbered, one => one.Number == number
            || (Own.IsFlags && one.Number != 0 && ((Int128)number & (Int128)one.Number) == (Int128)one.Number)).Change;
    }

    /// <summary>The dangerous differences from the deployed version.</summary>
    public IEnumerable<ClassChange> FindDangers()
    {
        foreach ((_, ClassChange change) in _renumbered) yield return change;
        if (Own.FindReusedName() is var (renamed, former))
        {
            yield return ClassChange.Reused(_type, renamed, former);
            yield break;
        }

        foreach (MemberShape member in Deployed?.Members ?? [])
            if (FindMove(member.Name) is { } move) yield return move;

        // Only the states show which members a conversion takes care of.
        if (Deployed is null || ConvertStoredAttribute.MethodsOf(_type).Any()) yield break;
        foreach (MemberShape old in Deployed.Members)
        {
            (string? name, bool isCertain) = NamesakeOf(old) is { } same
                ? (same.Name, true)
                : SuccessorsOf(old.Name).FirstOrDefault(one => Deployed.Find(one.Name) is null);
            if (name is null)
            {
                if (!IsNewer(old.Name) || Own.Computed?.Contains(old.Name) == true) yield return ClassChange.Dropped(_type, old.Name);
            }
            else if (!isCertain) yield return Unclear(old.Name, name);
            else if (Own.Find(name) is { } now && !_build.IsWidened(old.Type, now.Type)) yield return ClassChange.Narrowed(_type, old, now);
        }
    }

    private MemberShape? NamesakeOf(MemberShape old) => Array.Find(Own.Members, member => member.Name == old.Name) ?? Array.Find(
        Own.Members, member => member.Name.Equals(old.Name, StringComparison.OrdinalIgnoreCase) && !AreDistinct(old.Name, member.Name));

    private bool HasBoth(string one, string other) =>
        Array.Exists(_versions, version => version.Find(one) is { } first && version.Find(other) is { } second && first != second);

    private bool IsMarkedNew(string stored) =>
        _versions.Select(version => version.Find(stored)).LastOrDefault(static member => member is not null) is { IsNew: true };

    private IEnumerable<(string, string)> FindGetters(ClassShape version) =>
        from getter in version.Computed ?? []
        from successor in _renames.SuccessorsOf(getter, version)
        where successor.IsCertain && successor.Name != getter && !HasBoth(getter, successor.Name)
        select (getter, successor.Name);

    private bool? IsCertain(MemberShape old, MemberShape member)
    {
        // Without a certain order, the attribute of the other member may be meant for this one.
        bool isSame = _build.AreSame(old.Type, member.Type) && (!old.IsNew || _build.Declared.Contains(_type));
        return isSame || BuildHistory.AreSimilar(old.Type, member.Type) ? isSame : null;
    }

    private IEnumerable<(decimal, ClassChange)> FindRenumbered(ClassShape? former)
    {
        if (former?.Values is not { } before || Own.Values is not { } now) yield break;
        foreach ((string name, decimal number) in before)
        {
            // A combination such as All may grow: its former number still means the same flags.
            if (Own.IsFlags && number > 0 && !Int128.IsPow2((Int128)number) && Own.NameOf(number) is not null) continue;
            bool isKept = now.TryGetValue(name, out decimal current)
                ? current == number
                : now.Any(one => one.Value == number && before.GetValueOrDefault(one.Key, number) == number);
            if (!isKept) yield return (number, ClassChange.Renumbered(_type, name, number, Own.NameOf(number)));
        }
    }
}
