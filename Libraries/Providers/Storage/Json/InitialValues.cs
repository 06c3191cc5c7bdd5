using System.Runtime.CompilerServices;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Finds out which initial values a read may fill, by comparing two new objects of a type.</summary>
/// <remarks>
/// Filling keeps what the constructor has connected, such as event handlers and read-only views of a list. But in
/// <c>Roles { get; set; } = Defaults.Roles</c> it would change the default of all grains, so such a value is replaced.
/// </remarks>
internal static class InitialValues
{
    /// <summary>Sets <see cref="StateMember.Initial"/>, and finds the members of the role <see cref="MemberRole.Filled"/>.</summary>
    public static void Find(Type type, JsonObjectContract contract, List<StateMember> members)
    {
        // Json.NET replaces the members that it can set in an object with parameters.
        StateMember[] candidates = [.. members.Where(member => !member.Type.IsValueType && member.Type != typeof(string)
            && !member.IsParameter && !(StateModel.HasParameters(contract) && member.Original.Writable && !member.IsHidden))];
        if (candidates.Length == 0 || type.IsAbstract) return;
        object first = Create(type, contract), second = Create(type, contract);
        Dictionary<object, StateMember> stored = new(ReferenceEqualityComparer.Instance);
        foreach (StateMember member in candidates.OrderBy(static member => member.Role != MemberRole.Stored))
        {
            object? value = Probe(member, first, second);
            StateMember? other = value is null ? null : stored.GetValueOrDefault(value);
            if (member.Role != MemberRole.Stored)
            {
                // Records of Orleans' serializer have the items of a hidden member only under the name of its public view.
                bool isOnlySource = member.Initial == InitialValue.Own && other is null or { IsHidden: true };
                if (isOnlySource || member is { Initial: InitialValue.None, Setter: not null }) member.Role = MemberRole.Filled;
            }
            else if (other is not null) member.Initial = other.Initial = InitialValue.Foreign;
            else if (value is not null) stored.Add(value, member);
        }
    }

    private static object? Probe(StateMember member, object first, object second)
    {
        try
        {
            if (member.Get(first) is not { } value) return null;
            bool isOwn = ReferenceEquals(value, member.Get(first)) && !ReferenceEquals(value, member.Get(second));
            (member.Initial, member.InitialType) = (isOwn ? InitialValue.Own : InitialValue.Foreign, value.GetType());
            return value;
        }
        catch (JsonSerializationException)
        {
            // A getter such as "First => Items[0]" fails in an empty object.
            member.Initial = InitialValue.Foreign;
            return null;
        }
    }

    private static object Create(Type type, JsonObjectContract contract)
    {
        object?[] arguments = new object?[contract.CreatorParameters.Count];
        try
        {
            if (contract.OverrideCreator is { } chosen) return chosen(arguments);
            if (contract.DefaultCreator is { } plain) return plain();
            if (arguments.Length > 0) return type.GetConstructors()[0].Invoke(arguments);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The constructor checks its arguments.
        }

        return RuntimeHelpers.GetUninitializedObject(type);
    }
}
