using System.Dynamic;
using System.Globalization;
using System.Numerics;
using System.Reflection;
using System.Text;
using System.Text.Json.Nodes;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;
using Newtonsoft.Json.Serialization;
using Quorleans.Providers.Shapes;

namespace Quorleans.Providers.Storage.Json.Changes;

/// <summary>The form that the values of a type have in JSON.</summary>
internal enum JsonForm
{
    /// <summary>A converter decides.</summary>
    Unknown,
    Scalar,
    Members,
    Items,
    Entries,
}

/// <summary>The JSON that a type of this build expects.</summary>
internal sealed class ReadPlan
{
    private readonly StateContracts _contracts;
    private readonly CollectionShape? _collection;
    private readonly Lazy<ClassChange?>? _conflict;

    public ReadPlan(Type declared, StateContracts contracts)
    {
        StateModel model = (_contracts = contracts).Model;
        Type = Nullable.GetUnderlyingType(declared) ?? declared;
        (Code, Utf8Name) = (Type.GetTypeCode(Type), Encoding.UTF8.GetBytes(contracts.Names.Format(Type)));
        if (Type.IsGenericType && Type.GetGenericTypeDefinition() == typeof(KeyValuePair<,>))
        {
            Form = JsonForm.Members;
            Slots = [new("Key", Type.GenericTypeArguments[0], contracts), new("Value", Type.GenericTypeArguments[1], contracts)];
        }

        bool isConverted = model.HasConverter(Type) && Type != typeof(ExpandoObject);
        if (isConverted || ProtobufMessages.IsMessage(Type)) return;
        switch (model.ResolveContract(Type))
        {
            case JsonPrimitiveContract:
                (Form, RefusesNull) = (JsonForm.Scalar, Type.IsValueType && Type == declared);
                break;
            case JsonObjectContract contract:
                (Form, TakesAnyMember) = (JsonForm.Members, contract.ExtensionDataSetter is not null);
                (Slots, Conversions) = ([.. SlotsOf(contract)], [.. ConvertStoredAttribute.MethodsOf(Type).Select(Bind)]);
                Defaults = [.. DefaultsOf(contract)];
                ItemKey = [.. model.MembersOf(Type).Where(static member => member.FindAttributes().OfType<ItemKeyAttribute>().Any())
                    .Select(static member => member.JsonName)];
                (IsKeyedByPlace, ChangesByCopy) = (Type.IsDefined(typeof(KeyedByPlaceAttribute)), IsValue(Type));
                _conflict = new(FindConflict, LazyThreadSafetyMode.PublicationOnly);
                StoredCount = model.MembersOf(Type).Count(static member => member.Role == MemberRole.Stored);
                break;
            case JsonContainerContract { ItemConverter: null } when (_collection = model.CollectionOf(Type)) is not null:
                Form = _collection.KeyType is null ? JsonForm.Items : JsonForm.Entries;
                break;
        }
    }

    /// <summary>The type, without <see cref="Nullable{T}"/>.</summary>
    public Type Type { get; }

    public TypeCode Code { get; }

    public JsonForm Form { get; }

    /// <summary>The text of its <c>$type</c>.</summary>
    public byte[] Utf8Name { get; }

    public bool RefusesNull { get; }

    /// <summary>Whether it has <c>[JsonExtensionData]</c>.</summary>
    public bool TakesAnyMember { get; }

    /// <summary>Whether only a <c>$type</c> can tell the class of a value.</summary>
    public bool IsOpen => Form == JsonForm.Members && (Type.IsAbstract || Type == typeof(object));

    /// <summary>Whether it is a scalar that is stored as a string.</summary>
    public bool IsText => !ExactNumbers.IsNumber(Code) && Code != TypeCode.Boolean && Type != typeof(BigInteger);

    /// <summary>The names that a class knows.</summary>
    public Slot[] Slots { get; } = [];

    /// <summary>The number of members of the role <see cref="MemberRole.Stored"/>.</summary>
    public int StoredCount { get; }

    /// <summary>The members whose parameters have other defaults than their types, with their JSON; null for an initializer.</summary>
    public (StateMember Member, string? Json)[] Defaults { get; } = [];

    /// <summary>The names of the members with <see cref="ItemKeyAttribute"/>.</summary>
    public string[] ItemKey { get; } = [];

    /// <summary>Whether it has <see cref="KeyedByPlaceAttribute"/>.</summary>
    public bool IsKeyedByPlace { get; }

    /// <summary>Whether it is a record, a struct or an immutable class.</summary>
    public bool ChangesByCopy { get; }

    /// <summary>The mistake in a class's attributes, or null. Such a class is neither read nor written.</summary>
    public ClassChange? Conflict => _conflict?.Value;

    /// <summary>Whether each record needs a <see cref="RecordAdapter"/>.</summary>
    public bool NeverFits => Conversions.Length > 0 || Conflict is not null;

    /// <summary>The methods with <see cref="ConvertStoredAttribute"/>.</summary>
    public Action<JsonObject>[] Conversions { get; } = [];

    public ReadPlan Item => field ??= _contracts.PlanOf(_collection!.ItemType);

    public ReadPlan Key => field ??= _contracts.PlanOf(_collection!.KeyType!);

    /// <summary>See <see cref="CollectionShape.HasComplexKeys"/>.</summary>
    public bool HasComplexKeys => _collection!.HasComplexKeys;

    /// <summary>Finds a name as Json.NET does.</summary>
    public Slot? Find(string name) => Array.Find(Slots, slot => slot.Name == name)
        ?? Array.Find(Slots, slot => slot.Name.Equals(name, StringComparison.OrdinalIgnoreCase));

    private static bool IsValue(Type type) =>
        type.IsValueType || type.GetMethod("<Clone>$") is not null || MemberReflection.Fields(type).All(static one => one.IsInitOnly);

    private ClassChange? FindConflict() => Array.Find(ItemKey, name => Find(name)!.Member!.Role == MemberRole.Derived) is { } computed
        ? new(ClassProblemKind.Unreadable, $"{ClassChange.NameOf(Type)}.{computed} has [ItemKey], but is not stored. Mark stored members.")
        : _contracts.Shapes.Of(Type)?.FindConflict();

    private static Action<JsonObject> Bind(MethodInfo method) =>
        (method.IsStatic ? Delegate.CreateDelegate(typeof(Action<JsonObject>), method, throwOnBindFailure: false) : null)
        as Action<JsonObject> ?? throw new StateRefusedException($"The method {method.DeclaringType!.Name}.{method.Name} has "
            + $"[ConvertStored], so declare it as 'static void {method.Name}(System.Text.Json.Nodes.JsonObject json)'.");

    private IEnumerable<Slot> SlotsOf(JsonObjectContract contract)
    {
        StateMember[] members = _contracts.Model.MembersOf(Type);
        foreach (StateMember member in members) yield return Of(member, member.JsonName);
        foreach (StateMember member in members)
            foreach (string name in member.HiddenNames.Where(name => name != member.JsonName)) yield return Of(member, name);
        foreach (JsonProperty parameter in contract.CreatorParameters)
        {
            if (contract.Properties.GetClosestMatchProperty(parameter.PropertyName!) is null)
                yield return new(parameter.PropertyName!, null, _contracts);
        }

        // A property without a getter is a usual way to take over a former member.
        foreach (JsonProperty setter in contract.Properties.Where(static one => one is { Ignored: false, Readable: false }))
            yield return new(setter.PropertyName!, null, _contracts);

        Slot Of(StateMember member, string name) =>
            new(name, member.Original is { Converter: null, ItemConverter: null } ? member.Type : null, _contracts) { Member = member };
    }

    private IEnumerable<(StateMember, string?)> DefaultsOf(JsonObjectContract contract)
    {
        IEnumerable<ParameterInfo[]> constructors = Type.GetConstructors(MemberReflection.Declared)
            .OrderBy(static one => one.MetadataToken).Select(static one => one.GetParameters());
        ParameterInfo[]? parameters = constructors.FirstOrDefault(all => all.Select(static one => one.ParameterType)
            .SequenceEqual(contract.CreatorParameters.Select(static one => one.PropertyType)));
        if (!StateModel.HasParameters(contract))
        {
            foreach (StateMember initialized in _contracts.Model.InitializedOf(Type)) yield return (initialized, null);

            // Json.NET skips the primary constructor of a positional record struct.
            bool isPositional = Type.IsValueType && Type.GetMember("Deconstruct").Any(static method => method.IsGenerated());
            parameters = isPositional && Type.GetConstructor([]) is null ? constructors.First() : null;
        }

        foreach (ParameterInfo parameter in parameters ?? [])
        {
            StateMember? member = Array.Find(
                _contracts.Model.MembersOf(Type), one => one.Info.Name.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase));

            // A write may omit other members.
            if (member is not { Role: MemberRole.Stored, Original: { ShouldSerialize: null, DefaultValueHandling: null } }) continue;
            if (parameter is not { HasDefaultValue: true, DefaultValue: { } value } || value.Equals(member.Default)) continue;
            JsonSerializer writer = new();
            if (member.Original.Converter is { } converter) writer.Converters.Add(converter);
            yield return (member, value is decimal number && writer.Converters.Count == 0
                ? number.ToString(CultureInfo.InvariantCulture)
                : JToken.FromObject(value, writer).ToString(Formatting.None, []));
        }
    }
}

/// <summary>A name in the JSON of a class.</summary>
/// <param name="name">The name.</param>
/// <param name="type">The type of its value; null if a converter reads that.</param>
/// <param name="contracts">Has the plans.</param>
internal sealed class Slot(string name, Type? type, StateContracts contracts)
{
    public string Name { get; } = name;

    public byte[] Utf8Name { get; } = Encoding.UTF8.GetBytes(name);

    public StateMember? Member { get; init; }

    public ReadPlan? Plan => field ??= type is null ? null : contracts.PlanOf(type);

    /// <summary>Whether a stored null means that the member was nullable. Otherwise it may be the mark of a default value.</summary>
    public bool RefusesNull => Plan is { Type.IsValueType: true } plan && plan.Type == type && (plan.RefusesNull || Name[0] != '#')
        && plan.Form != JsonForm.Unknown && Member is null or
        {
            Role: not MemberRole.Derived,
            Original: { NullValueHandling: null, DefaultValueHandling: null, Required: not Required.DisallowNull },
        };
}
