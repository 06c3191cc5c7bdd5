using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace Quorleans.Hosting;

/// <summary>
/// The certificates of this process, and the checks of others. New files are used from the next connection on, without a restart.
/// </summary>
/// <remarks>
/// The authority signs for one cluster only, so a certificate's usage decides what its owner may do:
/// <code>
/// server and client authentication   a node
/// client authentication              a client: it may use the gateways and pages, not the ports between nodes
/// </code>
/// Names and addresses are not compared, because nodes may move.
/// </remarks>
internal sealed class ClusterCertificates
{
    private const string ServerUsage = "1.3.6.1.5.5.7.3.1", ClientUsage = "1.3.6.1.5.5.7.3.2";
    private static readonly TimeSpan LookAgain = TimeSpan.FromSeconds(1);
    private readonly TlsConfiguration _files;
    private readonly TimeProvider _time;
    private readonly Lock _lock = new();
    private volatile Loaded _loaded;
    private long _lookedAt;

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

    /// <summary>Whether a certificate is valid and belongs to a node of this cluster.</summary>
    public bool IsNode(X509Certificate? certificate) => IsTrusted(certificate, ServerUsage);

    /// <summary>Whether a certificate is valid and belongs to a client or a node of this cluster.</summary>
    public bool IsClient(X509Certificate? certificate) => IsTrusted(certificate, ClientUsage);

    /// <summary>Whether the certificate of an open connection, which the handshake has checked, belongs to a node.</summary>
    public static bool IsOpenToNode(X509Certificate2? certificate) => certificate is not null && HasUsage(certificate, ServerUsage);

    /// <summary>The TLS options of connections to nodes.</summary>
    public SslClientAuthenticationOptions Outgoing() => new()
    {
        LocalCertificateSelectionCallback = (_, _, _, _, _) => Own,
        RemoteCertificateValidationCallback = (_, certificate, _, _) => IsNode(certificate),
        CertificateChainPolicy = OfflinePolicy(),
    };

    /// <summary>A policy that uses neither the system's authorities nor the network.</summary>
    /// <remarks>A handshake builds a chain before it calls our check. By default, it would load all authorities of the system and download from addresses in the peer's certificate.</remarks>
    public static X509ChainPolicy OfflinePolicy() => new() { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };

    /// <summary>Secures a port of Kestrel.</summary>
    /// <param name="port">The port.</param>
    /// <param name="isOpen">Whether a client without a certificate may connect. The application then restricts it.</param>
    public void Secure(ListenOptions port, bool isOpen = false) => port.UseHttps(new HttpsConnectionAdapterOptions
    {
        ServerCertificateSelector = (_, _) => Own,
        ClientCertificateMode = isOpen ? ClientCertificateMode.AllowCertificate : ClientCertificateMode.RequireCertificate,
        ClientCertificateValidation = (certificate, _, _) => IsClient(certificate),
        OnAuthenticate = static (_, tls) => tls.CertificateChainPolicy = OfflinePolicy(),
    });

    private bool IsTrusted(X509Certificate? certificate, string usage)
    {
        if (certificate is null) return false;
        X509Certificate2 given = certificate as X509Certificate2 ?? X509CertificateLoader.LoadCertificate(certificate.GetRawCertData());
        if (!HasUsage(given, usage)) return false;
        using X509Chain chain = new() { ChainPolicy = OfflinePolicy() };
        chain.ChainPolicy.CustomTrustStore.AddRange(Current().Authorities);
        return chain.Build(given);
    }

    // A certificate without a usage is valid for every purpose, so do not accept it as a node's.
    private static bool HasUsage(X509Certificate2 certificate, string usage) =>
        certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>().Any(extension => extension.EnhancedKeyUsages.Cast<Oid>().Any(oid => oid.Value == usage));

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
            return new Loaded(stamp, X509CertificateLoader.LoadPkcs12(pem.Export(X509ContentType.Pfx), null), authorities);
        }
        // An ArgumentException says that the key belongs to another certificate.
        catch (Exception cause) when (cause is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            string problem = cause is FileNotFoundException or DirectoryNotFoundException ? "it does not exist, or its key does not" : cause.Message.TrimEnd('.');
            throw new ClusterException(ClusterError.Configuration, $"The certificate '{path}' cannot be used: {problem}. Samples/cluster/make-certs.sh makes certificates; \"tls\" in the configuration names them.", cause);
        }
    }

    private sealed record Loaded(string Stamp, X509Certificate2 Own, X509Certificate2Collection Authorities);
}
