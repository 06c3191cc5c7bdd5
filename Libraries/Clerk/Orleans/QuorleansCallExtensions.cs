using System.Collections.Concurrent;

namespace Orleans;

/// <summary>Lets a grain call filter recognize the calls of the store.</summary>
public static class QuorleansCallExtensions
{
    private static readonly ConcurrentDictionary<Type, bool> Types = new();

    /// <summary>
    /// Whether an incoming or outgoing call goes to one of Quorleans' own grains. Such calls carry no user, and a filter must let them
    /// pass. The caller may be a silo, or a client with an <c>IClerk</c> or with streams.
    /// </summary>
    public static bool IsQuorleansCall(this IGrainCallContext call)
    {
        ArgumentNullException.ThrowIfNull(call);
        return IsOwn(call.Request.GetInterfaceType());
    }

    /// <summary>Whether a type is the store's. An application's namespaces may begin with Quorleans, too.</summary>
    internal static bool IsOwn(Type type) => Types.GetOrAdd(type, static one => one.Assembly.GetName().Name
        is "Quorleans.GrainInterfaces" or "Quorleans.Clerk" or "Quorleans.Grains" or "Quorleans.Hosting" or "Quorleans.Providers"
        or "Quorleans.Testing");
}
