namespace Quorleans.Providers.Shapes;

/// <summary>A difference between this build's classes and stored data.</summary>
/// <param name="Kind">Its danger; null if it has none.</param>
/// <param name="Text">The member, the effect and the way out, as sentences.</param>
internal sealed record ClassChange(ClassProblemKind? Kind, string Text)
{
    /// <summary>Tells the changes of classes with the same short name apart; may be null.</summary>
    public string? Source { get; init; }

    /// <summary>The name of a type in messages.</summary>
    public static string NameOf(Type type) => type.Name.Split('`')[0];

    public static ClassChange Renamed(Type type, string stored, string member) =>
        Of(type, null, $"The stored {NameOf(type, stored)} is read as {member}.");

    public static ClassChange Dropped(Type type, string stored) => Of(type, ClassProblemKind.LosesMember,
        $"This build does not read the stored {NameOf(type, stored)}, so the next write of a state erases it. If it was renamed, give the "
        + $"new member [FormerName(\"{stored.TrimStart('#')}\")], and a name that no other member has had.");

    public static ClassChange Moved(Type type, MemberShape before, MemberShape now) => Of(type, ClassProblemKind.LosesMember,
        FormattableString.Invariant($"The name {NameOf(type, now.Name)} has moved from the id {before.Id} to {now.Id}, and its stored ")
        + "value follows the name. That is right if you have only changed ids. If you have renamed members, give each a name that no "
        + "other member has had, and [FormerName] with its old one.");

    public static ClassChange Reused(Type type, string member, string former) => Of(type, ClassProblemKind.Unreadable,
        $"{NameOf(type, member)} has [FormerName(\"{former}\")], but another member has that name, so a stored {former} may belong to "
        + $"either. Give {NameOf(type, former)} a name that no other member has had.");

    public static ClassChange NewTwice(Type type, string stored, string member) => Of(type, ClassProblemKind.Unreadable,
        $"The stored {NameOf(type, stored)} has the id of {member}, and both have [NewMember]. Give the newer of the two [FormerName] if "
        + "it was renamed, and otherwise an unused id.");

    public static ClassChange Unclear(Type type, string stored, string member) => Of(type, ClassProblemKind.Unreadable,
        $"The stored {NameOf(type, stored)} has the id of {member}, but another type. Give the newer of the two [FormerName] if it was "
        + "renamed, and otherwise [NewMember].");

    public static ClassChange Narrowed(Type type, MemberShape before, MemberShape now) => Of(type, ClassProblemKind.Unreadable,
        $"{NameOf(type, now.Name)} has changed from {before.Type} to {now.Type}. A state whose value does not fit cannot be read, unless "
        + "a method with [ConvertStored] converts it.");

    public static ClassChange Unmatched(Type type, string stored) => Of(type, ClassProblemKind.LosesMember,
        $"A write has removed an item with {NameOf(type, stored)}, which only a newer build knows, and added another to the same list. "
        + "If that is a changed copy, it has lost the member. Deploy the newer build.");

    public static ClassChange Renumbered(Type type, string before, decimal number, string? now) => Of(type, ClassProblemKind.ChangedEnum,
        FormattableString.Invariant($"The number {number} was {NameOf(type, before)}, and {(now is null ? "has no name" : $"is {now}")} ")
        + "in this build. States store the numbers, so give the enum's members their former ones.");

    public static ClassChange WithoutClass(string grainType) => new(ClassProblemKind.NoGrainClass,
        $"The store has states of the grain type '{grainType}', but this build has no such class. If it was renamed, give it "
        + $"[GrainType(\"{grainType}\")]; its grains begin empty otherwise.");

    private static ClassChange Of(Type type, ClassProblemKind? kind, string text) =>
        new(kind, text) { Source = (type.IsGenericType ? type.GetGenericTypeDefinition() : type).FullName };

    private static string NameOf(Type type, string member) => $"{NameOf(type)}.{member.TrimStart('#')}";
}
