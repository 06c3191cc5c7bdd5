using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Connections.Security;
using Quorleans.Clerk;
using Quorleans.Grains;

namespace Quorleans.Hosting;

/// <summary>
/// Keeps clients without the secret from the store's grains, if the application's own TLS admits peers without a checked certificate.
/// </summary>
/// <remarks>
/// Orleans tells a grain nothing about the caller's connection, so clients send a proof with each call. Silos send none, because earlier
/// versions run beside this one. <see cref="Warning"/> names what stays open for that reason.
/// </remarks>
/// <param name="services">The silo's services.</param>
internal sealed class SecretGuard(IServiceProvider services) : IClientGuard
{
    private const string Refusal = "This client has not shown the cluster's secret. The silos' UseTls checks no certificates of clients, "
        + "so the store needs it: set the option Secret or SecretFile, or use --secret-file.";

    private readonly ClusterSecret? _secret =
        services.GetRequiredService<PeerClient>().Configuration is { TlsMode: TlsMode.Require, Secret: { } secret }
        && ClientTls.FindUseTls<SiloConnectionOptions>(services).ToArray() is [_, ..] layers && !layers.Any(ChecksPeers)
            ? secret
            : null;

    /// <summary>The sentences about what the secret cannot protect; null if TLS itself admits only known peers.</summary>
    public string? Warning => _secret is null ? null
        : "The application's UseTls admits peers without a checked certificate at the gateway and the silo port. The store refuses clients "
            + "without the secret. But they can call the application's own grains, and a program that poses as a silo can read and change "
            + "all data. Set RemoteCertificateMode to RequireCertificate and do not call AllowAnyRemoteCertificate, or remove UseTls.";

    /// <inheritdoc/>
    public Task Invoke(IIncomingGrainCallContext context)
    {
        if (_secret is null || _secret.Accepts(RequestContext.Get(ClientLogin.ProofEntry) as string)) return context.Invoke();
        context.Result = CallGuard.Refuse(context, Refusal);
        return Task.CompletedTask;
    }

    // The only validation that Orleans itself brings is that of AllowAnyRemoteCertificate.
    private static bool ChecksPeers(TlsOptions? tls) => tls is { RemoteCertificateMode: RemoteCertificateMode.RequireCertificate }
        && tls.RemoteCertificateValidation?.Method.Module != typeof(TlsOptions).Module;
}
