using System.Diagnostics;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Peers.Servers;

/// <summary>Certificates for etcd with mutual TLS. Their keys are of the same kind as those that a secret gives our nodes.</summary>
/// <param name="Folder">The folder with the files.</param>
internal sealed record EtcdCertificates(string Folder)
{
    /// <summary>The options of a member, for its clients and its peers.</summary>
    public IEnumerable<string> Options => ((string[])["--", "--peer-"]).SelectMany(prefix => (string[])
    [
        $"{prefix}client-cert-auth", $"{prefix}trusted-ca-file", FileOf("ca.crt"),
        $"{prefix}cert-file", FileOf("member.crt"), $"{prefix}key-file", FileOf("member.key"),
    ]);

    /// <summary>Makes the files with <c>Samples/cluster/make-certs.sh</c>.</summary>
    public static async Task<EtcdCertificates> MakeAsync(string folder, CancellationToken cancellationToken)
    {
        string script = Path.GetFullPath("../Samples/cluster/make-certs.sh", Path.GetDirectoryName(Programs.SiloProject)!);
        ProcessStartInfo start = new("bash", [script, "member"]) { RedirectStandardOutput = true, Environment = { ["CERTS"] = folder } };
        using Process process = Process.Start(start)!;
        await process.WaitForExitAsync(cancellationToken);
        return process.ExitCode == 0 ? new(folder) : throw new InvalidOperationException("make-certs.sh failed; its message is above.");
    }

    /// <summary>Creates the handler of a client.</summary>
    public SocketsHttpHandler CreateHandler()
    {
        X509ChainPolicy policy = new() { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(FileOf("ca.crt"));
        X509Certificate2 own = X509Certificate2.CreateFromPemFile(FileOf("client.crt"), FileOf("client.key"));
        return new SocketsHttpHandler
        {
            EnableMultipleHttp2Connections = true,
            SslOptions = new SslClientAuthenticationOptions
            {
                CertificateChainPolicy = policy, ClientCertificateContext = SslStreamCertificateContext.Create(own, null, offline: true),
                // dotnet-etcd connects to a made-up host name.
                RemoteCertificateValidationCallback = static (_, _, _, errors) =>
                    errors is SslPolicyErrors.None or SslPolicyErrors.RemoteCertificateNameMismatch,
            },
        };
    }

    private string FileOf(string name) => Path.Combine(Folder, name);
}
