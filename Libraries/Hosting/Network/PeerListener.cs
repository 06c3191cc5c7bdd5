using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Quorleans.Clerk;

namespace Quorleans.Hosting;

/// <summary>
/// Accepts the connections to a peer port. A direct connection gets a thread of its own, and all others are passed to the HTTP server.
/// The first bytes are read without an asynchronous operation, as <see cref="SocketStream"/> requires.
/// </summary>
/// <param name="direct">Serves the direct connections.</param>
/// <param name="pending">Limits the connections that have not completed their handshake.</param>
internal sealed class PeerListener(DirectServer direct, PendingHandshakes pending) : IConnectionListenerFactory, IConnectionListener
{
    private const int Backlog = 512, KeepAliveSeconds = 60, TlsHeaderBytes = 5, MaximumHelloBytes = 8 << 10;
    private static readonly TimeSpan FirstLook = TimeSpan.FromMilliseconds(1), LastLook = TimeSpan.FromMilliseconds(32);

    // Not every system ends a wait on a socket when the socket is closed.
    private static readonly TimeSpan IdleLook = TimeSpan.FromSeconds(1);

    // Continuations run inline, because the transport's thread already belongs to the pool.
    private readonly SocketConnectionContextFactory _connections =
        new(new SocketConnectionFactoryOptions { UnsafePreferInlineScheduling = true }, NullLogger.Instance);

    private readonly Channel<ConnectionContext> _http = Channel.CreateBounded<ConnectionContext>(Backlog);
    private readonly List<Socket> _sockets = []; // one for each address
    private volatile bool _isUnbound;

    private enum Kind
    {
        Unknown,
        Http,
        Direct,
        DirectWithTls,
    }

    /// <inheritdoc/>
    public EndPoint EndPoint { get; private set; } = null!;

    /// <summary>Creates the socket for an endpoint. On <c>[::]</c> it also accepts IPv4, as those of Orleans and Kestrel do.</summary>
    public static Socket CreateSocket(EndPoint endpoint)
    {
        Socket socket = new(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        if (endpoint is IPEndPoint { Address: var address } && address.Equals(IPAddress.IPv6Any)) socket.DualMode = true;
        return socket;
    }

    /// <inheritdoc/>
    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        Socket socket = CreateSocket(endpoint);
        try
        {
            socket.Bind(endpoint);
        }
        catch (SocketException cause)
        {
            socket.Dispose();
            if (cause.SocketErrorCode == SocketError.AddressAlreadyInUse) throw new AddressInUseException(cause.Message, cause);
            throw;
        }

        lock (_sockets) _sockets.Add(socket);
        socket.Listen(Backlog);
        EndPoint = socket.LocalEndPoint!;
        // The port has its own thread, so that a process with a blocked thread pool still accepts direct connections.
        new Thread(() => Listen(socket)) { IsBackground = true, Name = "peer port" }.UnsafeStart();
        return new ValueTask<IConnectionListener>(this);
    }

    /// <inheritdoc/>
    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        while (await _http.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false))
            if (_http.Reader.TryRead(out ConnectionContext? next)) return next;
        return null;
    }

    /// <inheritdoc/>
    public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
    {
        _isUnbound = true;
        lock (_sockets) _sockets.ForEach(static socket => socket.Dispose());
        _http.Writer.TryComplete();
        pending.AbortAll();
        direct.Stop();
        return ValueTask.CompletedTask;
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => UnbindAsync();

    private void Listen(Socket listener)
    {
        List<PendingHandshakes.Handshake> unsorted = [];
        TimeSpan pause = FirstLook;
        while (!_isUnbound)
        {
            PendingHandshakes.Handshake? accepted = Accept(listener, unsorted.Count > 0 ? pause : IdleLook);
            if (accepted is not null)
            {
                unsorted.Add(accepted);
                pause = FirstLook;
            }
            else if (pause < LastLook)
            {
                pause *= 2;
            }

            // The timeout of a handshake closes its socket, so a silent connection leaves this list, too.
            unsorted.RemoveAll(TrySort);
        }

        foreach (PendingHandshakes.Handshake handshake in unsorted) handshake.Abort(reason: null);
    }

    private PendingHandshakes.Handshake? Accept(Socket listener, TimeSpan timeout)
    {
        Socket? socket = null;
        try
        {
            if (!listener.Poll(timeout, SelectMode.SelectRead)) return null;
            socket = listener.Accept();
            return pending.Begin(socket);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException or InvalidOperationException or OutOfMemoryException)
        {
            // The port is closed, the peer has left, or the process lacks files or memory.
            socket?.Dispose();
            Thread.Sleep(LastLook);
            return null;
        }
    }

    /// <returns>False if too few bytes have arrived to tell the kind of the connection.</returns>
    private bool TrySort(PendingHandshakes.Handshake handshake)
    {
        try
        {
            Kind kind = Peek(handshake);
            if (kind == Kind.Unknown) return false;
            bool isTaken = kind == Kind.Http ? TryPassOn(handshake) : TryServe(handshake, kind == Kind.DirectWithTls);
            if (isTaken) return true;
        }
        catch (Exception)
        {
            // The peer has closed the connection, or its time is over. An exception that leaves this thread would end the process.
        }

        handshake.Abort(reason: null);
        handshake.Socket.Dispose();
        return true;
    }

    private bool TryPassOn(PendingHandshakes.Handshake handshake)
    {
        handshake.Socket.NoDelay = true;
        return handshake.TryEnd() && _http.Writer.TryWrite(_connections.Create(handshake.Socket));
    }

    private bool TryServe(PendingHandshakes.Handshake handshake, bool isTls)
    {
        // Ends the connections of clients that have vanished.
        handshake.Socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        handshake.Socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveSeconds);
        return DirectConnection.TryStartThread("direct session", () => direct.Serve(handshake, isTls));
    }

    /// <summary>Looks at the bytes that have arrived, and leaves them in the socket.</summary>
    private Kind Peek(PendingHandshakes.Handshake handshake)
    {
        if (!handshake.Socket.Poll(TimeSpan.Zero, SelectMode.SelectRead)) return Kind.Unknown;
        Span<byte> first = stackalloc byte[MaximumHelloBytes];
        first = first[..handshake.Socket.Receive(first, SocketFlags.Peek)];
        if (first.IsEmpty) throw new EndOfStreamException();
        handshake.HasSent = true;
        if (first[0] == 0x16 && direct.HasTls)
        {
            // The first record of TLS lists the application protocols in clear text. The handshake then negotiates them properly.
            if (first.IndexOf(DirectProtocol.Alpn.Protocol.Span) >= 0) return Kind.DirectWithTls;
            int length = TlsHeaderBytes + (first.Length < TlsHeaderBytes ? 0 : BinaryPrimitives.ReadUInt16BigEndian(first[3..]));
            return first.Length < Math.Min(length, MaximumHelloBytes) ? Kind.Unknown : Kind.Http;
        }

        first = first[..Math.Min(first.Length, DirectProtocol.GreetingBytes)];
        if (!DirectProtocol.RaftGreeting.StartsWith(first) && !DirectProtocol.ClientGreeting.StartsWith(first)) return Kind.Http;
        return first.Length == DirectProtocol.GreetingBytes ? Kind.Direct : Kind.Unknown;
    }
}
