using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;

namespace Quorleans.MapReduce;

/// <summary>A public property or field of a record that is no parameter of its constructor.</summary>
/// <param name="followsParameters">Whether the constructor has parameters, from which it may have computed the member.</param>
internal sealed class PropertyMember(MemberInfo member, bool followsParameters)
    : RecordMember(member.DeclaringType!, member.Name, TypeFacts.TypeOf(member), member, () => NullabilityOf(member))
{
    private readonly MemberInfo _member = member;
    private readonly Action<object, object?> _set = SetterOf(member)!;
    private readonly bool _followsParameters = followsParameters;
    private readonly bool _isComputed = followsParameters && !IsWritable(member);
    private readonly bool _isRequired =
        member.IsDefined(typeof(RequiredMemberAttribute)) || member.IsDefined(typeof(JsonRequiredAttribute));

    private object? Zero => field ??= Type.IsValueType ? RuntimeHelpers.GetUninitializedObject(Type) : null;

    private string Unread => field ??= $"warning: records whose field for {this} was not read; give it a setter, or [JsonIgnore]";

    /// <summary>Whether a member can take a field: it stores a value, and is not excluded.</summary>
    public static bool HoldsData(MemberInfo member) =>
        SetterOf(member) is not null && member.GetCustomAttribute<JsonIgnoreAttribute>() is not { Condition: JsonIgnoreCondition.Always };

    public void Fill(object record, Row row, int column, ITaskContext context)
    {
        if (_isComputed)
        {
            if (!IsMissing(row, column)) context.Count(Unread);
            return;
        }

        if (TryRead(row, column, context, out object? value)) _set(record, value);
        else CheckInitialValue(record, row, column, context);
    }

    private void CheckInitialValue(object record, Row row, int column, ITaskContext context)
    {
        bool isMissing = IsMissing(row, column);
        if (_isRequired && isMissing) throw NoValue(row, column);
        if (Nullability == NullabilityState.Nullable) return;
        object? initial = TypeFacts.ValueOf(_member, record);
        bool hasInitializer = !Equals(initial, Zero);

        // An initializer = "" mostly just calms the compiler, so it does not show that the field is optional.
        if (hasInitializer && initial is not "") return;

        // A missing field may leave 0, because "= 0" is invisible, and many writers of JSON omit zeros.
        // Beside a constructor, a member without a field may be a variable of the mapper.
        bool mayBeIntended = isMissing && (Type.IsValueType || _followsParameters);
        if (!hasInitializer && !mayBeIntended && Nullability == NullabilityState.NotNull) throw NoValue(row, column);
        context.Count(Warning);
    }

    private static bool IsWritable(MemberInfo member) =>
        member is PropertyInfo { SetMethod.IsPublic: true } or FieldInfo { IsInitOnly: false }
        || member.IsDefined(typeof(JsonIncludeAttribute));

    private static Action<object, object?>? SetterOf(MemberInfo member)
    {
        if (member is PropertyInfo { CanWrite: true } property) return property.SetValue;
        FieldInfo? stored = member as FieldInfo
            ?? member.DeclaringType!.GetField($"<{member.Name}>k__BackingField", BindingFlags.Instance | BindingFlags.NonPublic);
        return stored is null ? null : stored.SetValue;
    }

    private static NullabilityInfo NullabilityOf(MemberInfo member)
    {
        NullabilityInfoContext annotations = new();
        return member is PropertyInfo property ? annotations.Create(property) : annotations.Create((FieldInfo)member);
    }
}
