using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorleans.Providers.Shapes;
using JsonSerializationException = Newtonsoft.Json.JsonSerializationException;

namespace Quorleans.Providers.Storage.Json.Changes;

/// <summary>Changes the record of another build into the one that this build would have written, or refuses it.</summary>
/// <param name="contracts">This build's types.</param>
/// <param name="history">Their other versions.</param>
/// <param name="types">Finds the record's types.</param>
/// <param name="tree">The record.</param>
internal sealed partial class RecordAdapter(StateContracts contracts, BuildHistory history, ReadTypes types, RecordTree tree)
{
    /// <summary>The end of a message about a value that does not fit.</summary>
    public const string WayOut = "Restore the member's type, or convert the value in a method with [ConvertStored].";

    private readonly Dictionary<JsonObject, Type> _adapted = [];
    private readonly HashSet<(ReadPlan, string)> _carried = [];
    private string _member = "";
    private int _depth;

    // In a check: the enum that the deployed version has declared for the current member, if that is another one.
    private ClassShape? _formerEnum;

    // The current member's class and name.
    private (ClassHistory? Versions, string Name) _source;

    // Whether another build converts an object around the current one, and the error for a member that it may have moved.
    private bool _isInConverted;
    private ClassChange? _moved;

    public RecordTree Tree => tree;

    /// <summary>The changes that the application should know of.</summary>
    public HashSet<ClassChange> Changes { get; private init; } = [];

    /// <summary>Whether Orleans' serializer has written the record. It omits default values.</summary>
    public bool IsOfOrleans { get; init; }

    /// <summary>Whether this build has just written the record, so that no conversion may change it.</summary>
    public bool IsOwn { get; init; }

    /// <summary>Whether <see cref="Changes"/> also gets those that only the deployed version of a class shows.</summary>
    public bool IsCheck { get; init; }

    /// <summary>Whether a newer catalog might save a member.</summary>
    public bool NeedsCatalog { get; private set; }

    /// <exception cref="JsonSerializationException">A value would change.</exception>
    public void Adapt(ReadPlan plan)
    {
        _member = ClassChange.NameOf(plan.Type);
        tree.Root = Adapt(tree.Root, plan);
        if (_moved is not null && tree.Newer.Count > 0) throw new JsonSerializationException(_moved.Text);
    }

    // A message has no value, which may be personal data.
    private JsonSerializationException Refuse(string problem) => new($"The stored {_member} {problem}. {WayOut}");

    private JsonSerializationException WouldChange(ReadPlan plan) =>
        Refuse($"has a value that {ClassChange.NameOf(plan.Type)} cannot hold");

    private JsonNode? Adapt(JsonNode? node, ReadPlan? plan)
    {
        if (plan is null or { Form: JsonForm.Unknown }) return node;
        if (node is null) return plan.RefusesNull ? throw WouldChange(plan) : null;
        if (node is JsonValue value) return plan.Form == JsonForm.Scalar ? AdaptScalar(value, plan) : node;
        RecordTree.RequireDepth(_depth++);
        if (node is JsonObject members) node = AdaptObject(members, plan);
        else if (plan.Form == JsonForm.Items) AdaptItems((JsonArray)node, plan);
        _depth--;
        return node;
    }

    private JsonNode AdaptScalar(JsonValue value, ReadPlan plan)
    {
        bool isString = value.GetValueKind() == JsonValueKind.String;
        if (plan.IsText) return isString || plan.Code == TypeCode.String ? value : throw WouldChange(plan);
        string text = value.ToString();
        if (plan.Code == TypeCode.Boolean) return text is "0" or "1" || bool.TryParse(text, out _) ? value : throw WouldChange(plan);
        if (plan.Type == typeof(BigInteger))
            return BigInteger.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out BigInteger whole)
                ? JsonNode.Parse(whole.ToString(CultureInfo.InvariantCulture))!
                : throw WouldChange(plan);
        if (isString && plan.Type.IsEnum) return value;
        string number = ExactNumbers.Convert(text switch { "true" => "1", "false" => "0", _ => text }, plan.Code)
            ?? TryRound(text, plan) ?? throw WouldChange(plan);

        // The zeros of a postal code are part of its value.
        if (isString && number != text && text is ['0', >= '0' and <= '9', ..] or ['+' or ' ', ..]) throw WouldChange(plan);
        if (IsCheck && plan.Type.IsEnum && history.Of(plan.Type)?.FindRenumbering(number, _formerEnum) is { } change) Changes.Add(change);
        return number == text ? value : JsonNode.Parse(number)!;
    }

    // Before the catalog existed, a change between float, double and decimal rounded the last digits of a fraction.
    private string? TryRound(string text, ReadPlan plan)
    {
        if (contracts.IsStrict || ExactNumbers.Round(text, plan.Code) is not { } rounded) return null;
        NeedsCatalog = true;
        if (_source.Versions?.HasOtherType(_source.Name, onlyLater: false) != false) return null;
        Changes.Add(ClassChange.Tolerated(_member, $"has more digits than {ClassChange.NameOf(plan.Type)} holds", "it is rounded"));
        return rounded;
    }

    private JsonNode? AdaptObject(JsonObject node, ReadPlan declared)
    {
        JsonObject definition = (JsonObject)tree.Resolve(node)!;
        if (RecordTree.TargetOf(definition) is not null) return node;
        if (_adapted.TryGetValue(definition, out Type? stored))
        {
            if (declared.Type.IsAssignableFrom(stored)) return node;

            // Two members have shared a collection, and have different types now.
            node = definition = (JsonObject)CopyOf(definition, isTop: true)!;
        }
        else if ((stored = RecordTree.TextOf(definition, "$type") is { } name ? types.TryParse(name) : declared.Type) is null)
        {
            // A collection of classes without [GenerateSerializer] is allowed only while it is declared. The read names other types.
            string missing = TypeShape.NameOf(RecordTree.TextOf(definition, "$type")!);
            bool isCollection = missing is [.., '[', ']'] || missing.StartsWith("System.Collections.", StringComparison.Ordinal);
            if (!isCollection || declared.Form != (definition["$values"] is JsonArray ? JsonForm.Items : JsonForm.Entries)) return node;
            stored = Retype(definition, declared, declared).Type;
        }

        ReadPlan plan = contracts.PlanOf(stored);
        if (stored == typeof(byte[]) && declared.Form == JsonForm.Items && RecordTree.TextOf(definition, "$value") is { } bytes)
            return Adapt(new JsonArray([.. Convert.FromBase64String(bytes).Select(static one => (JsonNode)one)]), declared);
        if (declared.Type == typeof(byte[]) && plan.Form == JsonForm.Items)
            return Adapt(definition["$values"]?.DeepClone(), contracts.PlanOf(typeof(List<byte>)));
        if (plan.Form == JsonForm.Scalar && declared.Form == JsonForm.Scalar && plan.Type != declared.Type && stored != typeof(byte[]))
            return Adapt(definition["$value"]?.DeepClone(), declared);
        if (!declared.Type.IsAssignableFrom(stored)) plan = Retype(definition, plan, declared);
        _adapted[definition] = plan.Type;
        if (plan.Form == JsonForm.Members && !plan.IsOpen) AdaptMembers(definition, plan);
        else if (plan.Form == JsonForm.Entries) AdaptEntries(definition, plan);
        else if (plan.Form == JsonForm.Items) Adapt(definition["$values"] as JsonArray, plan);
        else if (plan.Type.IsEnum) Adapt(definition["$value"], plan);
        return node;
    }

    private static JsonNode? CopyOf(JsonNode? node, bool isTop) => node switch
    {
        JsonObject one when !isTop && RecordTree.TextOf(one, "$id") is { } id => new JsonObject { ["$ref"] = id },
        JsonObject one => new JsonObject(one.Where(static member => member.Key != "$id")
            .Select(static member => KeyValuePair.Create(member.Key, CopyOf(member.Value, isTop: false)))),
        JsonArray items => new JsonArray([.. items.Select(static item => CopyOf(item, isTop: false))]),
        _ => node?.DeepClone(),
    };

    // Another collection, or the same generic class with other arguments.
    private ReadPlan Retype(JsonObject node, ReadPlan stored, ReadPlan declared)
    {
        Type type = declared.Type;
        bool isCollection = declared.Form is JsonForm.Items or JsonForm.Entries;
        if (stored.Form != declared.Form || !(isCollection || (type.IsGenericType && type.HasSameMetadataDefinitionAs(stored.Type))))
            throw Refuse($"is of the type {ClassChange.NameOf(stored.Type)}, which is no {ClassChange.NameOf(type)}");
        if (type.IsInterface && contracts.Model.CollectionOf(type) is { } shape)
        {
            Type[] usual = shape.KeyType is { } key
                ? [typeof(Dictionary<,>).MakeGenericType(key, shape.ItemType)]
                : [typeof(List<>).MakeGenericType(shape.ItemType), typeof(HashSet<>).MakeGenericType(shape.ItemType)];
            type = Array.Find(usual, type.IsAssignableFrom) ?? contracts.Model.ResolveContract(type).CreatedType;
        }

        if (node.ContainsKey("$type")) node["$type"] = contracts.Names.Format(type);

        // Json.NET refuses an id in a collection that it creates from its items.
        if (isCollection && !contracts.Model.CollectionOf(type)!.IsFilledLater) node.Remove("$id");
        return contracts.PlanOf(type);
    }

    private void AdaptItems(JsonArray items, ReadPlan plan)
    {
        for (int i = 0; i < items.Count; i++)
        {
            JsonNode? adapted = Adapt(items[i], items[i] is JsonArray && plan.Type.IsVariableBoundArray ? plan : plan.Item);
            if (adapted != items[i]) items[i] = adapted;
        }
    }

    private void AdaptEntries(JsonObject node, ReadPlan plan)
    {
        KeyValuePair<string, JsonNode?>[] entries = [.. node];
        node.Clear();
        foreach ((string key, JsonNode? value) in entries)
        {
            if (key is "$id" or "$type") node.Add(key, value);
            else if (!node.TryAdd(AdaptKey(key, plan), Adapt(value, plan.Item))) throw Refuse("has two keys that would become one");
        }
    }

    private string AdaptKey(string key, ReadPlan plan)
    {
        if (plan.Key is { Form: JsonForm.Scalar, IsText: false }) return AdaptScalar(JsonValue.Create(key), plan.Key).ToString();
        if (!plan.HasComplexKeys || RecordTree.TryParse(Encoding.UTF8.GetBytes(key)) is not { } inner) return key;
        RecordAdapter adapter = new(contracts, history, types, inner) { Changes = Changes, IsCheck = IsCheck, IsOwn = IsOwn };
        try
        {
            adapter.Adapt(plan.Key);
        }
        finally
        {
            NeedsCatalog |= adapter.NeedsCatalog;
        }

        return inner.Newer.Count == 0 ? inner.Write(isForStore: false).ToString() : throw new JsonSerializationException(
            $"The keys of the stored {_member} have the member {inner.Newer.Values.First().GetAt(0).Key}, which only another build knows. "
            + "Deploy that build, or give the class [RetiredMember].");
    }
}
