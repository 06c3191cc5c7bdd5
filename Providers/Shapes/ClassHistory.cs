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
        Deployed = recorded.MaxBy(static version => version.Last);
        _versions = Recorded is null ? [.. recorded, own] : recorded;

        // An undeclared class is recorded at its first write, so an older build may come second.
        _newer = build.Declared.Contains(type) ? Array.FindAll(recorded, version => version.First >= Recorded?.First) : recorded;
        _renames = new MemberRenames(_versions, IsCertain);
        _renumbered = [.. FindRenumbered()];
    }

    /// <summary>This build's version.</summary>
    public ClassShape Own { get; }

    /// <summary>Its entry in the catalog, or null.</summary>
    public ClassShape? Recorded { get; }

    /// <summary>The version that was deployed last, or null.</summary>
    public ClassShape? Deployed { get; }

    /// <summary>Whether a newer build stores a member.</summary>
    public bool IsNewer(string stored) => Array.Exists(_newer, version => version.Find(stored) is not null);

    /// <summary>Whether a name has only ever been that of a computed property.</summary>
    public bool WasComputed(string stored) => Array.Exists(_versions, version => version.Computed?.Contains(stored) == true)
        && Array.TrueForAll(_versions, version => version.Find(stored) is null);

    /// <summary>This build's members that renames connect with a stored name, the nearest first.</summary>
    public IEnumerable<(string Name, bool IsCertain)> SuccessorsOf(string stored) => _renames.SuccessorsOf(stored, Own);

    /// <summary>The change of a stored number's meaning since the deployed version, or null.</summary>
    public ClassChange? FindRenumbering(string stored)
    {
        decimal number = decimal.Parse(stored, CultureInfo.InvariantCulture);
        return Array.Find(_renumbered, one => one.Number == number
            || (Own.IsFlags && one.Number != 0 && ((Int128)number & (Int128)one.Number) == (Int128)one.Number)).Change;
    }

    /// <summary>The dangerous differences from the deployed version.</summary>
    public IEnumerable<ClassChange> FindDangers()
    {
        foreach ((_, ClassChange change) in _renumbered) yield return change;

        // Only the states show which members a conversion takes care of.
        if (Deployed is null || ConvertStoredAttribute.MethodsOf(_type).Any()) yield break;
        foreach (MemberShape old in Deployed.Members)
        {
            (string? name, bool isCertain) =
                Array.Find(Own.Members, member => member.Name.Equals(old.Name, StringComparison.OrdinalIgnoreCase)) is { } same
                    ? (same.Name, true)
                    : SuccessorsOf(old.Name).FirstOrDefault(one => Deployed.Find(one.Name) is null);
            if (name is null)
            {
                if (!IsNewer(old.Name) || Own.Computed?.Contains(old.Name) == true) yield return ClassChange.Dropped(_type, old.Name);
            }
            else if (!isCertain) yield return ClassChange.Unclear(_type, old.Name, name);
            else if (Own.Find(name) is { } now && !_build.IsWidened(old.Type, now.Type)) yield return ClassChange.Narrowed(_type, old, now);
        }
    }

    private bool? IsCertain(MemberShape old, MemberShape member)
    {
        // Without a certain order, the attribute of the other member may be meant for this one.
        bool isSame = _build.AreSame(old.Type, member.Type) && (!old.IsNew || _build.Declared.Contains(_type));
        return isSame || BuildHistory.AreSimilar(old.Type, member.Type) ? isSame : null;
    }

    private IEnumerable<(decimal, ClassChange)> FindRenumbered()
    {
        if (Deployed?.Values is not { } before || Own.Values is not { } now) yield break;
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
