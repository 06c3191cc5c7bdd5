using System.Reflection;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Proves that a read which fills the initial value of one member cannot change another member or object.</summary>
internal sealed class FilledObjects(PlainTypes types)
{
    private const int MostValues = 10_000;
    private readonly HashSet<object> _filled = new(ReferenceEqualityComparer.Instance);

    /// <summary>Adds a new object with its initial values. Returns false if one of them was reached before.</summary>
    public bool TryAdd(object value, PlainType? type)
    {
        if (type is null || type.Collection?.ComparerOf(value) is not (null or StringComparer)) return TryAddOdd(value);
        if (type is { Create: null, Collection: not { IsFilledLater: true } }) return true;
        return _filled.Add(value) && type.Members.Where(static member => member.MayFill).DistinctBy(static member => member.Member)
            .All(member => member.InitialIn(value) is not { } initial || TryAdd(initial, types.Of(initial.GetType())));
    }

    private static bool IsConstant(object value, Type type) => value is Array array
        ? array.Length == 0
        : type.Namespace == "System.Collections.Immutable" || MemberReflection.Fields(type).Length == 0
            || (StateModel.IsFramework(type) && type.Name.Contains("Comparer", StringComparison.Ordinal));

    // The code of an odd object can change all that its fields lead to, such as its owner through an event handler.
    private bool TryAddOdd(object odd)
    {
        HashSet<object> reached = new(ReferenceEqualityComparer.Instance);
        for (Stack<object?> open = new([odd]); open.TryPop(out object? value);)
        {
            if (value is null or string or StringComparer or MemberInfo || value.GetType().IsPrimitive || !reached.Add(value)) continue;
            if (value is Delegate or Pointer or WeakReference || reached.Count > MostValues) return false;
            if (!_filled.Add(value) && !IsConstant(value, value.GetType())) return false;
            if (value is Array items) foreach (object? item in items) open.Push(item);
            else foreach (FieldInfo field in MemberReflection.Fields(value.GetType())) open.Push(field.GetValue(value));
        }

        return true;
    }
}
