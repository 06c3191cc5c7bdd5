using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Quorleans.Clerk;

namespace Quorleans.Hosting;

/// <summary>Lets a client with another ClusterId learn the right one.</summary>
/// <remarks>
/// A gateway queues its id for such a client, and then closes the socket without waiting for the send. So the id is often lost, and on some
/// machines every time. Here the client closes the connection instead, which it does when it has read the id.
/// </remarks>
internal static class RefusedClients
{
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(5);

    /// <summary>Applies to all connections of a silo's gateway.</summary>
    public static void AddTo(IServiceCollection services) => services.Configure<SiloConnectionOptions>(static options =>
        options.ConfigureGatewayInboundConnection(static port => port.Use(
            static next => connection => ServeAsync(next, connection, TimeProvider.System))));

    /// <summary>Serves a connection. Orleans closes it when the task ends.</summary>
    internal static async Task ServeAsync(ConnectionDelegate next, ConnectionContext connection, TimeProvider time)
    {
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        catch (InvalidOperationException e) when (e.Message.Contains(OrleansPrivates.OtherClusterText, StringComparison.Ordinal))
        {
            await Task.Delay(LongestWait, time, connection.ConnectionClosed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }
}
