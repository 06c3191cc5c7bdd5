using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Quorleans.Clerk;

/// <summary>Opens direct connections. The connection's own thread connects, makes the handshake, and then receives its messages.</summary>
internal static class Dialer
{
    private const int KeepAliveSeconds = 5;

    /// <summary>Connects to a node.</summary>
    /// <param name="target">The node.</param>
    /// <param name="expected">The node's response to the greeting. It begins with the greeting.</param>
    /// <param name="create">Creates the connection.</param>
    /// <param name="cancellationToken">Cancels the attempt.</param>
    /// <returns>The connection; null if the node has no direct connections, or if this process cannot start a thread.</returns>
    /// <exception cref="SocketException">The node cannot be reached.</exception>
    /// <exception cref="AuthenticationException">The TLS handshake failed.</exception>
    /// <exception cref="DirectConnectionException">The node refuses the connection, or another node answers.</exception>
    /// <exception cref="OperationCanceledException">The attempt was cancelled.</exception>
    public static async Task<T?> ConnectAsync<T>(
        DirectTarget target, byte[] expected, Func<DirectChannel, T> create, CancellationToken cancellationToken)
        where T : DirectConnection
    {
        TaskCompletionSource<T?> connected = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
        // A machine that loses its power closes nothing. Without these, the first requests after a pause would go to it.
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 1);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 3);
        await using CancellationTokenRegistration limit = cancellationToken.Register(() =>
        {
            if (connected.TrySetCanceled(cancellationToken)) SocketStream.Close(socket); // ends the wait of the thread
        });
        if (DirectConnection.TryStartThread($"direct to {target.Node}", Run)) return await connected.Task.ConfigureAwait(false);
        socket.Dispose();
        return null;

        void Run()
        {
            DirectChannel? channel = null;
            T? connection = null;
            try
            {
                channel = Open(socket, target);
                if (Greet(channel, target, expected)) connection = create(channel);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // An exception that leaves this thread would end the process. A cancellation may close the socket at any moment.
                connected.TrySetException(e);
            }

            if (connected.TrySetResult(connection)) connection?.Run();
            channel?.Dispose();
            socket.Dispose();
        }
    }

    private static DirectChannel Open(Socket socket, DirectTarget target)
    {
        socket.Connect(target.Address.IdnHost, target.Address.Port);
        SocketStream stream = new(socket);
        if (target.Certificates is not { } certificates) return new DirectChannel(stream, null);
        stream.ReadTimeout = (int)ClusterCertificates.HandshakeTimeout.TotalMilliseconds;
        // An earlier version selects HTTP/2. Without that offer, its handshake would fail like one with a wrong certificate.
        List<SslApplicationProtocol> offers = [DirectProtocol.Alpn, SslApplicationProtocol.Http2];
        SslStream tls = certificates.NegotiateAsync(stream, target.Address.IdnHost, offers, default).GetAwaiter().GetResult();
        stream.ReadTimeout = Timeout.Infinite;
        return new DirectChannel(stream, tls);
    }

    private static bool Greet(DirectChannel channel, DirectTarget target, byte[] expected)
    {
        if (channel.Tls is { } tls && tls.NegotiatedApplicationProtocol != DirectProtocol.Alpn) return false;
        int? matching = DirectProtocol.Greet(channel.Stream, expected);
        // In TLS 1.3 the server checks the client's certificate after the client's handshake has ended.
        if (matching is null && target.Certificates is { } certificates)
            throw new AuthenticationException($"it has closed the connection. If this repeats, {certificates.DescribeRefusal()}");
        if (matching >= DirectProtocol.GreetingBytes && matching < expected.Length)
            throw new DirectConnectionException($"it is not {target.Node} of this cluster") { IsOtherNode = true };
        return matching == expected.Length;
    }
}

/// <summary>The node to which a direct connection is opened.</summary>
/// <param name="Node">Its name.</param>
/// <param name="Address">Its peer port. A host name is resolved.</param>
/// <param name="Certificates">The certificates for TLS; null for a plain connection.</param>
internal sealed record DirectTarget(string Node, Uri Address, ClusterCertificates? Certificates = null)
{
    /// <summary>Returns the current <see cref="IPeerDirectory.Patience"/>.</summary>
    public Func<TimeSpan> ReadPatience { get; init; } = static () => TimeSpan.Zero;

    /// <summary>The clock that measures the node's silence.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;
}
