using System.Globalization;
using System.Reflection;
using Orleans.Metadata;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Shapes;

/// <summary>Describes a build for its <see cref="ClassFile"/>.</summary>
/// <remarks>No declaration shows which classes are sent as events. So each one with <c>[GenerateSerializer]</c> may be.</remarks>
internal sealed class BuildBlocks(StateContracts contracts, GrainTypeResolver grains)
{
    private const int MostTypes = 100_000, LongestName = 10_000;

    // By their type codes.
    private static readonly string[] Keywords = "- - - bool char sbyte byte short ushort int uint long ulong float double decimal DateTime"
        .Split(' ');

    private readonly HashSet<Type> _seen = [];
    private readonly Queue<Type> _open = [];

    /// <summary>The grains with states and the serializable classes among some types, and all classes and enums within these.</summary>
    public List<FileBlock> Describe(Type[] types)
    {
        List<FileBlock> blocks = [.. types.Where(static type => !type.IsAbstract && type.IsAssignableTo(typeof(IAddressable)))
            .Where(static type => GrainClasses.DeclarationsOf(type).Any()).Select(DescribeGrain)];
        foreach (Type type in types.Where(OrleansMembers.HasSerializer)) Meet(type);
        while (_open.TryDequeue(out Type? type))
            if (DescribeType(type) is { } block) blocks.Add(block);
        return blocks;
    }

    private static string Escape(string name) => name == "" ? "%"
        : string.Concat(name.Select(static one => char.IsWhiteSpace(one) || one == ';' ? Uri.EscapeDataString($"{one}") : $"{one}"));

    private static string SlotOf(Type type, int level, string kind, long number) => string.Create(
        CultureInfo.InvariantCulture, $"{string.Concat(BuildShapes.LevelsOf(type).Skip(level + 1).Select(_ => "base."))}{kind} {number}");

    // Orleans numbers the parameters of a record's primary constructor, which is its first one, apart from the other members.
    private static string SlotOf(Type type, MemberInfo? member)
    {
        if (member?.DeclaringType is not { } owner) return FileLine.WithoutId;
        int level = BuildShapes.LevelsOf(owner).Length - 1;
        if (member.GetCustomAttribute<IdAttribute>() is { } id) return SlotOf(type, level, "id", id.Id);
        ParameterInfo? parameter = owner.GetConstructors(MemberReflection.Declared).OrderBy(static one => one.MetadataToken)
            .SelectMany(static one => one.GetParameters())
            .FirstOrDefault(one => member.Name.Equals(one.Name, StringComparison.OrdinalIgnoreCase));
        return parameter is null
            ? FileLine.Hashed
            : SlotOf(type, level, "parameter", parameter.GetCustomAttribute<IdAttribute>()?.Id ?? (uint)parameter.Position);
    }

    /// <summary>Notes that a type needs its block, and returns its name.</summary>
    private string Meet(Type type)
    {
        if (type.IsGenericParameter) return string.Create(CultureInfo.InvariantCulture, $"T{type.GenericParameterPosition + 1}");
        if (Nullable.GetUnderlyingType(type) is { } value) return Meet(value) + "?";
        if (type.IsArray) return $"{Meet(type.GetElementType()!)}[{new string(',', type.GetArrayRank() - 1)}]";
        if (type == typeof(string)) return "string";
        if (!type.IsEnum && Type.GetTypeCode(type) is >= TypeCode.Boolean and var code) return Keywords[(int)code];
        bool isForeign = StateModel.IsFramework(type) || GrainClasses.IsOfOrleans(type);
        if (!isForeign && _seen.Add(type)) _open.Enqueue(type);
        if (_seen.Count > MostTypes || type.ToString().Length > LongestName)
            throw new InvalidOperationException($"{type.Name} contains ever larger generic types. Give each of their members an [Id].");
        return type.IsConstructedGenericType
            ? $"{Meet(type.GetGenericTypeDefinition())}<{string.Join(", ", type.GenericTypeArguments.Select(Meet))}>"
            : isForeign ? ClassChange.NameOf(type) : type.FullName!;
    }

    private FileBlock DescribeGrain(Type grain) => new("grain", Escape(GrainShape.NameOf(grains.GetGrainType(grain))),
    [
        .. GrainClasses.DeclarationsOf(grain).Distinct().Select(state => new FileLine(
            "state", Escape($"{state.Provider}/{state.Name ?? "*"}"), Meet(state.Class))),
        .. GrainClasses.WrappedOf(grain).Distinct().Select(state => state.Class is null
            ? new FileLine("journal", Escape($"{state.Provider}/{state.Name}"), Escape(Journals.ConsistencyOf(grain) ?? "Default"))
            : new FileLine("transaction", Escape($"{state.Provider}/{state.Name}"), Meet(state.Class))),
    ]);

    private FileLine DescribeMember(Type owner, string slot, string name, Type type, IEnumerable<Attribute> attributes) =>
        new(slot, Escape(name), Meet(type))
        {
            Former = [.. contracts.Shapes.Former.NamesOf(owner, name, attributes).Select(Escape).Distinct().Order(StringComparer.Ordinal)],
        };

    // A class without a shape, such as a generic definition, has no contract of Json.NET that could be asked.
    private FileLine DescribeById(Type owner, MemberInfo member, bool hasShape)
    {
        Type type = (member as FieldInfo)?.FieldType ?? ((PropertyInfo)member).PropertyType;
        MemberInfo declared = MemberReflection.OwnerOf(member);
        bool isIgnored = hasShape ? contracts.Model.IsExcluded(declared) : declared.IsDefined(typeof(Newtonsoft.Json.JsonIgnoreAttribute));
        FileLine line =
            DescribeMember(owner, SlotOf(owner, member), MemberReflection.NameOf(member), type, StateMember.AttributesOf(member));
        return line with { IsIgnored = isIgnored };
    }

    private FileBlock? DescribeType(Type type)
    {
        ClassShape? shape = type.ContainsGenericParameters ? null : contracts.Shapes.Of(type);
        List<FileLine> lines = [.. type.GetCustomAttributes<AliasAttribute>(inherit: false)
            .Where(_ => !type.IsConstructedGenericType).Select(static alias => new FileLine("alias", Escape(alias.Alias)))];
        if (type.IsEnum && !type.ContainsGenericParameters)
        {
            lines.AddRange(Enum.GetNames(type).Select(name => new FileLine(string.Create(
                CultureInfo.InvariantCulture, $"value {Convert.ToDecimal(Enum.Parse(type, name), CultureInfo.InvariantCulture)}"), name)));
            return new("enum", Meet(type), lines) { Type = type };
        }

        // An abstract class has its members in the blocks of the derived ones. Its own block serves to follow its renames.
        Type[] bases = type.IsInterface ? [] : BuildShapes.LevelsOf(type)[..^1];
        lines.AddRange(bases.Select((one, level) => new FileLine(FormattableString.Invariant($"base {level}"), "class", Meet(one))));
        List<MemberInfo> kept = OrleansMembers.Of(type).FindAll(one => !type.IsAbstract && !StateModel.IsFramework(one.DeclaringType!));
        List<(string Slot, string Name, Type Type, IEnumerable<Attribute> Attributes)> members = [];
        foreach (StateMember member in shape is null ? [] : contracts.Model.MembersOf(type).Where(one => one.Role != MemberRole.Derived))
        {
            MemberInfo? numbered = kept.Find(one => one.IsSame(member.Info) || one.IsSame(MemberReflection.FieldOf(member.Info)));
            kept.Remove(numbered!);
            Type stored = (numbered as FieldInfo)?.FieldType ?? member.Type;
            members.Add((SlotOf(type, numbered), member.JsonName.TrimStart('#'), stored, member.FindAttributes()));
        }

        // The block of a generic class's definition has all members with ids.
        if (type.IsConstructedGenericType && !members.Exists(static member => member.Slot == FileLine.WithoutId)) return null;
        lines.AddRange(members.Select(member => DescribeMember(type, member.Slot, member.Name, member.Type, member.Attributes)));
        lines.AddRange(kept.Select(member => DescribeById(type, member, hasShape: shape is not null)));
        lines.AddRange(contracts.Shapes.UnstoredFieldsOf(type).Select(static name => new FileLine("field", name) { IsIgnored = true }));
        lines.AddRange(contracts.Shapes.Former.RetiredOf(type).DistinctBy(static one => one.Name).Select(one => new FileLine(
            one.Id is { } id ? SlotOf(type, one.Level, "id", id) : FileLine.WithoutId, Escape(one.Name), FileLine.Retired)));
        lines.AddRange(StoredConversions.MethodsOf(type)
            .Select(static one => new FileLine("convert", one.Key, one.Value.ToString(CultureInfo.InvariantCulture))));
        return new("class", Meet(type), lines) { Type = type };
    }
}
