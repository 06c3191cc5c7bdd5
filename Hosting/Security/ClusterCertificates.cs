using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.Logging;

namespace Quorleans.Hosting;

/// <summary>
/// The certificates of this process, and its TLS handshakes. New files are used from the next connection on, without a restart.
/// </summary>
internal sealed partial class ClusterCertificates
{
    private const string Renew = "Samples/cluster/make-certs.sh makes a new one";
    private static readonly TimeSpan LogAgain = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LookAgain = TimeSpan.FromSeconds(1);
    private readonly TlsConfiguration _files;
    private readonly TimeProvider _time;
    private readonly Lock _lock = new();
    private volatile Loaded _loaded;
    private long _lookedAt;
    private long? _loggedAt;

    /// <summary>Reads the files.</summary>
    /// <exception cref="ClusterException">A file is missing or wrong.</exception>
    public ClusterCertificates(TlsConfiguration files, TimeProvider time)
    {
        (_files, _time) = (files.ForClient(), time);
        _loaded = Load(Stamp());
        _lookedAt = time.GetTimestamp();
    }

    /// <summary>The certificate of this process, with its key.</summary>
    public X509Certificate2 Own => Current().Own;

    /// <summary>The time at which the certificate of this process, or the first of its authorities, expires.</summary>
    public DateTimeOffset Expiry => Current().Expiry;

    /// <summary>The file with the certificate of this process.</summary>
    public string OwnFile => _files.Certificate;

    /// <summary>Receives the reasons for refused certificates, one in ten seconds at most.</summary>
    public ILogger? Logger { get; set; }

    /// <summary>Whether a certificate is valid and belongs to a node of this cluster.</summary>
    /// <param name="certificate">The certificate.</param>
    /// <param name="chain">The handshake's chain, which has the intermediate certificates that the peer has sent.</param>
    public bool IsNode(X509Certificate? certificate, X509Chain? chain = null) =>
        Check(certificate, chain, CertificateTrust.ServerUsage) is null;

    /// <summary>Whether a certificate is valid and belongs to a client or a node of this cluster.</summary>
    /// <param name="certificate">The certificate.</param>
    /// <param name="chain">The handshake's chain, which has the intermediate certificates that the peer has sent.</param>
    public bool IsClient(X509Certificate? certificate, X509Chain? chain = null) =>
        Check(certificate, chain, CertificateTrust.ClientUsage) is null;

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
    public async Task<SslStream> AuthenticateAsync(
        Stream connection, string host, SslApplicationProtocol? protocol, CancellationToken cancellationToken)
    {
        (bool isAnswered, string? problem) = (false, null);
        SslClientAuthenticationOptions options = new()
        {
            TargetHost = host,
            ApplicationProtocols = protocol is { } wanted ? [wanted] : null,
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
                    problem is not null ? $"{problem}. This process trusts the authorities in '{_files.Authority}'"
                    : isAnswered ? DescribeRefusal()
                    : $"the TLS handshake failed ({cause.Message.TrimEnd('.')}). Does the node's configuration have \"tls\", too?", cause);
            }
        }
    }

    /// <summary>Explains that a node has refused the certificate of this process, as a sentence without its full stop.</summary>
    public string DescribeRefusal()
    {
        Loaded loaded = Current();
        string? problem = loaded.Trust.FindProblem(loaded.Own, loaded.Intermediates, CertificateTrust.ClientUsage);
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

    /// <summary>Secures a port of Kestrel.</summary>
    /// <param name="port">The port.</param>
    /// <param name="isOpen">Whether a client without a certificate may connect. The application then restricts it.</param>
    public void Secure(ListenOptions port, bool isOpen = false) => port.UseHttps(new HttpsConnectionAdapterOptions
    {
        ServerCertificateSelector = (_, _) => Own,
        ClientCertificateMode = isOpen ? ClientCertificateMode.AllowCertificate : ClientCertificateMode.RequireCertificate,
        ClientCertificateValidation = (certificate, chain, _) => IsClient(certificate, chain),
        OnAuthenticate = (_, tls) => Prepare(tls),
    });

    /// <summary>Makes a server's handshake send the certificate of this process with its intermediate certificates.</summary>
    public void Prepare(SslServerAuthenticationOptions tls)
    {
        (tls.ServerCertificateSelectionCallback, tls.ServerCertificateContext) = (null, Current().Context);
        tls.CertificateChainPolicy = CertificateTrust.OfflinePolicy();
        // A resumed session lacks the peer's intermediate certificates.
        tls.AllowTlsResume = false;
    }

    /// <summary>Makes a client's handshake send the certificate of this process with its intermediate certificates.</summary>
    public void Prepare(SslClientAuthenticationOptions tls)
    {
        (tls.LocalCertificateSelectionCallback, tls.ClientCertificateContext) = (null, Current().Context);
        tls.CertificateChainPolicy = CertificateTrust.OfflinePolicy();
        tls.AllowTlsResume = false;
    }

    private string? Check(X509Certificate? certificate, X509Chain? chain, string usage)
    {
        if (certificate is null) return "the peer has sent no certificate";
        X509Certificate2 given = certificate as X509Certificate2 ?? X509CertificateLoader.LoadCertificate(certificate.GetRawCertData());
        string? problem = Current().Trust.FindProblem(given, chain?.ChainPolicy.ExtraStore ?? [], usage);
        if (problem is not null && Logger is { } logger && MayLog()) LogRefused(logger, problem);
        return problem;
    }

    private bool MayLog()
    {
        lock (_lock)
        {
            if (_loggedAt is { } last && _time.GetElapsedTime(last) < LogAgain) return false;
            _loggedAt = _time.GetTimestamp();
            return true;
        }
    }

    private Loaded Current()
    {
        Loaded loaded = _loaded;
        if (_time.GetElapsedTime(Volatile.Read(ref _lookedAt)) < LookAgain) return loaded;
        lock (_lock)
        {
            Volatile.Write(ref _lookedAt, _time.GetTimestamp());
            string stamp = Stamp();
            if (stamp == _loaded.Stamp) return _loaded;
            try
            {
                return _loaded = Load(stamp);
            }
            catch (ClusterException)
            {
                // The files are being replaced one after the other. The next check finds a matching pair.
                return _loaded;
            }
        }
    }

    private string Stamp() => $"{StampOf(_files.Authority)}|{StampOf(_files.Certificate)}|{StampOf(_files.Key)}";

    // Secrets of Kubernetes are links by way of a folder that is a link, too. Only the content shows every change.
    private static string StampOf(string path)
    {
        try
        {
            return Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path)));
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            // It is being replaced.
            return "";
        }
    }

    private Loaded Load(string stamp)
    {
        string path = _files.Authority;
        try
        {
            X509Certificate2Collection authorities = [];
            authorities.ImportFromPemFile(path);
            if (authorities.Count == 0) throw new CryptographicException("it holds no certificate.");
            path = _files.Certificate;
            using X509Certificate2 pem = X509Certificate2.CreateFromPemFile(path, _files.Key);
            // Windows cannot use a key in TLS that was never in a key store.
            X509Certificate2 own = X509CertificateLoader.LoadPkcs12(pem.Export(X509ContentType.Pfx), null);
            X509Certificate2Collection intermediates = [];
            intermediates.ImportFromPemFile(path);
            intermediates.RemoveAt(0);
            SslStreamCertificateContext context = SslStreamCertificateContext.Create(
                own, [.. intermediates, .. authorities], offline: true, SslCertificateTrust.CreateForX509Collection(authorities));
            CertificateTrust trust = new(authorities);
            return new Loaded(stamp, own, intermediates, context, trust, trust.FindExpiry(own, intermediates));
        }
        // An ArgumentException says that the key belongs to another certificate.
        catch (Exception cause) when (cause is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            string problem = cause is FileNotFoundException or DirectoryNotFoundException ? "it does not exist, or its key does not" : cause.Message.TrimEnd('.');
            throw new ClusterException(ClusterError.Configuration, $"The certificate '{path}' cannot be used: {problem}. Samples/cluster/make-certs.sh makes certificates; \"tls\" in the configuration names them.", cause);
        }
    }

    [LoggerMessage(100, LogLevel.Warning, "A TLS connection was refused: {Problem}.")]
    private static partial void LogRefused(ILogger logger, string problem);

    private sealed record Loaded(
        string Stamp, X509Certificate2 Own, X509Certificate2Collection Intermediates, SslStreamCertificateContext Context,
        CertificateTrust Trust, DateTimeOffset Expiry);
}
