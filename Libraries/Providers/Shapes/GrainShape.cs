using System.Text.Json.Serialization;

namespace Quorleans.Providers.Shapes;

/// <summary>The kinds of keys that the interfaces of a grain class have. The names are stored.</summary>
[Flags]
[JsonConverter(typeof(JsonStringEnumConverter<KeyKinds>))]
internal enum KeyKinds
{
    None = 0,
    Text = 1,
    Integer = 2,
    Guid = 4,
    IntegerCompound = 8,
    GuidCompound = 16,
}

/// <summary>A grain type in the catalog.</summary>
/// <param name="Type">Its name; without the arguments of a generic one.</param>
/// <param name="Keys">The kinds of keys that it has had in any build.</param>
/// <param name="States">The types of the states that its class declares, by their names.</param>
internal sealed record GrainShape(string Type, KeyKinds Keys, Dictionary<string, TypeShape> States)
{
    /// <summary>Further facts about its states in the last deployed build, by their names; null for none.</summary>
    public Dictionary<string, StateReading?>? Readings { get; init; }

    /// <summary>The names that its journal and its transactional states have had in any build since 0.9; null for none.</summary>
    /// <remarks>Their records have classes of Orleans, so earlier versions would misread them in <see cref="States"/>.</remarks>
    public string[]? Wrapped { get; init; }

    /// <summary>The name of a grain type in the catalog.</summary>
    public static string NameOf(GrainType type) =>
        (GenericGrainType.TryParse(type, out GenericGrainType generic) ? generic.GetUnconstructedGrainType().GrainType : type).ToString()!;

    /// <summary>The kinds of keys of a grain class.</summary>
    public static KeyKinds KeysOf(Type grain)
    {
        return Has<IGrainWithStringKey>(KeyKinds.Text) | Has<IGrainWithIntegerKey>(KeyKinds.Integer) | Has<IGrainWithGuidKey>(KeyKinds.Guid)
            | Has<IGrainWithIntegerCompoundKey>(KeyKinds.IntegerCompound) | Has<IGrainWithGuidCompoundKey>(KeyKinds.GuidCompound);

        KeyKinds Has<T>(KeyKinds kind) => grain.IsAssignableTo(typeof(T)) ? kind : KeyKinds.None;
    }
}
