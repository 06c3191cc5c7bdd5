using System.Collections;
using System.Dynamic;
using System.Runtime.CompilerServices;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Gives each member the value in the record. A member that the record lacks keeps its initial value.</summary>
/// <param name="model">Describes the types.</param>
/// <param name="runsCallbacks">Whether <c>[OnDeserialized]</c> methods are called.</param>
internal sealed class ReadingContracts(StateModel model, bool runsCallbacks) : DefaultContractResolver
{
    /// <inheritdoc/>
    protected override JsonContract CreateContract(Type objectType)
    {
        if (JsonValues.IsFor(objectType)) return JsonValues.CreateContract(objectType);
        JsonContract contract = base.CreateContract(objectType);
        if (!runsCallbacks) contract.OnDeserializedCallbacks.Clear();
        contract.Converter ??= model.OrleansConverterOf(objectType);
        if (objectType == typeof(ExpandoObject)) Expandos.AdaptReading(contract);
        if (model.HasConverter(objectType)) return contract;
        if (contract is JsonObjectContract members) AdaptMembers(members);
        else if (contract is JsonArrayContract or JsonDictionaryContract) AdaptCollection(contract);
        return contract;
    }

    /// <inheritdoc/>
    protected override JsonProperty CreateProperty(System.Reflection.MemberInfo member, MemberSerialization memberSerialization)
    {
        JsonProperty property = base.CreateProperty(member, memberSerialization);
        property.Converter = Expandos.Replace(property.Converter);
        property.ItemConverter = Expandos.Replace(property.ItemConverter);
        return property;
    }

    private void AdaptCollection(JsonContract contract)
    {
        CollectionShape? shape = model.CollectionOf(contract.UnderlyingType);
        if (shape is { IsKnown: true } or { IsPlainSubclass: true })
        {
            contract.Converter = new CollectionReader(model, mayFill: true);
            if (shape.HasUniqueKeys) RefuseMergedItems(contract, shape);
        }

        if (shape?.StackCreator is { } create && contract is JsonArrayContract stack)
            (stack.OverrideCreator, stack.HasParameterizedCreator) = (arguments => create(arguments[0]!), true);

        // Json.NET appends to the initial items.
        contract.OnDeserializingCallbacks.Insert(0, (collection, _) =>
        {
            if (shape is not null) shape.TryRefill(collection, null);
            else if (collection is IList { IsFixedSize: false, Count: > 0 } list) list.Clear();
            else if (collection is IDictionary { IsFixedSize: false, Count: > 0 } dictionary) dictionary.Clear();
        });
    }

    // Json.NET calls no converter for a type that only $type names, as in an object member. It then fills the collection itself.
    private static void RefuseMergedItems(JsonContract contract, CollectionShape shape)
    {
        contract.OnDeserializingCallbacks.Add(static (collection, _) => StateJsonReader.CurrentItems?.Begin(collection));
        contract.OnDeserializedCallbacks.Add(
            (collection, _) => shape.RequireCount(collection, StateJsonReader.CurrentItems?.End(collection) ?? 0));

        // For a read-only collection, the callbacks see only a temporary one.
        if (shape.IsFilledLater || shape.IsPlainSubclass || contract.UnderlyingType.IsAbstract) return;
        if (contract is JsonArrayContract set)
        {
            set.OverrideCreator = arguments => CreateReadOnly(shape, (ICollection)arguments[0]!);
            set.HasParameterizedCreator = true;
        }
        else if (contract is JsonDictionaryContract dictionary)
        {
            dictionary.OverrideCreator = arguments => CreateReadOnly(shape, (ICollection)arguments[0]!);
            dictionary.HasParameterizedCreator = true;
        }
    }

    private static object CreateReadOnly(CollectionShape shape, ICollection items)
    {
        object list = shape.Begin(comparer: null);
        foreach (object? item in items) shape.Add(list, item);
        object collection = shape.Finish(list, comparer: null);
        shape.RequireCount(collection, items.Count);
        return collection;
    }

    private void AdaptMembers(JsonObjectContract contract)
    {
        // Orleans creates such objects in the same way for grain calls.
        Type type = contract.CreatedType;
        bool lacksConstructor = contract is { DefaultCreator: null, OverrideCreator: null, CreatorParameters.Count: 0 } && !type.IsAbstract;
        if (lacksConstructor && OrleansMembers.HasSerializer(type))
            contract.DefaultCreator = () => RuntimeHelpers.GetUninitializedObject(type);

        foreach (StateMember member in model.MembersOf(type))
        {
            foreach (string name in member.HiddenNames) contract.Properties.Add(Hidden(contract, member, name));
            if (member.IsHidden) continue;
            JsonProperty property = contract.Properties[member.Original.PropertyName!];
            if (member.Role == MemberRole.Derived) property.Ignored = true;
            else if (member.Role == MemberRole.Filled) AdaptFilled(contract, property, member);
            else if (member.Role == MemberRole.Stored)
            {
                AdaptStored(contract, property, member);
                // A member may have been nullable when the record was written.
                property.NullValueHandling ??= member.Default is null ? NullValueHandling.Include : NullValueHandling.Ignore;
                property.DefaultValueHandling ??= DefaultValueHandling.Include;
            }
        }

        foreach (StateMember member in model.InitializedOf(type))
        {
            contract.Properties.Add(new JsonProperty
            {
                PropertyName = StateMember.InitialMark + member.JsonName,
                PropertyType = typeof(bool),
                Writable = true,
                ValueProvider = new MemberAccess(
                    member, (target, _) => member.Setter!.SetValue(target, member.Get(Activator.CreateInstance(type)!))),
            });
        }

        // Json.NET would otherwise match this name with a member Aliases, because it ignores case.
        if (!contract.Properties.Contains(TypeAliases.Member))
            contract.Properties.Add(new JsonProperty { PropertyName = TypeAliases.Member, PropertyType = typeof(object), Ignored = true });
        if (ProtobufMessages.IsMessage(type)) ProtobufMessages.KeepPresence(contract, model.MembersOf(type));
    }

    private void AdaptFilled(JsonObjectContract contract, JsonProperty property, StateMember member)
    {
        if (member.InitialType is { } initial && IsMutable(initial) && model.CollectionOf(initial) is { } shape)
        {
            property.Writable = true;
            property.ValueProvider = new MemberAccess(member, (target, items) => shape.TryRefill(member.Get(target), items));
            ChooseCollectionReader(property, member, mayFill: true);
        }
        else if (StateModel.HasParameters(contract)) property.Ignored = true;
    }

    private void AdaptStored(JsonObjectContract contract, JsonProperty property, StateMember member)
    {
        bool mayFill = property.ObjectCreationHandling != ObjectCreationHandling.Replace && MayFill(member);
        if (!mayFill) property.ObjectCreationHandling = ObjectCreationHandling.Replace;
        ChooseCollectionReader(property, member, mayFill);

        // Json.NET reads all values before it calls a constructor with parameters, so the initial collection is filled afterwards.
        CollectionShape? filled = mayFill && StateModel.HasParameters(contract) ? model.CollectionOf(member.InitialType!) : null;
        bool hasCode = member.Info is System.Reflection.PropertyInfo { SetMethod: { } setter } && !setter.IsGenerated();
        property.Writable = true;
        property.ValueProvider = new MemberAccess(member, (target, value) =>
        {
            value ??= member.Default;
            // A setter may refuse the null that its field begins with.
            if (hasCode && Equals(value, member.Default) && HasDefault(member, target)) return;
            if (filled is not null && TryRefill(filled, member.Get(target), value)) return;
            member.Setter!.SetValue(target, value);
        });
    }

    private JsonProperty Hidden(JsonObjectContract contract, StateMember member, string name)
    {
        JsonProperty property = new()
        {
            PropertyName = name,
            UnderlyingName = (member.IsHidden ? ParameterOf(contract, member) : null) ?? name,
            PropertyType = member.Type,
            Readable = true,
            NullValueHandling = NullValueHandling.Include,
            DefaultValueHandling = DefaultValueHandling.Include,
        };
        // Null stands for the default value of any type.
        bool isPrimitive = model.ResolveContract(member.Type) is JsonPrimitiveContract;
        if (member.Original.Converter is not null || model.HasConverter(member.Type) || (member.Default is not null && !isPrimitive))
            property.Converter = new NullReader(Expandos.Replace(member.Original.Converter));
        else if (member.Default is not null) property.PropertyType = typeof(Nullable<>).MakeGenericType(member.Type);
        AdaptStored(contract, property, member);
        return property;
    }

    // Json.NET passes a member to the parameter of its underlying name. The constructor may refuse a missing argument.
    private static string? ParameterOf(JsonObjectContract contract, StateMember member) =>
        contract.CreatorParameters.GetClosestMatchProperty(member.Info.Name.TrimStart('_')) is { } parameter
        && parameter.PropertyType!.IsAssignableFrom(member.Type)
        && contract.Properties.GetClosestMatchProperty(parameter.PropertyName!) is null
            ? parameter.PropertyName
            : null;

    private void ChooseCollectionReader(JsonProperty property, StateMember member, bool mayFill)
    {
        if (property.Converter is not null || model.CollectionOf(member.Type) is not ({ IsKnown: true } or { IsPlainSubclass: true }))
            return;
        property.Converter = member.HasItemSettings ? new NoConverter() : new CollectionReader(model, mayFill);
    }

    // Json.NET fills an initial value even if the record names another type.
    private bool MayFill(StateMember member)
    {
        if (member is not { Initial: InitialValue.Own, InitialType: { } initial }) return false;
        bool isDeclared = initial == member.Type;
        return model.ResolveContract(initial) switch
        {
            JsonArrayContract or JsonDictionaryContract => isDeclared
                || (IsMutable(initial) && model.CollectionOf(initial) is { IsKnown: true } && model.CollectionOf(member.Type) is not null),
            JsonObjectContract contract => (isDeclared || member.Type.IsAbstract) && !IsMadeOfMembers(contract),
            _ => isDeclared,
        };
    }

    // Such a constructor may derive further values from its arguments.
    private static bool IsMadeOfMembers(JsonObjectContract contract) => StateModel.HasParameters(contract)
        && contract.CreatorParameters.All(parameter => contract.Properties.GetClosestMatchProperty(parameter.PropertyName!) is not null);

    private bool IsMutable(Type type) => model.CollectionOf(type) is { IsFilledLater: true }
        || (!StateModel.IsFramework(type) && !type.IsArray && StateTypeNames.Substitute(type) == type);

    private static bool TryRefill(CollectionShape shape, object? initial, object? value) =>
        value is not null && value.GetType() == initial?.GetType()
        && (shape.ComparerOf(value) is not { } comparer || comparer.Equals(shape.ComparerOf(initial))) && shape.TryRefill(initial, value);

    private static bool HasDefault(StateMember member, object target)
    {
        try
        {
            return Equals(member.Get(target), member.Default);
        }
        catch (JsonSerializationException)
        {
            // The getter needs members that are read later.
            return false;
        }
    }
}
