using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Quorleans.Tests.Shared;

/// <summary>An authority whose certificates may also be wrong on purpose.</summary>
internal sealed class TestAuthority : IDisposable
{
    private const string Server = "1.3.6.1.5.5.7.3.1", Client = "1.3.6.1.5.5.7.3.2";
    private readonly X509Certificate2 _own;
    private readonly bool _isIntermediate;

    /// <summary>A new authority.</summary>
    public TestAuthority()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=test authority", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        _own = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddYears(-2), DateTimeOffset.UtcNow.AddYears(2));
    }

    /// <summary>A new intermediate authority.</summary>
    /// <param name="root">The authority that signs it.</param>
    /// <param name="isForClients">Whether its own usage is that of a client.</param>
    /// <param name="isAuthority">Whether its certificate says that it may sign others.</param>
    public TestAuthority(TestAuthority root, bool isForClients = false, bool isAuthority = true)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=test intermediate", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(isAuthority, false, 0, true));
        if (isForClients) request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(Client)], false));
        using X509Certificate2 signed = request.Create(
            root._own.SubjectName, X509SignatureGenerator.CreateForECDsa(root._own.GetECDsaPrivateKey()!),
            DateTimeOffset.UtcNow.AddYears(-1), DateTimeOffset.UtcNow.AddYears(1), RandomNumberGenerator.GetBytes(8));
        (_own, _isIntermediate) = (signed.CopyWithPrivateKey(key), true);
    }

    /// <summary>The authority that <c>make-certs.sh</c> made in a folder.</summary>
    public TestAuthority(string folder) => _own = X509Certificate2.CreateFromPemFile(Path.Combine(folder, "ca.crt"), Path.Combine(folder, "ca.key"));

    /// <summary>The authority's certificate as PEM.</summary>
    public string Pem => _own.ExportCertificatePem();

    public void Dispose() => _own.Dispose();

    /// <summary>Makes a certificate with its key.</summary>
    /// <param name="isNode">Whether it is a node's; otherwise it is a client's.</param>
    /// <param name="isExpired">Whether it was valid until yesterday.</param>
    /// <param name="issuerAddress">Where the certificate says that its authority's certificate can be downloaded.</param>
    public X509Certificate2 Issue(bool isNode = false, bool isExpired = false, string? issuerAddress = null)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=test", key, HashAlgorithmName.SHA256);
        OidCollection usages = [new Oid(Client)];
        if (isNode) usages.Add(new Oid(Server));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(usages, false));
        if (issuerAddress is not null) request.CertificateExtensions.Add(new X509AuthorityInformationAccessExtension(null, [issuerAddress]));
        DateTimeOffset now = DateTimeOffset.UtcNow;
        // An authority of today cannot have signed a certificate of last week, but only the certificate's own dates matter here.
        using X509Certificate2 signed = request.Create(_own.SubjectName, X509SignatureGenerator.CreateForECDsa(_own.GetECDsaPrivateKey()!), isExpired ? now.AddDays(-7) : now.AddHours(-1), isExpired ? now.AddDays(-1) : now.AddDays(1), RandomNumberGenerator.GetBytes(8));
        using X509Certificate2 withKey = signed.CopyWithPrivateKey(key);
        return X509CertificateLoader.LoadPkcs12(withKey.Export(X509ContentType.Pfx), null, X509KeyStorageFlags.Exportable);
    }

    /// <summary>Makes a certificate and writes it and its key as PEM files. An intermediate authority appends its own.</summary>
    public void Write(string folder, string name, bool isNode, bool isExpired = false)
    {
        using X509Certificate2 made = Issue(isNode, isExpired);
        File.WriteAllText(Path.Combine(folder, name + ".key"), made.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
        File.WriteAllText(Path.Combine(folder, name + ".crt"), made.ExportCertificatePem() + (_isIntermediate ? "\n" + Pem : ""));
    }
}
