using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Quorleans.Clerk;

namespace Quorleans.Hosting;

/// <summary>Serves the direct connections of a peer port: makes the handshake, admits or refuses the peer, and runs its session.</summary>
/// <param name="name">This node's name.</param>
/// <param name="peers">Has the cluster's name and id, and the certificates.</param>
/// <param name="service">Has the node and the users.</param>
internal sealed class DirectServer(string name, PeerClient peers, PeerService service)
{
    /// <summary>The maximum number of other nodes' connections. Each has a thread.</summary>
    public const int MaximumRaftSessions = 64;

    /// <summary>The maximum number of clients' connections. Each has a thread. Further clients use grain calls.</summary>
    public const int MaximumClientSessions = 512;

    private readonly HashSet<DirectConnection> _sessions = [];
    private bool _isOver;

    /// <summary>Whether connections may have TLS.</summary>
    public bool HasTls => peers.Certificates is not null;

    /// <summary>Serves a connection until it ends. Called on the connection's own thread.</summary>
    /// <param name="handshake">The connection.</param>
    /// <param name="isTls">Whether it begins with a TLS handshake; otherwise it begins with a greeting.</param>
    public void Serve(PendingHandshakes.Handshake handshake, bool isTls)
    {
        DirectChannel? channel = null;
        DirectConnection? session = null;
        try
        {
            SocketStream stream = new(handshake.Socket);
            channel = new DirectChannel(stream, isTls ? new SslStream(stream) : null);
            bool isNode = channel.Tls is { } tls && Authenticate(tls, handshake);
            byte[] greeting = new byte[DirectProtocol.GreetingBytes];
            channel.Stream.ReadExactly(greeting);
            if (handshake.TryEnd()) session = Admit(channel, greeting, isNode, handshake);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The peer was refused, or has left. An exception that leaves this thread would end the process.
            handshake.Abort(reason: null);
        }

        if (session is not null)
        {
            session.Run();
            lock (_sessions) _sessions.Remove(session);
        }

        channel?.Dispose();
    }

    /// <summary>Ends all sessions, and refuses new ones.</summary>
    public void Stop()
    {
        DirectConnection[] sessions;
        lock (_sessions) (_isOver, sessions) = (true, [.. _sessions]);
        foreach (DirectConnection session in sessions) session.Close();
    }

    /// <returns>Whether the peer has a node's certificate; otherwise it has a client's.</returns>
    private bool Authenticate(SslStream tls, PendingHandshakes.Handshake handshake)
    {
        ClusterCertificates certificates = peers.Certificates!;
        bool isChecked = false;
        SslServerAuthenticationOptions options = new()
        {
            ApplicationProtocols = [DirectProtocol.Alpn],
            ClientCertificateRequired = true,
            RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
            {
                isChecked = true;
                if (certificate is null)
                    peers.Refusals.Report($"{handshake.Peer} connected to port {handshake.Port} without a certificate");
                return certificates.IsClient(certificate, chain);
            },
        };
        certificates.Prepare(options);
        try
        {
            tls.AuthenticateAsServer(options);
        }
        catch (AuthenticationException failure) when (!isChecked)
        {
            string cause = failure.GetBaseException().Message.TrimEnd('.');
            handshake.Abort($"the TLS handshake of {handshake.Peer} at port {handshake.Port} failed ({cause})");
            throw;
        }

        return ClusterCertificates.IsOpenToNode(tls.RemoteCertificate as X509Certificate2);
    }

    // A client that has learned this address from a silo names the cluster by its id.
    private byte[][] GetHellos() => peers.ClusterId is { } id
        ? [ClientCodec.Hello(peers.Configuration.Cluster, name), ClientCodec.Hello(id.ToString(), name)]
        : [ClientCodec.Hello(peers.Configuration.Cluster, name)];

    private DirectConnection? Admit(DirectChannel channel, byte[] greeting, bool isNode, PendingHandshakes.Handshake from)
    {
        bool isRaft = DirectProtocol.RaftGreeting.SequenceEqual(greeting), isPlain = channel.Tls is null;
        string? refusal =
            isPlain && peers.Certificates is { AcceptsPlain: false } ? "without TLS. It needs the cluster's secret or certificates"
            : isPlain && peers.HasApplicationTls ? "without TLS. The application uses Orleans' TLS, so it must use grain calls"
            : !isRaft && !DirectProtocol.ClientGreeting.SequenceEqual(greeting) ? "with an unknown greeting"
            : isRaft && !isPlain && !isNode ? "with a client's certificate. Only a node may send Raft's messages"
            : null;
        if (refusal is null)
        {
            DirectConnection session = isRaft
                ? new RaftSession(channel, service)
                : new ClientSession(channel, GetHellos(), service, isNode);
            int maximum = isRaft ? MaximumRaftSessions : MaximumClientSessions;
            bool isAdded;
            lock (_sessions)
                isAdded = !_isOver && _sessions.Count(other => other is RaftSession == isRaft) < maximum && _sessions.Add(session);
            byte[] response = isRaft ? DirectProtocol.Introduce(peers.ClusterId ?? Guid.Empty, name) : greeting;
            if (isAdded) return Welcome(session, channel, response);
            if (_isOver) return null;
            refusal = FormattableString.Invariant($"while the port has its maximum of {maximum} direct connections of this kind");
        }

        string reason = $"{from.Peer} connected to port {from.Port} {refusal}";
        peers.Refusals.Report(reason);
        channel.Stream.Write(DirectProtocol.Refuse(reason));
        return null;
    }

    // The session is registered, so it must run even if the peer has left. It then ends at once.
    private static DirectConnection Welcome(DirectConnection session, DirectChannel channel, byte[] response)
    {
        try
        {
            channel.Stream.Write(response);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            session.Close();
        }

        return session;
    }
}
