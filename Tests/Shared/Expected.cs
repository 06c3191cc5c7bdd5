using System.Net.Sockets;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;

namespace Quorleans.Tests.Shared;

/// <summary>The exceptions that a caller of <see cref="Eventually"/> can name as signs that its condition does not hold yet.</summary>
internal static class Expected
{
    /// <summary>An exception of one type.</summary>
    public static bool Of<T>(Exception e) where T : Exception => e is T;

    /// <summary>An HTTP request that is refused, cut off or late, or whose response has an error status.</summary>
    public static bool FailedRequest(Exception e) =>
        e is HttpRequestException or HttpIOException or SocketException or TaskCanceledException { InnerException: TimeoutException };

    /// <summary>A grain call that is late, or whose silo is down. Exceptions that the grain's own code throws are not among them.</summary>
    public static bool FailedCall(Exception e) =>
        e is TimeoutException or NodeUnavailableException
        || (e is OrleansException && e.GetType().Namespace!.StartsWith("Orleans", StringComparison.Ordinal));

    /// <summary>A store, shard controller or job coordinator that does not respond in time, for example during an election.</summary>
    public static bool NoResponse(Exception e) =>
        e is ClerkException { Error: ClerkError.DeadlineExceeded or ClerkError.Busy }
        || (e is ShardControllerException or JobsException && e.Message.Contains("does not answer", StringComparison.Ordinal));
}
