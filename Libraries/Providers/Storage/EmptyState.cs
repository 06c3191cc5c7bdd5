using Orleans.Serialization.Serializers;

namespace Quorleans.Providers.Storage;

/// <summary>Creates the value of a state that is missing, cleared, or stored as null.</summary>
internal static class EmptyState
{
    /// <summary>Uses Orleans' activator, as its own providers do, except for the types for which the default activator throws.</summary>
    /// <returns>An empty string or array for these types. Null for a nullable value type, an interface or an abstract class.</returns>
    public static T Create<T>(IActivatorProvider activators)
    {
        Type type = typeof(T);
        if (Nullable.GetUnderlyingType(type) is not null) return default!;
        var activator = activators.GetActivator<T>();

        // An application may have registered its own activator for any of these types.
        if (activator.GetType().Assembly != typeof(IActivatorProvider).Assembly) return activator.Create();
        if (type == typeof(string)) return (T)(object)"";
        if (type.IsArray) return (T)(object)Array.CreateInstanceFromArrayType(type, new int[type.GetArrayRank()]);

        // Orleans' activator leaves these uninitialized.
        if (type.Namespace == "System.Collections.Immutable"
            && (type.GetField("Empty")?.GetValue(null) ?? type.GetProperty("Empty")?.GetValue(null)) is T empty)
        {
            return empty;
        }

        return type.IsAbstract ? default! : activator.Create();
    }
}
