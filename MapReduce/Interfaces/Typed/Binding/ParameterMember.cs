using System.Reflection;

namespace Quorleans.MapReduce;

/// <summary>A parameter of a record's constructor.</summary>
internal sealed class ParameterMember(ParameterInfo parameter, MemberInfo? property) : RecordMember(
    parameter.Member.DeclaringType!, parameter.Name!, parameter.ParameterType, property,
    () => new NullabilityInfoContext().Create(parameter))
{
    private readonly bool _hasDefault = parameter.HasDefaultValue;
    private readonly object? _default = parameter.DefaultValue;

    public object? Read(Row row, int column, ITaskContext context)
    {
        if (TryRead(row, column, context, out object? value)) return value;

        // Reflection returns the default of a nullable enum as a number.
        if (_hasDefault) return Type.IsEnum && _default is not null ? Enum.ToObject(Type, _default) : _default;
        if (Nullability == NullabilityState.Nullable) return null;
        if (Nullability == NullabilityState.NotNull) throw NoValue(row, column);

        // Code without annotations cannot say that a text is optional, and released jobs rely on getting an empty one.
        context.Count(Warning);
        return Type == typeof(string) ? "" : null;
    }
}
