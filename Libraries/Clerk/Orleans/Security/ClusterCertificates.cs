using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Quorleans.Hosting;

namespace Quorleans;

/// <summary>
/// The certificates of this process, from files or from the cluster's secret, and its TLS handshakes. New files are used from the next
/// connection on, without a restart.
/// </summary>
internal sealed partial class ClusterCertificates
{
    /// <summary>The time that a peer has for its part of a handshake.</summary>
    public static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(5);

    private const string Renew = "Samples/cluster/make-certs.sh makes a new one";
    private readonly TlsConfiguration? _files;
    private readonly Func<OwnCertificate> _current;
    private int _hasReported;

    /// <summary>Reads the certificates from files.</summary>
    /// <exception cref="ClusterException">A file is missing or wrong.</exception>
    public ClusterCertificates(TlsConfiguration files, TimeProvider time)
    {
        _files = files.ForClient();
        (_current, Refusals) = (new CertificateFiles(_files, time).Current, new RefusalLog(time));
    }

    /// <summary>Issues a certificate from the cluster's secret.</summary>
    /// <param name="secret">The secret.</param>
    /// <param name="isNode">Whether this process is a silo; otherwise it is a client.</param>
    /// <param name="time">The clock.</param>
    public ClusterCertificates(ClusterSecret secret, bool isNode, TimeProvider time)
    {
        using X509Certificate2 issued = secret.Issue(isNode ? "silo" : "client", isNode);
        OwnCertificate own = new(issued, [], secret.GetAuthorities());
        (_current, Refusals, Secret) = (() => own, new RefusalLog(time), secret);
    }

    /// <summary>The cluster's secret; null if the certificates come from files.</summary>
    public ClusterSecret? Secret { get; }

    /// <summary>The mode of this process. Default: <see cref="TlsMode.Require"/>.</summary>
    public TlsMode Mode { get; init; }

    /// <summary>Whether this process opens its connections with TLS.</summary>
    public bool SendsTls => Mode != TlsMode.Allow;

    /// <summary>Whether this process accepts connections without TLS. Their peers may do everything.</summary>
    public bool AcceptsPlain => Mode != TlsMode.Require;

    /// <summary>The certificate of this process, with its key.</summary>
    public X509Certificate2 Own => _current().Certificate;

    /// <summary>The time at which the certificate of this process, or the first of its authorities, expires.</summary>
    public DateTimeOffset Expiry => _current().Expiry;

    /// <summary>The file with the certificate of this process; null if the certificate comes from the secret.</summary>
    public string? OwnFile => _files?.Certificate;

    /// <summary>Receives the reasons for refused connections.</summary>
    public RefusalLog Refusals { get; }

    /// <summary>Sets the log for refusals unless there is one, and reports a weak secret once.</summary>
    public void ReportTo(ILogger logger)
    {
        Refusals.Logger ??= logger;
        if (Secret is { IsWeak: true } && Interlocked.Exchange(ref _hasReported, 1) == 0) LogWeakSecret(logger, ClusterSecret.HowToRotate);
    }

    /// <summary>Whether a certificate is valid and belongs to a node of this cluster.</summary>
    /// <param name="certificate">The certificate.</param>
    /// <param name="chain">The handshake's chain, which has the intermediate certificates that the peer has sent.</param>
    public bool IsNode(X509Certificate? certificate, X509Chain? chain = null) =>
        Check(certificate, chain, CertificateTrust.ServerUsage) is null;

    /// <summary>Whether a certificate is valid and belongs to a client or a node of this cluster.</summary>
    /// <param name="certificate">The certificate.</param>
    /// <param name="chain">The handshake's chain, which has the intermediate certificates that the peer has sent.</param>
    /// <remarks>A certificate with a node's usage must be a node's, because <see cref="IsOpenToNode"/> looks only at the usage.</remarks>
    public bool IsClient(X509Certificate? certificate, X509Chain? chain = null) =>
        Check(certificate, chain, CertificateTrust.ClientUsage) is null
        && (!IsOpenToNode(certificate as X509Certificate2) || IsNode(certificate, chain));

    /// <summary>Whether the certificate of an open connection, which the handshake has checked, belongs to a node.</summary>
    public static bool IsOpenToNode(X509Certificate2? certificate) =>
        certificate is not null && CertificateTrust.HasUsage(certificate, CertificateTrust.ServerUsage);

    /// <summary>Opens a TCP connection.</summary>
    /// <exception cref="SocketException">The port cannot be reached.</exception>
    public static async Task<NetworkStream> ConnectAsync(DnsEndPoint port, CancellationToken cancellationToken)
    {
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(port, cancellationToken).ConfigureAwait(false);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Makes the client's handshake with a node.</summary>
    /// <param name="connection">The connection. It is closed if the handshake fails.</param>
    /// <param name="host">The node's host.</param>
    /// <param name="protocol">The application protocol, or null.</param>
    /// <param name="cancellationToken">Cancels the handshake.</param>
    /// <exception cref="AuthenticationException">The handshake failed. The message names the cause.</exception>
    public Task<SslStream> AuthenticateAsync(
        Stream connection, string host, SslApplicationProtocol? protocol, CancellationToken cancellationToken) =>
        NegotiateAsync(connection, host, protocol is { } wanted ? [wanted] : null, cancellationToken);

    /// <summary>Makes the client's handshake like <see cref="AuthenticateAsync"/>, and offers several application protocols.</summary>
    public async Task<SslStream> NegotiateAsync(
        Stream connection, string host, List<SslApplicationProtocol>? protocols, CancellationToken cancellationToken)
    {
        (bool isAnswered, string? problem) = (false, null);
        SslClientAuthenticationOptions options = new()
        {
            TargetHost = host,
            ApplicationProtocols = protocols,
            AllowRenegotiation = false,
            RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
            {
                (isAnswered, problem) = (true, Check(certificate, chain, CertificateTrust.ServerUsage));
                return problem is null;
            },
        };
        Prepare(options);
        SslStream tls = new(connection);
        try
        {
            if (CertificateTrust.FindTimeProblem(Own) is { } dates)
                throw new AuthenticationException($"this process's certificate '{OwnFile}' {dates}. {Renew}");
            await HandshakeAsync().ConfigureAwait(false);
            return tls;
        }
        catch
        {
            await tls.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        async Task HandshakeAsync()
        {
            try
            {
                await tls.AuthenticateAsClientAsync(options, cancellationToken).ConfigureAwait(false);
            }
            catch (Exception cause) when (cause is AuthenticationException or IOException)
            {
                throw new AuthenticationException(
                    problem is not null ? problem + (_files is null ? "" : $". This process trusts the authorities in '{_files.Authority}'")
                    : isAnswered ? DescribeRefusal()
                    : $"the TLS handshake failed ({cause.Message.TrimEnd('.')}). Does the node have the secret or certificates, too?",
                        cause);
            }
        }
    }

    /// <summary>Explains that a node has refused the certificate of this process, as a sentence without its full stop.</summary>
    public string DescribeRefusal()
    {
        if (_files is null) return "it refuses this process's secret. The first secret of each process must be in the list of every other";
        OwnCertificate own = _current();
        string? problem = own.Trust.FindProblem(own.Certificate, own.Intermediates, CertificateTrust.ClientUsage);
        return $"it refuses this process's certificate '{OwnFile}'" + (problem is null ? "; the node's log says why" : $": {problem}");
    }

    /// <summary>Secures the connections of an HTTP client.</summary>
    /// <remarks>The handler's own TLS options are fixed, so they could not follow a renewed chain of certificates.</remarks>
    public void Secure(SocketsHttpHandler handler) => handler.ConnectCallback = async (context, cancellationToken) =>
    {
        NetworkStream connection = await ConnectAsync(context.DnsEndPoint, cancellationToken).ConfigureAwait(false);
        SslApplicationProtocol? protocol = context.InitialRequestMessage.Version.Major == 2 ? SslApplicationProtocol.Http2 : null;
        return await AuthenticateAsync(connection, context.DnsEndPoint.Host, protocol, cancellationToken).ConfigureAwait(false);
    };

    /// <summary>Makes a server's handshake send the certificate of this process with its intermediate certificates.</summary>
    public void Prepare(SslServerAuthenticationOptions tls)
    {
        (tls.ServerCertificateSelectionCallback, tls.ServerCertificateContext) = (null, _current().Context);
        tls.CertificateChainPolicy = CertificateTrust.OfflinePolicy();
        // A resumed session lacks the peer's intermediate certificates.
        tls.AllowTlsResume = false;
    }

    /// <summary>Makes a client's handshake send the certificate of this process with its intermediate certificates.</summary>
    public void Prepare(SslClientAuthenticationOptions tls)
    {
        (tls.LocalCertificateSelectionCallback, tls.ClientCertificateContext) = (null, _current().Context);
        tls.CertificateChainPolicy = CertificateTrust.OfflinePolicy();
        tls.AllowTlsResume = false;
    }

    private string? Check(X509Certificate? certificate, X509Chain? chain, string usage)
    {
        if (certificate is null) return "the peer has sent no certificate";
        X509Certificate2 given = certificate as X509Certificate2 ?? X509CertificateLoader.LoadCertificate(certificate.GetRawCertData());
        string? problem = _current().Trust.FindProblem(given, chain?.ChainPolicy.ExtraStore ?? [], usage);
        if (problem is null) return null;
        if (_files is null && !_current().Trust.HasAuthority(given.Issuer))
            problem = $"the peer has another secret than this process ({problem})";
        Refusals.ReportCertificate(problem);
        return problem;
    }

    [LoggerMessage(9200, LogLevel.Error, "The cluster's secret is not random: it looks like a path, a placeholder or a phrase. Anyone who "
        + "guesses it can read and change all data. A path belongs in the option SecretFile. {Remedy}")]
    private static partial void LogWeakSecret(ILogger logger, string remedy);
}
