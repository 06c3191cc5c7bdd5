using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Quorleans;

/// <summary>The certificate of this process, with everything that its handshakes need.</summary>
internal sealed class OwnCertificate
{
    /// <summary>Prepares the certificate.</summary>
    /// <param name="certificate">The certificate with its key. The caller disposes it.</param>
    /// <param name="intermediates">The certificates between it and an authority.</param>
    /// <param name="authorities">The cluster's authorities.</param>
    public OwnCertificate(X509Certificate2 certificate, X509Certificate2Collection intermediates, X509Certificate2Collection authorities)
    {
        // Windows cannot use a key in TLS that was never in a key store.
        Certificate = X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pfx), null);
        Intermediates = intermediates;
        Context = SslStreamCertificateContext.Create(
            Certificate, [.. intermediates, .. authorities], offline: true, SslCertificateTrust.CreateForX509Collection(authorities));
        Trust = new CertificateTrust(authorities);
        Expiry = Trust.FindExpiry(Certificate, intermediates);
    }

    public X509Certificate2 Certificate { get; }

    public X509Certificate2Collection Intermediates { get; }

    public SslStreamCertificateContext Context { get; }

    public CertificateTrust Trust { get; }

    /// <summary>The time at which the certificate, or the first of its authorities, expires.</summary>
    public DateTimeOffset Expiry { get; }
}
