using System.Globalization;

namespace Quorleans.Providers.Shapes;

/// <summary>The versions of one class or enum, as the running build sees them. An unrecorded version is the newest.</summary>
internal sealed partial class ClassHistory
{
    private readonly Type _type;
    private readonly BuildHistory _build;
    private readonly ClassShape[] _versions, _newer, _later;
    private readonly MemberRenames _renames;
    private readonly (decimal Number, ClassChange Change)[] _renumbered;

    public ClassHistory(Type type, ClassShape own, BuildHistory build)
    {
        (_type, Own, _build) = (type, own, build);
        (ClassShape[] recorded, string hash) = (build.Catalog.VersionsOf(own), ShapeCatalog.HashOf(own));
        Recorded = Array.Find(recorded, version => ShapeCatalog.HashOf(version) == hash);
        recorded = Array.FindAll(recorded, version => version == Recorded || version.FindConflict() is null);
        Deployed = recorded.MaxBy(static version => version.Last);
        _versions = Recorded is null ? [.. recorded, own with { First = long.MaxValue, After = Deployed?.First ?? 0 }] : recorded;

        // 0.7 has described the same class with fewer fields. An upgrade of Quorleans must not make an old build the newest one.
        string brief = ShapeCatalog.HashOf(own with { Bases = null, Conversions = null });
        long? first = Array.Find(recorded, version => version == Recorded || ShapeCatalog.HashOf(version) == brief)?.First;
        _later = Array.FindAll(recorded, version => version.First >= first);

        // An undeclared class is recorded at its first write, so an older build may come second.
        _newer = build.Declared.Contains(type) ? _later : recorded;
        string generic = own.Name.Split('[')[0] + '[';
        ClassShape[] siblings =
            type.IsGenericType ? [.. build.Catalog.Classes.Where(one => one.Name.StartsWith(generic, StringComparison.Ordinal))] : [];
        _renames = new MemberRenames(_versions, IsStrict ? null : IsCertain, siblings);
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

    /// <summary>Whether a name has only ever been that of a computed property.</summary>
    public bool WasComputed(string stored) => Array.Exists(_versions, version => version.Computed?.Contains(stored) == true)
        && Array.TrueForAll(_versions, version => version.Find(stored) is null);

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
        if (Own.FindConflict() is { } conflict)
        {
            yield return conflict;
            yield break;
        }

        foreach (MemberShape member in Deployed?.Members ?? [])
            if (FindMove(member.Name) is { } move) yield return move;

        // Only the states show which members a conversion takes care of.
        if (Deployed is null || ConvertStoredAttribute.MethodsOf(_type).Any()) yield break;
        foreach (MemberShape old in Deployed.Members.Where(member => !Retires(member.Name)))
        {
            (string? name, Evidence evidence) = NamesakeOf(old) is { } same
                ? (same.Name, Evidence.Declared)
                : SuccessorsOf(old.Name).FirstOrDefault(one => Deployed.Find(one.Name) is null);
            if (name is null)
            {
                if (!Carries(old.Name) || Own.Computed?.Contains(old.Name) == true) yield return Dropped(old.Name);
            }
            else if (evidence == Evidence.Unclear) yield return Unclear(old.Name, name);
            else if (Own.Find(name) is { } now && !_build.IsWidened(old.Type, now.Type)) yield return ClassChange.Narrowed(_type, old, now);
        }
    }

    private MemberShape? NamesakeOf(MemberShape old) => Array.Find(Own.Members, member => member.Name == old.Name) ?? Array.Find(
        Own.Members, member => member.Name.Equals(old.Name, StringComparison.OrdinalIgnoreCase) && !AreDistinct(old.Name, member.Name));

    private bool HasBoth(string one, string other) =>
        Array.Exists(_versions, version => version.Find(one) is { } first && version.Find(other) is { } second && first != second);

    private IEnumerable<(string, string)> FindGetters(ClassShape version) =>
        from getter in version.Computed ?? []
        from successor in _renames.SuccessorsOf(getter, version)
        where successor.Evidence != Evidence.Unclear && successor.Name != getter && !HasBoth(getter, successor.Name)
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
