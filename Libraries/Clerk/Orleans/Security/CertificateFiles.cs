using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quorleans.Hosting;

namespace Quorleans;

/// <summary>Reads the certificates of this process from files, and again when they change.</summary>
internal sealed class CertificateFiles
{
    private static readonly TimeSpan LookAgain = TimeSpan.FromSeconds(1);
    private readonly TlsConfiguration _files;
    private readonly TimeProvider _time;
    private readonly Lock _lock = new();
    private volatile OwnCertificate _loaded;
    private string _stamp;
    private long _lookedAt;

    /// <summary>Reads the files.</summary>
    /// <exception cref="ClusterException">A file is missing or wrong.</exception>
    public CertificateFiles(TlsConfiguration files, TimeProvider time)
    {
        (_files, _time) = (files, time);
        _stamp = Stamp();
        _loaded = Load();
        _lookedAt = time.GetTimestamp();
    }

    /// <summary>Returns the certificate of the newest files that match each other.</summary>
    public OwnCertificate Current()
    {
        if (_time.GetElapsedTime(Volatile.Read(ref _lookedAt)) < LookAgain) return _loaded;
        lock (_lock)
        {
            Volatile.Write(ref _lookedAt, _time.GetTimestamp());
            string stamp = Stamp();
            if (stamp == _stamp) return _loaded;
            try
            {
                (_loaded, _stamp) = (Load(), stamp);
            }
            catch (ClusterException)
            {
                // The files are being replaced one after the other. The next check finds a matching pair.
            }

            return _loaded;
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

    private OwnCertificate Load()
    {
        string path = _files.Authority;
        try
        {
            X509Certificate2Collection authorities = [];
            authorities.ImportFromPemFile(path);
            if (authorities.Count == 0) throw new CryptographicException("it holds no certificate.");
            path = _files.Certificate;
            using X509Certificate2 pem = X509Certificate2.CreateFromPemFile(path, _files.Key);
            X509Certificate2Collection intermediates = [];
            intermediates.ImportFromPemFile(path);
            intermediates.RemoveAt(0);
            return new OwnCertificate(pem, intermediates, authorities);
        }
        // An ArgumentException says that the key belongs to another certificate.
        catch (Exception cause) when (cause is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            string problem = cause is FileNotFoundException or DirectoryNotFoundException
                ? "it does not exist, or its key does not"
                : cause.Message.TrimEnd('.');
            throw new ClusterException(ClusterError.Configuration, $"The certificate '{path}' cannot be used: {problem}. "
                + "Samples/cluster/make-certs.sh makes certificates; \"tls\" in the configuration names them.", cause);
        }
    }
}
