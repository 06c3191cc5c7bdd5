using System.Collections.Concurrent;

namespace Quorleans.Providers.Shapes;

// Decides about the stored names that this build's class lacks. With strict classes, no decision uses the order of the versions.
internal sealed partial class ClassHistory
{
    private const int MostNames = 1000;

    // Each item of a long list asks for the same names.
    private readonly ConcurrentDictionary<string, (string Name, Evidence Evidence)[]> _successors = [];

    private bool IsStrict => _build.Shapes.IsStrict;

    /// <summary>Whether a build with a conversion that this one lacks may have written an object with these names.</summary>
    public bool IsConvertedElsewhere(IEnumerable<string> stored) =>
        Array.Exists(IsStrict ? _versions : _later, version => StoredConversions.HasMore(version, Own) && HasAll(stored, version));

    /// <summary>Whether this build retires a stored member, under any of its names.</summary>
    public bool Retires(string stored) => Own.Retired is not null && (Own.Retires(stored)
        || (_renames.NamesOf(stored).Any(Own.Retires) && !_renames.NamesOf(stored).Any(name => Own.Find(name) is not null)));

    /// <summary>Whether a write keeps a stored member that this build does not read.</summary>
    public bool Carries(string stored) =>
        IsStrict ? !WasComputed(stored) : Array.Exists(_newer, version => version.Find(stored) is not null);

    /// <summary>This build's members that may be a stored one under another name, the nearest first.</summary>
    public (string Name, Evidence Evidence)[] SuccessorsOf(string stored)
    {
        if (_successors.TryGetValue(stored, out (string Name, Evidence Evidence)[]? found)) return found;
        if (Retires(stored)) return [];
        found = [.. _renames.SuccessorsOf(stored, Own)];
        if (IsStrict && found is [])
            found = [.. Own.Members.Where(member => MayBeRenamed(stored, member)).Select(static member => (member.Name, Evidence.Unclear))];
        return _successors.Count < MostNames ? _successors[stored] = found : found;
    }

    /// <summary>The error for a rename that is not certain.</summary>
    public ClassChange Unclear(string stored, string member) => IsMarkedNew(stored) && IsMarkedNew(member)
        ? ClassChange.NewTwice(_type, stored, member)
        : ClassChange.Unclear(_type, stored, member);

    /// <summary>The warning about a member that writes erase.</summary>
    public ClassChange Dropped(string stored) => _build.Shapes.Ignores(_type, stored)
        ? ClassChange.Ignored(_type, stored, ClassProblemKind.LosesMember)
        : ClassChange.Dropped(_type, stored);

    /// <summary>The note about a member that writes keep.</summary>
    public ClassChange Carried(string stored)
    {
        if (_build.Shapes.Ignores(_type, stored))
        {
            // Only the deployment that adds the attribute takes the value away from the grains.
            bool isNew = Deployed?.Find(stored) is not null;
            return ClassChange.Ignored(_type, stored, isNew ? ClassProblemKind.LosesMember : ClassProblemKind.Carried);
        }

        // An id that another member has taken cannot be retired.
        MemberShape? old = FindAll(stored).LastOrDefault();
        bool isFree = old?.Level == (Own.Bases?.Length ?? 0) && !Own.Members.Any(one => one.Id == old.Id && one.Level == old.Level);
        return ClassChange.Carried(_type, stored, isFree ? old!.Id : null);
    }

    /// <summary>Finds the sign that another build has converted an object, so that this build would misread it.</summary>
    /// <param name="stored">The object's names, after this build's conversions.</param>
    /// <param name="unknown">Those of them that this build neither reads nor retires.</param>
    /// <param name="missing">This build's members that got no value.</param>
    /// <param name="isInConverted">Whether an object around it is <see cref="IsConvertedElsewhere"/>.</param>
    public ClassChange? FindConversion(IEnumerable<string> stored, List<string> unknown, string[] missing, bool isInConverted)
    {
        foreach (ClassShape version in _versions.Where(version => isInConverted || version.Conversions is not null))
        {
            if (unknown.Find(name => version.Find(name) is not null) is not { } result) continue;
            bool hasMore = StoredConversions.HasMore(version, Own);
            foreach (string name in missing.Where(name => !Has(version, name) && (IsStrict || WasRemoved(version, name))))
            {
                // A method may have learned a further conversion without a new number.
                bool mayHaveMore = StoredConversions.HasMore(version, null) && !IsStrict && !version.Retires(name);
                if (hasMore || mayHaveMore || isInConverted || StoredConversions.TakesOver(version, name))
                    return ClassChange.Converted(_type, name);
            }

            // A conversion may also give a member another unit, and note that in a new one.
            if (IsStrict && hasMore && HasAll(stored, version)) return ClassChange.Converted(_type, result);
        }

        return null;
    }

    /// <summary>Whether a build with another conversion has removed a member, whose value may then be in another object.</summary>
    public bool MayHaveMoved(string member, bool isInConverted) => Array.Exists(_versions, version =>
        (isInConverted || StoredConversions.HasMore(version, Own)) && !Has(version, member) && WasRemoved(version, member));

    /// <summary>Whether a recorded version has another type for a member.</summary>
    /// <param name="member">The member.</param>
    /// <param name="onlyLater">Whether only the versions after this build's count.</param>
    public bool HasOtherType(string member, bool onlyLater) => (onlyLater ? _later : _versions).Any(version =>
        _renames.SuccessorsOf(member, version).Any(one => version.Find(one.Name)!.Type != Own.Find(member)?.Type));

    /// <summary>The members of other versions that this build reads by an inference, keeps, or cannot place.</summary>
    public IEnumerable<ClassChange> FindNotes()
    {
        if (Own.FindConflict() is not null) yield break;
        foreach (MemberShape old in _versions.SelectMany(static version => version.Members).DistinctBy(static member => member.Name))
        {
            if (NamesakeOf(old) is not null || Retires(old.Name)) continue;
            if (SuccessorsOf(old.Name) is [var (name, evidence), ..])
            {
                if (evidence == Evidence.Inferred) yield return ClassChange.Inferred(_type, old.Name, name);
                else if (evidence == Evidence.Unclear && IsStrict) yield return Unclear(old.Name, name);
            }
            else if (Carries(old.Name) && Own.Computed?.Contains(old.Name) != true) yield return Carried(old.Name);
        }

        foreach (MemberShape member in Own.Members.Where(member => Deployed?.Retires(member.Name) == true))
            yield return ClassChange.RetiredElsewhere(_type, member.Name);
    }

    private static bool HasAll(IEnumerable<string> stored, ClassShape version) =>
        !version.Members.Except(stored.Select(version.Find)).Any();

    private IEnumerable<MemberShape> FindAll(string stored) => _versions.Select(version => version.Find(stored)).OfType<MemberShape>();

    private bool IsMarkedNew(string stored) =>
        IsStrict ? FindAll(stored).Any(static member => member.IsNew) : FindAll(stored).LastOrDefault() is { IsNew: true };

    private bool Has(ClassShape version, string member) =>
        _renames.SuccessorsOf(member, version).Any(static one => one.Evidence != Evidence.Unclear);

    private bool WasRemoved(ClassShape version, string member) => _renames.NamesOf(member).Any(version.Retires)
        || (!IsStrict && Array.Exists(_versions, earlier => earlier.First < version.First && Has(earlier, member)));

    // Two members of one id, or of one type and without ids, may be a rename that nobody has declared.
    private bool MayBeRenamed(string stored, MemberShape member)
    {
        bool isAlike = FindAll(stored).Any(old => old.Id == member.Id && old.Level == member.Level
            && (old.Id is not null || BuildHistory.AreSimilar(old.Type, member.Type)));
        if (!isAlike || IsMarkedNew(stored) != IsMarkedNew(member.Name)) return false;
        return !Array.Exists(_versions, version => Knows(version, stored) && Knows(version, member.Name));

        bool Knows(ClassShape version, string name) => Has(version, name) || _renames.NamesOf(name).Any(version.Retires);
    }
}
