using System.Reflection;

namespace Quorleans.Clerk;

/// <summary>Replaces grain call filters in the lists of Orleans' runtime. Only before the silo or client starts.</summary>
/// <remarks>Registrations cannot do that, because an application may add its filters after the store.</remarks>
internal static class FilterLists
{
    /// <summary>Replaces each outgoing filter. Returns false if Orleans has changed the list.</summary>
    public static bool ReplaceOutgoing(IServiceProvider services, Func<IOutgoingGrainCallFilter, IOutgoingGrainCallFilter> replace) =>
        Replace(OrleansPrivates.OutgoingFilters, services.GetService(typeof(IGrainReferenceRuntime)), replace);

    /// <summary>Replaces each incoming filter of a silo. Returns false if Orleans has changed the list.</summary>
    public static bool ReplaceIncoming(IServiceProvider silo, Func<IIncomingGrainCallFilter, IIncomingGrainCallFilter> replace) =>
        OrleansPrivates.IncomingFilters.Found?.DeclaringType is { } runtime
        && Replace(OrleansPrivates.IncomingFilters, silo.GetService(runtime), replace);

    private static bool Replace<T>(PrivateMember list, object? owner, Func<T, T> replace)
    {
        if ((list.In(owner?.GetType()) as FieldInfo)?.GetValue(owner) is not IList<T> filters) return false;
        for (int i = 0; i < filters.Count; i++) filters[i] = replace(filters[i]);
        return true;
    }
}
