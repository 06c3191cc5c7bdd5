using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;

namespace Quorleans.Hosting;

/// <summary>
/// Accepts the connections to a peer port. A connection that begins with the greeting of a link gets a thread of its own. All others are passed to the HTTP server.
/// The first bytes are read without an asynchronous operation. Otherwise the runtime would continue to watch the socket, and wake a thread for each message.
/// </summary>
/// <param name="kinds">The kinds of links.</param>
internal sealed class PeerListener(params IReadOnlyList<LinkKind> kinds) : IConnectionListenerFactory, IConnectionListener
{
    private const int Backlog = 512, KeepAliveSeconds = 60;
    private static readonly TimeSpan GreetingTimeout = TimeSpan.FromSeconds(10), FirstLook = TimeSpan.FromMilliseconds(1), LastLook = TimeSpan.FromMilliseconds(50);

    // Continuations run inline, because the transport's thread already belongs to the pool.
    private readonly SocketConnectionContextFactory _connections = new(new SocketConnectionFactoryOptions { UnsafePreferInlineScheduling = true }, NullLogger.Instance);
    private readonly Channel<ConnectionContext> _others = Channel.CreateUnbounded<ConnectionContext>();
    private readonly Dictionary<PeerLink, LinkKind> _links = [];
    private Socket? _socket;
    private bool _isOver;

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
        _socket = CreateSocket(endpoint);
        try
        {
            _socket.Bind(endpoint);
        }
        catch (SocketException cause)
        {
            _socket.Dispose();
            if (cause.SocketErrorCode == SocketError.AddressAlreadyInUse) throw new AddressInUseException(cause.Message, cause);
            throw;
        }

        _socket.Listen(Backlog);
        EndPoint = _socket.LocalEndPoint!;
        _ = ListenAsync(_socket);
        return new ValueTask<IConnectionListener>(this);
    }

    /// <inheritdoc/>
    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
        await _others.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false) && _others.Reader.TryRead(out ConnectionContext? next) ? next : null;

    /// <inheritdoc/>
    public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
    {
        PeerLink[] links;
        lock (_links)
        {
            _isOver = true;
            links = [.. _links.Keys];
        }

        _socket?.Dispose(); // null if the server ends before it has started
        _others.Writer.TryComplete();
        foreach (PeerLink link in links) link.Close();
        return ValueTask.CompletedTask;
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => UnbindAsync();

    private async Task ListenAsync(Socket socket)
    {
        while (true)
        {
            try
            {
                _ = SortAsync(await socket.AcceptAsync().ConfigureAwait(false));
            }
            catch (ObjectDisposedException)
            {
                return;
            }
            catch (SocketException e)
            {
                if (e.SocketErrorCode == SocketError.OperationAborted) return;
                // The peer has closed the connection, or the process has too many open files.
                await Task.Delay(LastLook).ConfigureAwait(false);
            }
        }
    }

    private async Task SortAsync(Socket socket)
    {
        try
        {
            if (await ReadKindAsync(socket).ConfigureAwait(false) is { } kind) StartLink(socket, kind);
            else if (!_others.Writer.TryWrite(_connections.Create(socket))) socket.Dispose();
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            socket.Dispose(); // the peer has closed the connection
        }
    }

    private void StartLink(Socket socket, LinkKind kind)
    {
        socket.Receive(stackalloc byte[PeerLink.Greeting.Length]);
        socket.Send(kind.Answer());
        // Ends the links of clients that have vanished.
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveSeconds);
        PeerLink link = kind.Create(socket, Remove);
        bool isWelcome;
        lock (_links) isWelcome = !_isOver && _links.Values.Count(other => other == kind) < kind.Maximum && _links.TryAdd(link, kind);
        try
        {
            if (isWelcome) PeerLink.Start(kind.Thread, link.Run);
            else link.Close();
        }
        catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
        {
            link.Close(); // the system has no more threads; the client uses Orleans
        }
    }

    private void Remove(PeerLink link)
    {
        lock (_links) _links.Remove(link);
    }

    /// <summary>Returns the kind of link that the first bytes ask for; null for HTTP. A silent connection is passed to the HTTP server, which has its own timeout.</summary>
    private async Task<LinkKind?> ReadKindAsync(Socket socket)
    {
        long start = Environment.TickCount64;
        byte[] first = new byte[PeerLink.Greeting.Length];
        for (TimeSpan pause = FirstLook; Environment.TickCount64 - start < GreetingTimeout.TotalMilliseconds; pause = pause * 2 < LastLook ? pause * 2 : LastLook)
        {
            if (socket.Poll(TimeSpan.Zero, SelectMode.SelectRead))
            {
                int count = socket.Receive(first, SocketFlags.Peek);
                LinkKind? kind = count == 0 ? null : kinds.FirstOrDefault(kind => kind.Greeting.AsSpan().StartsWith(first.AsSpan(0, count)));
                if (kind is null || count == first.Length) return kind;
            }

            await Task.Delay(pause).ConfigureAwait(false);
        }

        return null;
    }
}

/// <summary>A kind of link that a peer port accepts.</summary>
/// <param name="Greeting">The client's first bytes, as many as in <see cref="PeerLink.Greeting"/>.</param>
/// <param name="Answer">Returns the answer to the greeting.</param>
/// <param name="Create">Creates the server's side of a connection. It calls the function when the link has ended.</param>
/// <param name="Thread">The name of its thread.</param>
/// <param name="Maximum">The maximum number at the same time.</param>
internal sealed record LinkKind(byte[] Greeting, Func<byte[]> Answer, Func<Socket, Action<PeerLink>, PeerLink> Create, string Thread, int Maximum);
