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

    private readonly bool _omitsZero =
        member.GetCustomAttribute<JsonIgnoreAttribute>() is { Condition: JsonIgnoreCondition.WhenWritingDefault };

    // A compiled class does not show an initializer "= 0".
    protected override string Advice =>
        "If it is optional, make it nullable or give it an initializer other than 0 or false; [JsonIgnore] leaves it unread";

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
        if (isMissing && _omitsZero) return;
        object? initial = TypeFacts.ValueOf(_member, record);
        bool hasInitializer = !Equals(initial, Zero);

        // An initializer = "" mostly just calms the compiler, so it does not show that the field is optional.
        if (hasInitializer && initial is not "") return;

        // Beside a constructor, released jobs may use a member without a field as a variable. Orleans' JSON omits the zeros of a state.
        bool mayBeIntended = isMissing && (_followsParameters || (Type.IsValueType && ReadsGrainState(context)));
        if (!hasInitializer && !mayBeIntended && Nullability == NullabilityState.NotNull) throw NoValue(row, column);
        context.Count(Warning);
    }

    private static bool ReadsGrainState(ITaskContext context)
    {
        try
        {
            return context is IMapTaskContext map && map.Row.Names.Contains("$grain");
        }
        catch (FormatException)
        {
            // The record is a JSON list, which has no fields.
            return false;
        }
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
