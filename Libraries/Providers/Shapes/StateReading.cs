using System.Globalization;
using System.Reflection;
using System.Runtime.Serialization;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Shapes;

/// <summary>The facts about a state's read that a program without the application's classes needs beside their shapes.</summary>
/// <remarks>They are no part of a <see cref="ClassShape"/>, because every new field there would make a new version of each class.</remarks>
internal sealed record StateReading
{
    /// <summary>The name for the states that a grain class does not name, such as a journal's.</summary>
    public const string Unnamed = "";

    /// <summary>The value types of members. The mark of a default value means null for all other types.</summary>
    public string[] Structs { get; init; } = [];

    /// <summary>The enums of members that a converter may write as names.</summary>
    public ClassShape[] Enums { get; init; } = [];

    /// <summary>The types of the computed properties, by <c>CLASS.NAME</c>.</summary>
    public Dictionary<string, string> Computed { get; init; } = [];

    /// <summary>The methods that may change an object while it is read, with their versions, by the name of its class.</summary>
    public Dictionary<string, string> Conversions { get; init; } = [];

    /// <summary>The provider of <c>MigrateFrom</c>, or null.</summary>
    public string? MigratesFrom { get; init; }

    /// <summary>A random id that changes with <see cref="Conversions"/>, also if a rollback brings earlier ones back.</summary>
    public string? Epoch { get; init; }

    /// <summary>Describes the states that a grain class keeps in a provider. A state that needs no entry has null.</summary>
    public static Dictionary<string, StateReading?> Of(Type grain, string provider, StateContracts? contracts, string? migratesFrom) =>
        GrainClasses.DeclarationsOf(grain).DefaultIfEmpty((Name: null, Provider: provider, Class: typeof(object)))
            .Where(state => state.Provider == provider).GroupBy(static state => state.Name ?? Unnamed, static state => state.Class)
            .ToDictionary(static states => states.Key, states => Of(states, contracts, migratesFrom));

    /// <summary>Applies a build's entries to the recorded ones.</summary>
    /// <returns>The recorded instance if nothing changes.</returns>
    public static Dictionary<string, StateReading?>? Merge(
        Dictionary<string, StateReading?>? recorded, Dictionary<string, StateReading?>? build)
    {
        Dictionary<string, StateReading?>? all = new(recorded ?? []);
        foreach ((string name, StateReading? next) in build ?? [])
        {
            string? epoch = all.GetValueOrDefault(name) is { } old && old.ConvertsAs(next) ? old.Epoch : Guid.NewGuid().ToString("N");
            if (next is null) all.Remove(name);
            else all[name] = next with { Epoch = next.Conversions.Count > 0 ? epoch : null };
        }

        if (all.Count == 0) all = null;
        return ShapeCatalog.Encode(all).SequenceEqual(ShapeCatalog.Encode(recorded)) ? recorded : all;
    }

    /// <summary>The recorded entry of a state, or null.</summary>
    public static StateReading? Find(ShapeCatalog catalog, GrainType type, string name) =>
        catalog.FindGrain(GrainShape.NameOf(type)) is { Readings: { } all } grain
            ? all.GetValueOrDefault(name) ?? (grain.States.ContainsKey(name) ? null : all.GetValueOrDefault(Unnamed))
            : null;

    public bool ConvertsAs(StateReading? other) => Conversions.SequenceEqual(other?.Conversions ?? []);

    private static StateReading? Of(IEnumerable<Type> states, StateContracts? contracts, string? migratesFrom)
    {
        HashSet<Type> shaped = contracts?.Current.Shapes.Within(states) ?? [];
        Type[] classes = Sorted(shaped.Where(static type => !type.IsEnum));
        (string Name, StateMember Member)[] all =
            [.. from type in classes from one in contracts!.Current.Model.MembersOf(type) select ($"{type}.{one.JsonName}", one)];
        Type[] members = Sorted(all.SelectMany(static one => PartsOf(one.Member.Type)));
        StateReading reading = new()
        {
            Structs = [.. members.Where(IsStruct).Select(static type => type.ToString())],
            Enums = [.. members.Where(type => type.IsEnum && !shaped.Contains(type)).Select(DescribeEnum)],
            Computed = all.Where(static one => one.Member.Role == MemberRole.Derived).DistinctBy(static one => one.Name)
                .ToDictionary(static one => one.Name, static one => one.Member.Type.ToString()),
            Conversions = classes.Select(type => (Class: $"{type}", Methods: ConversionsOf(type, contracts!.Current.Shapes.Of(type)!)))
                .Where(static one => one.Methods.Length > 0).DistinctBy(static one => one.Class).ToDictionary(),
            MigratesFrom = migratesFrom,
        };

        // An entry without structs still tells that the nested types are classes.
        bool isEmpty = reading is { Structs: [], Enums: [], Computed.Count: 0, Conversions.Count: 0, MigratesFrom: null };
        return isEmpty && !members.Intersect(classes).Any() ? null : reading;
    }

    private static Type[] Sorted(IEnumerable<Type> types) => [.. types.Distinct().OrderBy(static one => $"{one}", StringComparer.Ordinal)];

    private static IEnumerable<Type> PartsOf(Type type) =>
        (type.GetElementType() is { } item ? [item] : type.GenericTypeArguments).SelectMany(PartsOf).Append(type);

    private static bool IsStruct(Type type) =>
        type.IsValueType && Type.GetTypeCode(type) == TypeCode.Object && Nullable.GetUnderlyingType(type) is null;

    private static ClassShape DescribeEnum(Type type) => new(type.ToString())
    {
        IsFlags = type.IsDefined(typeof(FlagsAttribute)),
        Values = Enum.GetNames(type)
            .ToDictionary(static name => name, name => Convert.ToDecimal(Enum.Parse(type, name), CultureInfo.InvariantCulture)),
    };

    private static string ConversionsOf(Type type, ClassShape shape) => string.Join(", ", (shape.Conversions ?? [])
        .Select(static way => $"{way.Key} (version {way.Value})")
        .Concat(MemberReflection.Hierarchy(type).Where(static level => !StateModel.IsFramework(level))
            .SelectMany(static level => level.GetMethods(MemberReflection.Declared))
            .Where(static method => method.IsDefined(typeof(OnDeserializedAttribute))).Select(static method => method.Name)));
}
