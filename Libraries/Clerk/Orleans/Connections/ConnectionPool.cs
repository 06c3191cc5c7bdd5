using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Quorleans.Clerk;

/// <summary>Keeps one direct connection to each node, and connects in the background when there is none. Thread-safe.</summary>
/// <typeparam name="T">The kind of connection.</typeparam>
/// <param name="peers">Has the addresses of the nodes, and the certificates.</param>
/// <param name="refusals">Receives the reasons for refused connections.</param>
/// <param name="mostDoublings">How often the pause of 100 ms after a failed attempt is doubled.</param>
/// <param name="connect">Connects to a node, as <see cref="Dialer.ConnectAsync"/> does.</param>
internal sealed class ConnectionPool<T>(
    IPeerDirectory peers, RefusalLog refusals, int mostDoublings, Func<DirectTarget, CancellationToken, Task<T?>> connect) : IDisposable
    where T : OutgoingConnection
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(100), PauseAfterRefusal = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PauseAfterFailedHandshake = TimeSpan.FromSeconds(2);
    private readonly ConcurrentDictionary<string, Slot> _slots = new(StringComparer.Ordinal);
    private readonly CancellationTokenSource _stopping = new();

    /// <summary>Returns the connection to a node; null while there is none.</summary>
    /// <param name="node">The node's name.</param>
    public T? Find(string node)
    {
        if (peers.IsCutOff(node)) return null;
        Slot slot = _slots.GetOrAdd(node, static _ => new Slot());
        if (slot.Connection is { IsOpen: true } connection) return connection;
        if (!_stopping.IsCancellationRequested && slot.TryBegin()) _ = ConnectAsync(node, slot);
        return null;
    }

    /// <summary>Whether the node is cut off, or nothing listened at its port in the last attempt to connect.</summary>
    /// <param name="node">The node's name.</param>
    public bool IsClosed(string node) => peers.IsCutOff(node) || (_slots.TryGetValue(node, out Slot? slot) && slot.WasRefused);

    /// <summary>Ends all connections.</summary>
    public void Dispose()
    {
        _stopping.Cancel();
        foreach (Slot slot in _slots.Values) slot.Connection?.Close();
    }

    // Only the configuration decides whether a connection has TLS. So a failed handshake never leads to a plain connection.
    private DirectTarget? FindTarget(string node)
    {
        ClusterCertificates? certificates = peers.Certificates is { SendsTls: true } own ? own : null;
        if (certificates is null && peers.HasApplicationTls) return null;
        if (peers.FindPeerPort(node) is not { } address) return null;
        return new DirectTarget(node, address, certificates) { ReadPatience = () => peers.Patience };
    }

    private async Task ConnectAsync(string node, Slot slot)
    {
        // The connection's loops outlive the request that opens it.
        Activity.Current = null;
        TimeSpan pause = PauseAfterFailure;
        try
        {
            if (FindTarget(node) is { } target) pause = await ConnectAsync(target, slot).ConfigureAwait(false);
        }
        finally
        {
            slot.End(pause);
        }
    }

    /// <returns>The pause before the next attempt.</returns>
    private async Task<TimeSpan> ConnectAsync(DirectTarget target, Slot slot)
    {
        try
        {
            using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
            limit.CancelAfter(target.Certificates is null ? ConnectTimeout : ConnectTimeout + ClusterCertificates.HandshakeTimeout);
            T? connection = slot.Connection = await connect(target, limit.Token).ConfigureAwait(false);
            (slot.Doublings, slot.WasRefused) = (0, false);
            if (_stopping.IsCancellationRequested) connection?.Close();
            return connection is null ? PauseAfterRefusal : PauseAfterFailure;
        }
        catch (DirectConnectionException refusal) when (!refusal.IsOtherNode)
        {
            Report(target, refusal);
            return PauseAfterRefusal;
        }
        catch (AuthenticationException failure)
        {
            // Another cluster may have taken over the address.
            Report(target, failure);
            peers.ReportUnreachable(target.Node, target.Address);
            return PauseAfterFailedHandshake;
        }
        catch (Exception e)
            when (e is SocketException or DirectConnectionException or OperationCanceledException or ObjectDisposedException)
        {
            // The node is down, paused, or at another address. A later message connects again.
            slot.WasRefused = e is SocketException { SocketErrorCode: SocketError.ConnectionRefused };
            peers.ReportUnreachable(target.Node, target.Address);
            TimeSpan pause = PauseAfterFailure * (1 << slot.Doublings);
            slot.Doublings = Math.Min(slot.Doublings + 1, mostDoublings);
            return pause;
        }
    }

    private void Report(DirectTarget target, Exception cause) =>
        refusals.Report($"the direct connection to node {target.Node} at {target.Address.Authority} failed: {cause.Message.TrimEnd('.')}");

    private sealed class Slot
    {
        private volatile T? _connection;
        private int _isConnecting;
        private long _notBefore;

        public int Doublings { get; set; }

        public bool WasRefused { get; set; }

        public T? Connection
        {
            get => _connection;
            set => _connection = value;
        }

        public bool TryBegin()
        {
            if (Environment.TickCount64 < Volatile.Read(ref _notBefore) || Interlocked.Exchange(ref _isConnecting, 1) != 0) return false;
            // Another attempt may have succeeded since the caller has looked.
            if (_connection is not { IsOpen: true }) return true;
            Volatile.Write(ref _isConnecting, 0);
            return false;
        }

        public void End(TimeSpan pause)
        {
            Volatile.Write(ref _notBefore, Environment.TickCount64 + (long)pause.TotalMilliseconds);
            Volatile.Write(ref _isConnecting, 0);
        }
    }
}
