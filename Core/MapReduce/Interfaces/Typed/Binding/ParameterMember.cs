using System.Reflection;
using System.Text.Json.Serialization;

namespace Quorleans.MapReduce;

/// <summary>A parameter of a record's constructor.</summary>
internal sealed class ParameterMember(ParameterInfo parameter, MemberInfo? property, bool isNested) : RecordMember(
    parameter.Member.DeclaringType!, parameter.Name!, parameter.ParameterType, property,
    () => new NullabilityInfoContext().Create(parameter))
{
    private readonly bool _hasDefault = parameter.HasDefaultValue;
    private readonly object? _default = parameter.DefaultValue;
    private readonly bool _isStrict = isNested || property?.IsDefined(typeof(JsonRequiredAttribute)) == true;

    public object? Read(Row row, int column, ITaskContext context)
    {
        if (TryRead(row, column, context, out object? value)) return value;

        // Reflection returns the default of a nullable enum as a number.
        if (_hasDefault) return Type.IsEnum && _default is not null ? Enum.ToObject(Type, _default) : _default;
        if (Nullability == NullabilityState.Nullable) return null;
        if (Nullability == NullabilityState.NotNull && !MayBeOptional(row, column)) throw NoValue(row, column);

        // Code without annotations cannot say that a text is optional, and released jobs rely on getting an empty one.
        context.Count(Warning);
        return Type == typeof(string) ? "" : null;
    }

    // Released jobs get "" or null for a text or object that only some records have, and are right.
    private bool MayBeOptional(Row row, int column)
    {
        if (_isStrict || Type.IsValueType) return false;

        // A header without the column shows a wrong name. An empty text would hide that, whereas null fails where it is used.
        bool isAbsentFromHeader = column == ColumnMap.None && row.HasHeader;
        return Type != typeof(string) || !isAbsentFromHeader;
    }
}
