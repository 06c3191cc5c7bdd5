using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Quorleans;

/// <summary>Finds out whether TLS is the reason why a port does not answer. Orleans and HTTP clients only report a closed connection.</summary>
internal static class TlsProbe
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    // In TLS 1.3 the server checks the client's certificate after the client's handshake has ended, and then closes the connection.
    private static readonly TimeSpan Verdict = TimeSpan.FromMilliseconds(500);

    /// <summary>Makes a TLS handshake with a node's port.</summary>
    /// <param name="port">The port. With certificates, it must be one that speaks HTTP/2.</param>
    /// <param name="certificates">The certificates of this process; null if it is configured without TLS.</param>
    /// <param name="cancellationToken">Cancels the probe.</param>
    /// <returns>Whether the port accepts connections, and the problem with its remedy if there is one.</returns>
    public static async Task<(bool IsOpen, string? Problem)> RunAsync(
        DnsEndPoint port, ClusterCertificates? certificates, CancellationToken cancellationToken)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Timeout);
        try
        {
            await using NetworkStream connection = await ClusterCertificates.ConnectAsync(port, limit.Token).ConfigureAwait(false);
            return (true, certificates is null
                ? await FindTlsAsync(connection, limit.Token).ConfigureAwait(false)
                : await TryCertificatesAsync(connection, certificates, limit.Token).ConfigureAwait(false));
        }
        catch (Exception e) when (e is SocketException || (e is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            return (false, null);
        }
    }

    private static async Task<string?> FindTlsAsync(Stream connection, CancellationToken cancellationToken)
    {
        bool hasTls = false;
        SslClientAuthenticationOptions options = new()
        {
            CertificateChainPolicy = CertificateTrust.OfflinePolicy(),
            RemoteCertificateValidationCallback = (_, certificate, _, _) =>
            {
                hasTls = certificate is not null;
                return false;
            },
        };
        await using SslStream tls = new(connection);
        try
        {
            await tls.AuthenticateAsClientAsync(options, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            // The handshake fails in either case.
        }

        return hasTls
            ? "it uses TLS, and this process has neither the cluster's secret nor a certificate"
            : null;
    }

    private static async Task<string?> TryCertificatesAsync(
        Stream connection, ClusterCertificates certificates, CancellationToken cancellationToken)
    {
        try
        {
            await using SslStream tls =
                await certificates.AuthenticateAsync(connection, "", SslApplicationProtocol.Http2, cancellationToken).ConfigureAwait(false);
            return await IsClosedAsync(tls, cancellationToken).ConfigureAwait(false) ? certificates.DescribeRefusal() : null;
        }
        catch (AuthenticationException e)
        {
            return e.Message.TrimEnd('.');
        }
    }

    private static async Task<bool> IsClosedAsync(SslStream tls, CancellationToken cancellationToken)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Verdict);
        try
        {
            return await tls.ReadAsync(new byte[1], limit.Token).ConfigureAwait(false) == 0;
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            return true;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return false;
        }
    }
}
