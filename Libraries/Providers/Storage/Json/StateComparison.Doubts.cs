using System.Dynamic;
using System.Reflection;
using Newtonsoft.Json.Linq;
using Quorleans.Providers.Shapes;

namespace Quorleans.Providers.Storage.Json;

// Some differences may be meant, as when a converter rounds a number. They give a warning, and the write succeeds.
internal sealed partial class StateComparison
{
    private StateComparison? _tolerant;

    /// <summary>A sentence about each such value. It names only types and members, so a log can omit repetitions.</summary>
    public HashSet<string> Doubts { get; private init; } = [];

    // An object may also be in a member that must be equal. So a tolerated difference must not mark it as visited there.
    private StateComparison Tolerant
    {
        get
        {
            _tolerant ??= new(model) { Doubts = Doubts };
            return _tolerant._tolerant = _tolerant;
        }
    }

    /// <summary>Compares a member that has a converter, or lacks an id, with that of its owner's copy.</summary>
    public void Observe(StateMember member, object? value, object ownersCopy)
    {
        Type owner = member.Info.DeclaringType!;
        if (Holds(() => Tolerant.Compare(value, member.Get(ownersCopy)) is null) || GrainClasses.IsOfOrleans(owner)) return;
        Doubts.Add($"{ClassChange.NameOf(owner)}.{member.Info.Name} is read back with another value. Check its converter or its setter.");
    }

    private static bool Holds(Func<bool> comparison)
    {
        try
        {
            return comparison();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // A getter or an Equals of the application has failed.
            return false;
        }
    }

    private static bool LooksEqual(object state, object copy)
    {
        if (state is JToken token) return JToken.DeepEquals(token, (JToken)copy);
        return state.Equals(copy) || MemberReflection.Fields(state.GetType()).All(IsEqual);

        bool IsEqual(FieldInfo field) => Equals(field.GetValue(state), field.GetValue(copy));
    }

    private void ObserveOpaque(object state, object copy)
    {
        Type type = state.GetType();
        if (Holds(() => LooksEqual(state, copy)) || GrainClasses.IsOfOrleans(type)) return;
        Doubts.Add($"A value of the type {ClassChange.NameOf(type)} does not equal the copy that is read back, and its JSON does not show "
            + "which parts matter. Store its content in ordinary members, or give the type an Equals.");
    }

    private void ObserveVariables(ExpandoObject state, IDictionary<string, object?> copy)
    {
        if (!_visited.Add((state, copy))) return;
        foreach ((string name, object? value) in state)
        {
            if (Holds(() => Tolerant.Compare(value, copy[name]) is null)) continue;
            Doubts.Add($"An ExpandoObject has a variable of the type {value?.GetType().Name}, which is read back with another type or "
                + "value. Use single values, collections, and classes with [GenerateSerializer].");
        }
    }
}
