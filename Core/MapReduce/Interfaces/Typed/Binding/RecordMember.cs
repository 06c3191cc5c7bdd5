using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Quorleans.MapReduce;

/// <summary>A member of a record's type. This class reads its field; the derived ones decide what it gets without one.</summary>
internal abstract class RecordMember
{
    private readonly Type _owner;
    private readonly Type _declaredType;
    private readonly FieldParser? _parse;
    private readonly JsonSerializerOptions? _withOwnConverter;
    private readonly Lazy<NullabilityInfo> _nullability;

    /// <param name="declaration">The property or field that has the member's attributes, if there is one.</param>
    protected RecordMember(Type owner, string name, Type type, MemberInfo? declaration, Func<NullabilityInfo> nullability)
    {
        _owner = owner;
        _declaredType = type;
        _nullability = new Lazy<NullabilityInfo>(nullability);
        Name = name;
        Type = Nullable.GetUnderlyingType(type) ?? type;
        FieldName = declaration?.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name;
        _parse = FieldParsers.For(Type);
        if (declaration?.GetCustomAttribute<JsonConverterAttribute>() is { } converter)
            _withOwnConverter = JsonFields.With(converter, Type);
    }

    public string Name { get; }

    /// <summary>The name that an attribute gives to its field, or null.</summary>
    public string? FieldName { get; }

    /// <summary>Its type, without <see cref="Nullable{T}"/>.</summary>
    protected Type Type { get; }

    /// <summary>Whether it may be null. That is unknown in code without nullable annotations, and for the strings of a tuple.</summary>
    protected NullabilityState Nullability
    {
        get
        {
            if (Type.IsValueType) return Type == _declaredType ? NullabilityState.NotNull : NullabilityState.Nullable;
            bool isTypeArgument = _owner.GenericTypeArguments.Contains(Type);
            return isTypeArgument ? NullabilityState.Unknown : _nullability.Value.ReadState;
        }
    }

    /// <summary>The counter of records in which the member stays empty, although its declaration does not clearly allow that.</summary>
    protected string Warning => field ??= $"warning: records without a value for {this}; correct its name, or make it nullable";

    /// <summary>The end of the error for a member without a value.</summary>
    protected virtual string Advice => "If it is optional, make it nullable or give it a default value";

    private string GotMetadata => field ??= $"warning: records in which {this} got $name or $type; name its field with [JsonPropertyName]";

    private string UnusedConverter => field ??= $"warning: records in which {this} was not JSON, so its [JsonConverter] was not used";

    public override string ToString() => $"{Name} of {TypeFacts.Name(_owner)}";

    /// <summary>Whether a row lacks a column. A row that is shorter than its header ends with empty fields.</summary>
    protected static bool IsMissing(Row row, int column) => column == ColumnMap.None || (column >= row.Count && column >= row.Names.Count);

    /// <summary>Reads the member's field.</summary>
    /// <returns>False if the field is missing, null or empty.</returns>
    protected bool TryRead(Row row, int column, ITaskContext context, out object? value)
    {
        value = null;
        if (IsMissing(row, column)) return false;
        FieldKind kind = row.KindOf(column);
        if (kind == FieldKind.JsonString && FieldName is null && ColumnMap.IsMetadata(row.Names[column])) context.Count(GotMetadata);
        ReadOnlySpan<byte> text = column < row.Count ? row.Utf8(column) : [];
        bool isJson = _parse is null || (_withOwnConverter is not null && kind != FieldKind.Text);
        bool keepsEmptyText = kind == FieldKind.JsonString && isJson && JsonFields.TakesAnyString(Type);
        if (kind == FieldKind.JsonNull || (FieldParsers.IsEmpty(text, Type) && !keepsEmptyText)) return false;
        if (_withOwnConverter is not null && !isJson) context.Count(UnusedConverter);
        try
        {
            if (isJson) value = JsonFields.ReadField(text, kind, _declaredType, _withOwnConverter ?? JsonFields.Options, context);
            else value = _parse!(text, context);
            return true;
        }
        catch (Exception e) when (FieldParsers.IsRefusal(e))
        {
            throw new FormatException($"{Refusal(row, column)}: {FieldParsers.Quote(text)}", e);
        }
    }

    /// <summary>The error for a member that needs a value, and whose field is missing, null or empty.</summary>
    protected FormatException NoValue(Row row, int column)
    {
        if (!IsMissing(row, column))
        {
            string state = row.KindOf(column) == FieldKind.JsonNull ? "null" : "empty";
            return new FormatException($"{Refusal(row, column)}: it is {state}. {Advice}");
        }

        string others = row.Names.Count > 0
            ? $"there are {string.Join(", ", row.Names)}. [JsonPropertyName] selects a field with another name"
            : $"there are {row.Count}, without names. The job's Input or --format selects CSV or JSON";
        return new FormatException($"there is no field for {this}; {others}. {Advice}");
    }

    private string Refusal(Row row, int column) =>
        $"the field {(column < row.Names.Count ? row.Names[column] : Name)} (column {column + 1}) is no {TypeFacts.Name(Type)}";
}
