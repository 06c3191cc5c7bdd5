namespace Quorleans.Providers.Shapes;

/// <summary>A difference between this build's classes and stored data.</summary>
/// <param name="Kind">Its danger; null if it has none.</param>
/// <param name="Text">The member, the effect and the way out, as sentences.</param>
internal sealed record ClassChange(ClassProblemKind? Kind, string Text)
{
    private const string Keys = "Declare what identifies an object: [ItemKey] on a member, or [KeyedByPlace] on the class.";

    /// <summary>Tells the changes of classes with the same short name apart; may be null.</summary>
    public string? Source { get; init; }

    /// <summary>Whether the build reads the data all the same, and loses none of it.</summary>
    public bool IsNote => Kind is ClassProblemKind.Inferred or ClassProblemKind.Carried;

    /// <summary>The attribute that retires a member.</summary>
    public static string Retirement(string stored, uint? id = null) =>
        FormattableString.Invariant($"[RetiredMember(\"{stored.TrimStart('#')}\"{(id is null ? "" : ", ")}{id})]");

    /// <summary>The way out for a class of a library. It follows the advice for an own class.</summary>
    /// <param name="type">The class.</param>
    /// <param name="stored">The name that it has lost.</param>
    /// <param name="member">The member that may have had this name, or null.</param>
    public static string FromOutside(Type type, string stored, string? member) =>
        "If you cannot edit the class, as in a library, give the silo's project [assembly: FormerMember("
        + $"\"{FormerMembers.ClassNameOf(type)}\", \"{stored.TrimStart('#')}\", renamedTo: \"{member ?? "NEW_NAME"}\")], or erase the "
        + "value with 'renamedTo: null'.";

    /// <summary>The warning about a private field of a class without ids.</summary>
    public static string UnstoredField(Type type, string name) => $"{NameOf(type)}.{name} is not stored, so a write fails if a read would "
        + "not restore its value. If it is a cache or a flag, give it [Newtonsoft.Json.JsonIgnore]. To store it, give the class "
        + "[GenerateSerializer], and each member an [Id].";

    /// <summary>The name of a type in messages.</summary>
    public static string NameOf(Type type) => type.Name.Split('`')[0];

    public static ClassChange Renamed(Type type, string stored, string member) =>
        Of(type, null, $"The stored {NameOf(type, stored)} is read as {member}.");

    public static ClassChange Inferred(Type type, string stored, string member) => Of(type, ClassProblemKind.Inferred,
        $"The stored {NameOf(type, stored)} is read as {member}. Only their id and type suggest a rename. "
        + Choice(type, stored, member));

    public static ClassChange Carried(Type type, string stored, uint? id) => Of(type, ClassProblemKind.Carried,
        $"This build does not know the stored {NameOf(type, stored)}, and keeps it for other builds. That is expected during a deployment "
        + $"and after a rollback. To erase it, give the class {Retirement(stored, id)}.");

    /// <summary>The effect of excluding a stored member, and the ways out. It follows the member's name.</summary>
    public static string IgnoredAdvice(string stored) => "is neither read nor stored any more, because it has Newtonsoft's [JsonIgnore] or "
        + $"[NonSerialized]. Remove that attribute. To erase the stored values instead, give the class {Retirement(stored)}.";

    public static ClassChange Ignored(Type type, string stored, ClassProblemKind kind) =>
        Of(type, kind, $"{NameOf(type, stored)} {IgnoredAdvice(stored)}");

    public static ClassChange Guessed(Type type, string stored) => Of(type, ClassProblemKind.Inferred,
        $"A write has given the stored {NameOf(type, stored)}, which this build does not know, to an object that looks like a copy of its "
        + $"owner. If that is another object, it has a wrong value now. {Keys}");

    public static ClassChange Tolerated(string member, string problem, string result) => new(ClassProblemKind.Inferred,
        $"The stored {member} {problem}, so {result}. To choose the value yourself, convert it in a method with [ConvertStored].");

    public static ClassChange Converted(Type type, string member) => Of(type, ClassProblemKind.Unreadable,
        $"Another build has converted the stored {NameOf(type, member)}, so this one would read a wrong value. Deploy that build, or give "
        + "this class a method with [ConvertStored] that converts the state back.");

    public static ClassChange Unconverted(Type type, string stored) => Of(type, ClassProblemKind.Unreadable,
        $"The stored {NameOf(type, stored)} is another name of a retired member. If a method with [ConvertStored] needs its value, let "
        + $"it read this name, too. Then give the class {Retirement(stored)}.");

    public static ClassChange Misspelled(Type type, string name) => Of(type, ClassProblemKind.Unreadable,
        $"A method with [ConvertStored] has set {NameOf(type, name)}, but the class has no such member. Correct the name.");

    public static ClassChange Twice(Type type, string stored, string member) => Of(type, ClassProblemKind.Unreadable,
        $"[FormerName] connects the stored {NameOf(type, stored)} with {member}, but two values would go to one member, or one to two. "
        + $"Choose in a method with [ConvertStored], or erase the value with {Retirement(stored)} in place of [FormerName].");

    public static ClassChange RetiredName(ClassShape shape, string member, string name) => Of(shape,
        $"{NameOf(shape)}.{member} uses the retired name {name}, which stored states may still have. Choose another name.");

    public static ClassChange RetiredId(ClassShape shape, string member, RetiredShape retired) => Of(shape,
        FormattableString.Invariant($"{NameOf(shape)}.{member} has the id {retired.Id} of the retired {retired.Name}. Choose another id."));

    public static ClassChange RetiredElsewhere(Type type, string member) => Of(type, ClassProblemKind.LosesMember,
        $"The deployed build retires {NameOf(type, member)}, so the states that it has written lack the value. Others still have it: if "
        + "this is a new member, choose another name.");

    public static ClassChange Dropped(Type type, string stored) => Of(type, ClassProblemKind.LosesMember,
        $"This build does not read the stored {NameOf(type, stored)}, so the next write of a state erases it. If it was renamed, give the "
        + $"new member [FormerName(\"{stored.TrimStart('#')}\")], and a name that no other member has had. Otherwise give the class "
        + $"{Retirement(stored)}. {FromOutside(type, stored, member: null)}");

    public static ClassChange Moved(Type type, MemberShape before, MemberShape now) => Of(type, ClassProblemKind.LosesMember,
        FormattableString.Invariant($"The name {NameOf(type, now.Name)} has moved from the id {before.Id} to {now.Id}, and its stored ")
        + "value follows the name. That is right if you have only changed ids. If you have renamed members, give each a name that no "
        + "other member has had, and [FormerName] with its old one.");

    public static ClassChange Reused(ClassShape shape, string member, string former) => Of(shape,
        $"{NameOf(shape)}.{member} has [FormerName(\"{former}\")], but another member has that name, so a stored {former} may belong to "
        + $"either. Give {NameOf(shape)}.{former} a name that no other member has had.");

    public static ClassChange NewTwice(Type type, string stored, string member) => Of(type, ClassProblemKind.Unreadable,
        $"The stored {NameOf(type, stored)} has the id of {member}, and both have [NewMember]. Give the newer of the two [FormerName] if "
        + "it was renamed, and otherwise an unused id.");

    public static ClassChange Unclear(Type type, string stored, string member) => Of(type, ClassProblemKind.Unreadable,
        $"The stored {NameOf(type, stored)} may be {member} under another name, but neither has [FormerName]. "
        + Choice(type, stored, member));

    public static ClassChange Narrowed(Type type, MemberShape before, MemberShape now) => Of(type, ClassProblemKind.Unreadable,
        $"{NameOf(type, now.Name)} has changed from {before.Type} to {now.Type}. A state whose value does not fit cannot be read, unless "
        + "a method with [ConvertStored] converts it.");

    public static ClassChange Unmatched(Type type, string stored) => Of(type, ClassProblemKind.LosesMember,
        $"A write has removed an object with {NameOf(type, stored)}, which this build does not know, and added another of its class. "
        + $"If that is a changed copy, it has lost the member. {Keys}");

    public static ClassChange Renumbered(Type type, string before, decimal number, string? now) => Of(type, ClassProblemKind.ChangedEnum,
        FormattableString.Invariant($"The number {number} was {NameOf(type, before)}, and {(now is null ? "has no name" : $"is {now}")} ")
        + "in this build. States store the numbers, so give the enum's members their former ones.");

    public static ClassChange TooManyTypes(Type state) => Of(state, ClassProblemKind.Inferred,
        $"{NameOf(state)} declares more nested generic types or aliases than the catalog follows. The state was read completely, but "
        + "the earlier versions of some of its classes may be unknown.");

    public static ClassChange WithoutClass(string grainType) => new(ClassProblemKind.NoGrainClass,
        $"The store has states of the grain type '{grainType}', but this build has no such class. If it was renamed, give it "
        + $"[GrainType(\"{grainType}\")]; its grains begin empty otherwise.");

    public static ClassChange Undeclared(Type grain, string state) => new(ClassProblemKind.NoGrainClass,
        $"{grain.Name} no longer declares its state '{state}'. If that was renamed or has another provider, undo the change; the state "
        + "begins empty otherwise." + (Journals.NameOf(grain) is null ? "" : $" If it is the journal, add [JournalName(\"{state}\")]."));

    public static ClassChange RenamedJournal(Type grain, string stored, string own)
    {
        string former = stored.Split('[')[0];
        string remedy = former == own.Split('[')[0]
            ? "Keep the names and the assembly versions of its type arguments"
            : $"Give the class [JournalName(\"{former}\")]";
        return new(ClassProblemKind.NoGrainClass,
            $"The store has journals named '{stored}', but {grain.Name} reads '{own}'. {remedy}; its grains begin empty otherwise.");
    }

    public static ClassChange EmptyJournal(GrainType type, string stored, string own) => new(ClassProblemKind.NoGrainClass,
        $"A grain of the type '{type}' begins with an empty journal '{own}', although it has one named '{stored}'. Restore that name, "
        + "with [JournalName] on the class, or in an override of InstallAdaptor.");

    public static ClassChange SwitchedJournal(Type grain, string stored, string own) => new(ClassProblemKind.Unreadable,
        $"The journals of {grain.Name} were written by {stored}, which {own} cannot read. Restore its log-consistency provider.");

    private static string Choice(Type type, string stored, string member) =>
        $"If they are one member, give {member} [FormerName(\"{stored.TrimStart('#')}\")]. Otherwise give it [NewMember], or erase the "
        + $"stored value with {Retirement(stored)} on the class. {FromOutside(type, stored, member)}";

    private static ClassChange Of(ClassShape shape, string text) => new(ClassProblemKind.Unreadable, text) { Source = shape.Name };

    private static string NameOf(ClassShape shape) => shape.Name.Split('`')[0].Split('.', '+')[^1];

    private static ClassChange Of(Type type, ClassProblemKind? kind, string text) =>
        new(kind, text) { Source = (type.IsGenericType ? type.GetGenericTypeDefinition() : type).FullName };

    private static string NameOf(Type type, string member) => $"{NameOf(type)}.{member.TrimStart('#')}";
}
