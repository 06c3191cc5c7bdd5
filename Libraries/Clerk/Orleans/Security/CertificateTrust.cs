using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Quorleans;

/// <summary>Decides whether a certificate belongs to a cluster, and says why not.</summary>
/// <remarks>
/// The authority signs for one cluster only, so a certificate's usage decides what its owner may do:
/// <code>
/// server and client authentication   a node
/// client authentication              a client: it may use the gateways and pages, not the ports between nodes
/// </code>
/// Names and addresses are not compared, because nodes may move.
/// </remarks>
/// <param name="authorities">The cluster's authorities. Each is trusted, also if another authority has signed it.</param>
internal sealed class CertificateTrust(X509Certificate2Collection authorities)
{
    /// <summary>The extended key usages of nodes and of clients.</summary>
    public const string ServerUsage = "1.3.6.1.5.5.7.3.1", ClientUsage = "1.3.6.1.5.5.7.3.2";

    private const string AnyUsage = "2.5.29.37.0";
    private const int LongestName = 100;

    /// <summary>A policy that uses neither the system's authorities nor the network.</summary>
    /// <remarks>
    /// A handshake builds a chain before it calls our check. By default, it would load all authorities of the system and download from
    /// addresses in the peer's certificate.
    /// </remarks>
    public static X509ChainPolicy OfflinePolicy() => new()
    {
        TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true,
    };

    /// <summary>
    /// Whether a certificate names a usage. One without usages is valid for every purpose, but must not pass as a node's.
    /// </summary>
    public static bool HasUsage(X509Certificate2 certificate, string usage) => UsagesOf(certificate).Contains(usage);

    /// <summary>Formats a certificate's time for messages.</summary>
    public static string Format(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture);

    /// <summary>Says why a certificate is not valid at this moment, as the end of a sentence; null if its dates are right.</summary>
    public static string? FindTimeProblem(X509Certificate2 certificate) =>
        certificate.NotAfter < DateTime.Now ? $"expired on {Format(certificate.NotAfter)}"
        : certificate.NotBefore > DateTime.Now ? $"is not valid before {Format(certificate.NotBefore)}; compare the machines' clocks"
        : null;

    /// <summary>Whether one of the authorities has this name.</summary>
    public bool HasAuthority(string name) => authorities.Any(authority => authority.Subject == name);

    /// <summary>Checks a certificate.</summary>
    /// <param name="certificate">The certificate.</param>
    /// <param name="intermediates">The other certificates that its owner has sent.</param>
    /// <param name="usage">The usage that it needs.</param>
    /// <returns>The problem, as a sentence without its full stop; null if the certificate is trusted.</returns>
    public string? FindProblem(X509Certificate2 certificate, X509Certificate2Collection intermediates, string usage)
    {
        string name = $"the certificate {Quote(certificate.Subject)}";
        using X509Chain chain = NewChain(intermediates);
        bool isValid = chain.Build(certificate);
        X509Certificate2[] path = [.. chain.ChainElements.Select(static element => element.Certificate)];
        int authority = Array.FindIndex(path, IsAuthority);
        if (authority < 0) return $"{name} was issued by {Quote(certificate.Issuer)}, and no chain leads to the cluster's authority";
        if (chain.ChainStatus.Any(static status => status.Status.HasFlag(X509ChainStatusFlags.NotSignatureValid)))
            return $"{name} was signed by another authority than the cluster's, with the same name {Quote(certificate.Issuer)}";
        if (FindTimeProblem(certificate) is { } dates) return $"{name} {dates}";
        foreach (X509Certificate2 issuer in path.Skip(1))
            if (FindTimeProblem(issuer) is { } problem) return $"the authority {Quote(issuer.Subject)} of {name} {problem}";
        if (!isValid) return $"{name} is not valid ({string.Join(", ", chain.ChainStatus.Select(static status => status.Status))})";

        // Some tools mark every certificate as an authority's. Such a client must not be able to sign a node's certificate.
        bool isAllowed = HasUsage(certificate, usage) && path.Take(authority).Skip(1).All(issuer => MaySign(issuer, usage));
        return isAllowed ? null
            : usage == ServerUsage ? $"{name} is not a node's: it lacks the extended key usage serverAuth"
            : $"{name} lacks the extended key usage clientAuth";
    }

    /// <summary>Returns the time at which a certificate, or the first of its authorities, expires.</summary>
    public DateTimeOffset FindExpiry(X509Certificate2 certificate, X509Certificate2Collection intermediates)
    {
        using X509Chain chain = NewChain(intermediates);
        _ = chain.Build(certificate);
        return chain.ChainElements.Select(static element => element.Certificate.NotAfter).Append(certificate.NotAfter).Min();
    }

    // An authority need not be a root, so the chain may end anywhere. FindProblem looks for an authority in it.
    private X509Chain NewChain(X509Certificate2Collection intermediates)
    {
        X509Chain chain = new() { ChainPolicy = OfflinePolicy() };
        chain.ChainPolicy.VerificationFlags = X509VerificationFlags.AllowUnknownCertificateAuthority;
        chain.ChainPolicy.CustomTrustStore.AddRange(authorities);
        chain.ChainPolicy.ExtraStore.AddRange(intermediates);
        return chain;
    }

    private bool IsAuthority(X509Certificate2 certificate) =>
        authorities.Any(authority => authority.RawDataMemory.Span.SequenceEqual(certificate.RawDataMemory.Span));

    private static bool MaySign(X509Certificate2 issuer, string usage) =>
        UsagesOf(issuer) is var usages && (usages.Length == 0 || usages.Contains(usage) || usages.Contains(AnyUsage));

    private static string?[] UsagesOf(X509Certificate2 certificate) =>
    [
        .. certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>()
            .SelectMany(static extension => extension.EnhancedKeyUsages.Cast<Oid>()).Select(static oid => oid.Value),
    ];

    // The names come from strangers, and go to logs and terminals.
    private static string Quote(string name) =>
        $"'{string.Concat(name.Take(LongestName).Select(static c => char.IsControl(c) ? '?' : c))}'";
}
