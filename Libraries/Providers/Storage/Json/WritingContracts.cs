using System.Collections;
using System.Dynamic;
using System.Runtime.Serialization;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Writes what Orleans' serializer writes, and adds what it loses, in forms that it can read or skip.</summary>
internal sealed class WritingContracts(StateModel model) : DefaultContractResolver
{
    /// <inheritdoc/>
    protected override JsonContract CreateContract(Type objectType)
    {
        JsonContract contract = base.CreateContract(objectType);
        if (contract.OnSerializingCallbacks.Count + contract.OnSerializedCallbacks.Count > 0)
            contract.OnSerializingCallbacks.Insert(0, RequireWholeState);
        if (objectType == typeof(decimal) || objectType == typeof(decimal?)) contract.Converter = new DecimalWriter();
        contract.Converter ??= model.OrleansConverterOf(objectType);
        if (objectType == typeof(ExpandoObject)) Expandos.AdaptWriting(contract);
        if (model.HasConverter(objectType)) return contract;
        if (WideEnumWriter.IsFor(Nullable.GetUnderlyingType(objectType) ?? objectType)) contract.Converter = new WideEnumWriter();
        else if (contract is JsonObjectContract members) AdaptMembers(members);
        else if (contract is JsonArrayContract list) AdaptCollection(list, list.CollectionItemType);
        else if (contract is JsonDictionaryContract dictionary) AdaptCollection(dictionary, dictionary.DictionaryValueType);
        return contract;
    }

    // Such a callback may change any part of the state, and must not run again when PlainWriter gives up later.
    private static void RequireWholeState(object value, StreamingContext context)
    {
        if (context.Context is WrittenReferences { IsOutside: not null }) throw new JsonSerializationException("The value has a callback.");
    }

    private void AdaptCollection(JsonContainerContract contract, Type? items)
    {
        items ??= typeof(object);
        if (ValueWriter.IsUntyped(items)) contract.ItemConverter ??= new ValueWriter(items, Visibility.Read);
        if (model.CollectionOf(StateTypeNames.Substitute(contract.UnderlyingType)) is not { IsKnown: true } shape) return;
        if (shape.HasComplexKeys) contract.Converter = new ComplexKeyWriter(shape);

        // Json.NET refuses an id in a collection that it creates from its items.
        contract.IsReference = shape.IsFilledLater && StateTypeNames.Substitute(contract.UnderlyingType) == contract.UnderlyingType;
        if (contract is not JsonArrayContract { IsReference: true }) return;

        // Orleans' serializer writes a shared list twice, and cannot assign a reference to a member without a setter.
        contract.OnSerializedCallbacks.Add(static (list, context) =>
        {
            if (((IEnumerable)list).Cast<object?>().Any()) ((WrittenReferences)context.Context!).RepeatNextTime(list);
        });
    }

    private void AdaptMembers(JsonObjectContract contract)
    {
        List<JsonProperty> hidden = [], derived = [];
        foreach (StateMember member in model.MembersOf(contract.UnderlyingType))
        {
            if (member.IsHidden)
            {
                hidden.Add(Hidden(member, null));
                continue;
            }

            JsonProperty property = contract.Properties[member.Original.PropertyName!];
            if (member.Role is MemberRole.Derived or MemberRole.Filled) derived.Add(property);
            if (member.Role != MemberRole.Stored) continue;
            AdaptStored(property, member);
            bool writesDefault = WritesDefault(contract, member);
            if (writesDefault)
                (property.NullValueHandling, property.DefaultValueHandling) = (NullValueHandling.Include, DefaultValueHandling.Include);
            if (member is { IsKept: true, Original: not { ShouldSerialize: null, GetIsSpecified: null } })
                hidden.Add(Hidden(member, target => !member.IsWritten(target) || (!writesDefault && HasDefault(member, target))));
            else if (ShowsDefault(member)) hidden.Add(Hidden(member, target => member.IsWritten(target) && HasDefault(member, target)));
            else if (!writesDefault) hidden.Add(DefaultMark(member));
        }

        // An object is defined where it occurs first. That must not be a member that the reader skips.
        foreach (JsonProperty property in derived) contract.Properties.Remove(property);
        foreach (JsonProperty property in hidden.Concat(derived)) contract.Properties.Add(property);
    }

    private static void AdaptStored(JsonProperty property, StateMember member)
    {
        if (property.DefaultValueHandling is null) property.DefaultValue = member.Default;
        if (property.Converter is not null || member.HasItemSettings) return;

        // Json.NET gives no id to a value that it cannot set. It would fill a static default, and refuse a second id for that.
        bool lacksId = !property.Writable && !member.IsParameter && member.Initial != InitialValue.Foreign
            && !member.Type.IsValueType && member.Type != typeof(string);
        if (lacksId) property.Converter = new ValueWriter(member.Type, Visibility.ReadOnly);
        else if (ValueWriter.IsUntyped(member.Type)) property.Converter = new ValueWriter(member.Type, Visibility.Read);
    }

    // Orleans' serializer fails on a null that reaches a converter, and may fail on the default of a struct, which it never writes.
    private bool WritesDefault(JsonObjectContract contract, StateMember member)
    {
        if (member.Original is not { Converter: null, NullValueHandling: null, DefaultValueHandling: null }) return false;
        if (member.Original.Required == Required.DisallowNull || model.HasConverter(member.Type)) return false;
        return member.Default is null ? !StateModel.HasParameters(contract) : model.ResolveContract(member.Type) is JsonPrimitiveContract;
    }

    // A mark would stand for other values in another version of a struct, and has no place for the members of a newer one. So the default
    // of a struct is written out, unless code of the application might fail on it.
    private bool ShowsDefault(StateMember member) =>
        member is { Default: { } value, Original: { Converter: null, DefaultValueHandling: null } }
        && !StateModel.IsFramework(member.Type) && !model.HasConverter(member.Type)
        && model.ResolveContract(member.Type) is JsonObjectContract { OnSerializingCallbacks: [], OnDeserializedCallbacks: [] } contract
        && !StateModel.HasParameters(contract) && OrleansMembers.HasSerializer(member.Type) && member.Type.GetConstructor([]) is null
        && Array.TrueForAll(model.MembersOf(member.Type), inner => IsHarmless(inner, value));

    private static bool IsHarmless(StateMember member, object target)
    {
        try
        {
            return member.Original.Required == Required.Default && (member.Role == MemberRole.Stored
                ? MemberReflection.FieldOf(member.Info) is not null
                : member.Get(target) is null or IConvertible);
        }
        catch (JsonSerializationException)
        {
            return false;
        }
    }

    private static JsonProperty DefaultMark(StateMember member)
    {
        JsonProperty mark = NewProperty(member, typeof(object), static _ => null);
        mark.ShouldSerialize = target => member.IsWritten(target) && HasDefault(member, target);
        return mark;
    }

    private static bool HasDefault(StateMember member, object target) => Equals(member.Get(target), member.Default);

    private JsonProperty Hidden(StateMember member, Predicate<object>? isWritten)
    {
        bool isStruct = member.Default is not null && model.ResolveContract(member.Type) is not JsonPrimitiveContract
            && !ShowsDefault(member);
        JsonProperty property = NewProperty(
            member, member.Type, target => member.Get(target) is { } value && !(isStruct && value.Equals(member.Default)) ? value : null);
        property.ShouldSerialize = isWritten;
        property.Converter = new ValueWriter(member.Type, Visibility.Hidden, member.Original.Converter);
        return property;
    }

    private static JsonProperty NewProperty(StateMember member, Type type, Func<object, object?> get) => new()
    {
        PropertyName = member.HiddenNames[0],
        PropertyType = type,
        Readable = true,
        ValueProvider = new Getter(get),
        NullValueHandling = NullValueHandling.Include,
        DefaultValueHandling = DefaultValueHandling.Include,
    };

    private sealed class Getter(Func<object, object?> get) : IValueProvider
    {
        public object? GetValue(object target) => get(target);

        public void SetValue(object target, object? value) => throw new NotSupportedException();
    }
}
