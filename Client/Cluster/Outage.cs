using System.Net;
using Quorleans.Clerk;

namespace Quorleans.Client;

/// <summary>Recognizes that a whole cluster has gone away after the CLI connected to it.</summary>
internal static class Outage
{
    /// <summary>Whether an outage can cause a failure, and would explain it completely.</summary>
    public static bool MayExplain(Exception failure) => failure switch
    {
        ClerkException clerk => clerk is { Error: ClerkError.DeadlineExceeded, InnerException: null },
        ShardControllerException or MembershipException or JobsException or TimeoutException or OrleansException => true,

        // A command's own message has facts that must not be lost, such as the number of keys that it has written.
        ClientException { InnerException: { } cause } => failure.Message == cause.Message && MayExplain(cause),
        _ => false,
    };

    /// <summary>Tries to connect to each gateway.</summary>
    /// <returns>The error message if none accepts; otherwise null.</returns>
    public static async Task<string?> FindAsync(DnsEndPoint[] gateways, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (gateways.Length == 0) return null;
        (IPEndPoint[] found, _) = await new GatewayAddresses(() => gateways).ResolveAsync(cancellationToken);
        if (await OrleansConnector.AnyAcceptsAsync(found, timeout, cancellationToken)) return null;
        IEnumerable<string> addresses =
            from gateway in gateways
            group gateway.Port by gateway.Host into ports
            from range in NumberRanges.Of(ports, " to ")
            select ports.Key.Contains(':', StringComparison.Ordinal) ? $"[{ports.Key}]:{range}" : $"{ports.Key}:{range}";
        return $"No node answers at {string.Join(", ", addresses)}.";
    }
}
