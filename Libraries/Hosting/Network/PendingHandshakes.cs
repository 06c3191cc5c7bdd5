using System.Net;
using System.Net.Sockets;
using Quorleans.Clerk;

namespace Quorleans.Hosting;

/// <summary>
/// The connections of a peer port that have not completed their handshake and greeting. Their time and their number are limited. At the
/// maximum the oldest one ends, so stalled connections cannot keep new ones out. Thread-safe.
/// </summary>
/// <param name="refusals">Receives the reasons for ended connections.</param>
/// <param name="time">The clock.</param>
internal sealed class PendingHandshakes(RefusalLog refusals, TimeProvider time)
{
    /// <summary>The maximum number. Each TLS handshake has a thread.</summary>
    public const int Maximum = 256;

    private readonly List<Handshake> _pending = [];

    /// <summary>Registers an accepted connection.</summary>
    public Handshake Begin(Socket socket)
    {
        Handshake begun = new(this, socket);
        Handshake? oldest;
        lock (_pending)
        {
            oldest = _pending.Count >= Maximum ? _pending[0] : null;
            _pending.Add(begun);
            begun.Timer = time.CreateTimer(_ => Expire(begun), null, ClusterCertificates.HandshakeTimeout, Timeout.InfiniteTimeSpan);
        }

        oldest?.Abort(FormattableString.Invariant($"port {oldest.Port} has {Maximum} unfinished handshakes, so it ends the oldest one"));
        return begun;
    }

    /// <summary>Closes all connections.</summary>
    public void AbortAll()
    {
        Handshake[] all;
        lock (_pending) all = [.. _pending];
        foreach (Handshake handshake in all) handshake.Abort(reason: null);
    }

    // A connection that sends nothing is a probe of the port.
    private static void Expire(Handshake handshake) => handshake.Abort(!handshake.HasSent ? null : FormattableString.Invariant(
        $"the handshake of {handshake.Peer} at port {handshake.Port} did not end within {ClusterCertificates.HandshakeTimeout.Seconds} s"));

    private bool Remove(Handshake handshake, string? reason)
    {
        lock (_pending)
        {
            if (!_pending.Remove(handshake)) return false;
        }

        handshake.Timer?.Dispose();
        if (reason is not null) refusals.Report(reason);
        return true;
    }

    /// <summary>One of the connections.</summary>
    internal sealed class Handshake(PendingHandshakes owner, Socket socket)
    {
        public Socket Socket { get; } = socket;

        /// <summary>The peer's address, for messages.</summary>
        public string Peer { get; } = (socket.RemoteEndPoint as IPEndPoint)?.Address.ToString() ?? "a peer";

        /// <summary>The port at which it was accepted.</summary>
        public int? Port { get; } = (socket.LocalEndPoint as IPEndPoint)?.Port;

        /// <summary>Whether the peer has sent any bytes.</summary>
        public bool HasSent { get; set; }

        public ITimer? Timer { get; set; }

        /// <summary>Passes the connection on to the caller. Returns false if it was aborted.</summary>
        public bool TryEnd() => owner.Remove(this, reason: null);

        /// <summary>Closes the connection, unless the handshake has ended.</summary>
        /// <param name="reason">The reason for the log, or null.</param>
        public void Abort(string? reason)
        {
            if (owner.Remove(this, reason)) SocketStream.Close(Socket);
        }
    }
}
