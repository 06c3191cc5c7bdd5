using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Quorleans.Hosting;

namespace Quorleans;

/// <summary>
/// The shared secret of a cluster, or several during a rotation. Each secret is the private key of a certificate authority, so every
/// process that knows it can issue its own certificate. The text of a secret is not kept, and appears in no message.
/// </summary>
internal sealed class ClusterSecret
{
    /// <summary>The environment variable that the CLI reads.</summary>
    public const string Variable = "QUORLEANS_SECRET";

    /// <summary>The steps that replace a secret in a running cluster.</summary>
    public const string HowToRotate = "Make a new one with `quorleans secret new`. To rotate, restart all silos and clients one by one "
        + "with each of these lists as the secret: OLD,NEW then NEW,OLD then NEW.";

    private const int ShortestText = SecretStrength.ShortestText, KeyBytes = 32, MostSecrets = 8, LargestFile = 64 << 10;
    private const string HowToMake = "`quorleans secret new` makes one";

    // No wrong clock reaches these dates.
    private static readonly DateTimeOffset Begin = DateTimeOffset.UnixEpoch, End = new(2200, 1, 1, 0, 0, 0, TimeSpan.Zero);

    // The order of the curve P-256. A private key is a smaller number.
    private static readonly byte[] Order = Convert.FromHexString("FFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551");
    private readonly byte[][] _keys;

    private readonly string[] _proofs;

    private ClusterSecret(string[] secrets) => (_keys, _proofs, IsWeak) =
        (Array.ConvertAll(secrets, DeriveKey), Array.ConvertAll(secrets, DeriveProof), Array.Exists(secrets, SecretStrength.IsWeak));

    /// <summary>Whether one of the secrets is plainly not random.</summary>
    public bool IsWeak { get; }

    /// <summary>A text that shows knowledge of the first secret, without revealing it. It must be sent only with TLS.</summary>
    public string Proof => _proofs[0];

    /// <summary>Makes the text of a new secret.</summary>
    public static string Create()
    {
        string secret;
        do secret = Convert.ToBase64String(RandomNumberGenerator.GetBytes(KeyBytes));
        while (SecretStrength.IsWeak(secret));
        return secret;
    }

    /// <summary>Reads the options <c>Secret</c> and <c>SecretFile</c>.</summary>
    /// <param name="text">The first option.</param>
    /// <param name="file">The second option; null or empty if it is not set.</param>
    /// <param name="root">The base of a relative path.</param>
    /// <param name="prefix">The words before an option's name in a message.</param>
    /// <returns>Null if neither is set.</returns>
    /// <exception cref="ClusterException">Both are set, or the one that is set is wrong.</exception>
    /// <remarks>Only the file must be random. Clusters run with any text in <c>Secret</c>, and must start in order to rotate it.</remarks>
    public static ClusterSecret? FromOptions(string? text, string? file, string root, string prefix)
    {
        if (string.IsNullOrEmpty(file)) return text is null ? null : Parse(text, $"{prefix}Secret");
        if (!string.IsNullOrEmpty(text)) throw Wrong($"{prefix}SecretFile is set, and so is Secret; set one of them.");
        ClusterSecret secret = ReadFile(Path.Combine(root, file));
        return !secret.IsWeak ? secret
            : throw Wrong($"{prefix}SecretFile names a file with a secret that is not random, such as a path or a placeholder; "
                + $"{HowToMake}. If the cluster already runs with that value, rotate it in the option Secret first.");
    }

    /// <summary>Reads secrets that are separated by commas or white space. The first one signs; all are trusted.</summary>
    /// <param name="text">The text.</param>
    /// <param name="source">The setting that has the text, as the subject of a sentence.</param>
    /// <exception cref="ClusterException">There is no secret, or one is too short.</exception>
    public static ClusterSecret Parse(string text, string source)
    {
        string[] secrets = text.Split([',', ' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries);
        if (secrets.Length == 0) throw Wrong($"{source} is empty; {HowToMake}.");
        if (secrets.Length > MostSecrets) throw Wrong($"{source} has {secrets.Length} secrets; at most {MostSecrets} are possible.");
        if (Array.Exists(secrets, static secret => secret.Length < ShortestText))
            throw Wrong($"{source} has a secret that is too short. It needs {ShortestText} random characters or more; {HowToMake}.");
        return new ClusterSecret(secrets);
    }

    /// <summary>Reads a file with secrets.</summary>
    /// <exception cref="ClusterException">It cannot be read, or <see cref="Parse"/> refuses it.</exception>
    public static ClusterSecret ReadFile(string path)
    {
        // Somebody may have written the secret itself in place of its path.
        string name = Array.Exists(path.Split('/', '\\'), static part => part.Length >= ShortestText) || path.EndsWith('=')
            ? "The secret's file"
            : $"The secret's file '{path}'";
        try
        {
            using StreamReader reader = new(path);
            char[] text = new char[LargestFile];
            int length = reader.ReadBlock(text);
            return length < text.Length ? Parse(new string(text, 0, length), name) : throw Wrong($"{name} is too large for secrets.");
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw Wrong(cause is FileNotFoundException or DirectoryNotFoundException
                ? $"{name} does not exist; {HowToMake}."
                : Directory.Exists(path) ? $"{name} is a folder; name the file in it."
                : $"{name} cannot be read. Check its permissions.");
        }
    }

    /// <summary>Whether a text is the <see cref="Proof"/> of one of the secrets.</summary>
    public bool Accepts(string? proof) => Array.Exists(_proofs, own =>
        CryptographicOperations.FixedTimeEquals(MemoryMarshal.AsBytes(own.AsSpan()), MemoryMarshal.AsBytes(proof.AsSpan())));

    /// <summary>Returns the certificates of all authorities, without their keys.</summary>
    public X509Certificate2Collection GetAuthorities() =>
    [
        .. _keys.Select(static key =>
        {
            using X509Certificate2 authority = MakeAuthority(key);
            return X509CertificateLoader.LoadCertificate(authority.RawData);
        }),
    ];

    /// <summary>Issues a certificate with a new key.</summary>
    /// <param name="name">Its subject's name.</param>
    /// <param name="isNode">Whether it is a node's; otherwise it is a client's.</param>
    /// <param name="end">The end of its validity; null for none.</param>
    public X509Certificate2 Issue(string name, bool isNode, DateTimeOffset? end = null)
    {
        using X509Certificate2 authority = MakeAuthority(_keys[0]);
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        X500DistinguishedNameBuilder subject = new();
        subject.AddCommonName(name);
        CertificateRequest request = new(subject.Build(), key, HashAlgorithmName.SHA256);
        OidCollection usages = [new Oid(CertificateTrust.ClientUsage)];
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(authority, true, false));
        if (isNode)
        {
            usages.Add(new Oid(CertificateTrust.ServerUsage));
            // Nodes do not compare names, but Prometheus and browsers do.
            SubjectAlternativeNameBuilder names = new();
            names.AddDnsName("quorleans");
            names.AddDnsName("localhost");
            names.AddIpAddress(System.Net.IPAddress.Loopback);
            request.CertificateExtensions.Add(names.Build());
        }

        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(usages, critical: false));
        using X509Certificate2 signed = request.Create(authority, Begin, end ?? End, RandomNumberGenerator.GetBytes(16));
        return signed.CopyWithPrivateKey(key);
    }

    // A change of the label, or of any step here, separates the nodes of two versions.
    private static byte[] DeriveKey(string secret)
    {
        for (byte attempt = 0; ; attempt++)
        {
            byte[] label = [.. "Quorleans cluster authority v1"u8, attempt];
            byte[] key = HKDF.DeriveKey(HashAlgorithmName.SHA256, Encoding.UTF8.GetBytes(secret), KeyBytes, salt: [], label);
            if (key.AsSpan().SequenceCompareTo(Order) < 0 && key.AsSpan().ContainsAnyExcept((byte)0)) return key;
        }
    }

    private static string DeriveProof(string secret) => Convert.ToBase64String(HKDF.DeriveKey(
        HashAlgorithmName.SHA256, Encoding.UTF8.GetBytes(secret), KeyBytes, salt: [], [.. "Quorleans client proof v1"u8]));

    // Each process signs its own copy. All copies have the same name and key, so each verifies the others' certificates.
    private static X509Certificate2 MakeAuthority(byte[] privateKey)
    {
        using ECDsa key = ECDsa.Create(new ECParameters { Curve = ECCurve.NamedCurves.nistP256, D = privateKey });
        string fingerprint = Convert.ToHexStringLower(SHA256.HashData(key.ExportSubjectPublicKeyInfo()).AsSpan(0, 4));
        CertificateRequest request = new($"CN=Quorleans authority {fingerprint}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, true, 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return request.CreateSelfSigned(Begin, End);
    }

    private static ClusterException Wrong(string message) => new(ClusterError.Configuration, message);
}
