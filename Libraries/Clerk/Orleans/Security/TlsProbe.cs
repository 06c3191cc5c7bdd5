using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Quorleans;

/// <summary>
/// Finds out whether TLS is the reason why a port does not answer. Orleans and HTTP clients only report a closed connection.
/// </summary>
internal static class TlsProbe
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3), Pause = TimeSpan.FromMilliseconds(200);

    // In TLS 1.3 the server checks the client's certificate after the client's handshake has ended, and then closes the connection.
    private static readonly TimeSpan Verdict = TimeSpan.FromMilliseconds(500);

    /// <summary>Finds out whether TLS keeps this process from every one of these ports that is open.</summary>
    /// <param name="ports">The ports.</param>
    /// <param name="certificates">The certificates with which this process connects; null if it connects without TLS.</param>
    /// <param name="arePeerPorts">Whether they are peer ports, which speak HTTP/2.</param>
    /// <param name="remedy">Tells a user without certificates how to give them, as a sentence without its full stop.</param>
    /// <param name="cancellationToken">Cancels the probe.</param>
    /// <returns>The problem, which begins with "cannot connect" and has no full stop; null if there is none.</returns>
    public static async Task<string?> FindProblemAsync(
        IReadOnlyList<DnsEndPoint> ports, ClusterCertificates? certificates, bool arePeerPorts, string remedy,
        CancellationToken cancellationToken)
    {
        // A node that stops also closes connections, but only once.
        if (await FindOnceAsync().ConfigureAwait(false) is null) return null;
        await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
        return await FindOnceAsync().ConfigureAwait(false);

        async Task<string?> FindOnceAsync()
        {
            (bool IsOpen, string? Problem)[] all = await Task.WhenAll(
                ports.Select(port => RunAsync(port, certificates, arePeerPorts, cancellationToken))).ConfigureAwait(false);
            int first = Array.FindIndex(all, static port => port.IsOpen);
            if (first < 0 || Array.Exists(all, static port => port is { IsOpen: true, Problem: null })) return null;
            return $"cannot connect to the node at {Clerk.GatewayAddresses.Format(ports[first])}: {all[first].Problem}"
                + (certificates is null ? $". {remedy}" : "");
        }
    }

    private static async Task<(bool IsOpen, string? Problem)> RunAsync(
        DnsEndPoint port, ClusterCertificates? certificates, bool isPeerPort, CancellationToken cancellationToken)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Timeout);
        try
        {
            await using NetworkStream connection = await ClusterCertificates.ConnectAsync(port, limit.Token).ConfigureAwait(false);
            if (certificates is not null)
                return (true, await TryCertificatesAsync(connection, certificates, isPeerPort, limit.Token).ConfigureAwait(false));
            string? problem = await FindTlsAsync(connection, limit.Token).ConfigureAwait(false);
            // While a cluster turns TLS on, its ports accept both kinds of connections.
            bool acceptsPlain = problem is not null && isPeerPort && await AnswersPlainAsync(port, limit.Token).ConfigureAwait(false);
            return (true, acceptsPlain ? null : problem);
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

    private static async Task<bool> AnswersPlainAsync(DnsEndPoint port, CancellationToken cancellationToken)
    {
        await using NetworkStream connection = await ClusterCertificates.ConnectAsync(port, cancellationToken).ConfigureAwait(false);
        try
        {
            await connection.WriteAsync("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8.ToArray(), cancellationToken).ConfigureAwait(false);
            // An HTTP/2 frame begins with its length. A TLS alert begins with another byte.
            byte[] first = new byte[1];
            return await connection.ReadAsync(first, cancellationToken).ConfigureAwait(false) == 1 && first[0] == 0;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private static async Task<string?> TryCertificatesAsync(
        Stream connection, ClusterCertificates certificates, bool isPeerPort, CancellationToken cancellationToken)
    {
        try
        {
            SslApplicationProtocol? protocol = isPeerPort ? SslApplicationProtocol.Http2 : null;
            await using SslStream tls =
                await certificates.AuthenticateAsync(connection, "", protocol, cancellationToken).ConfigureAwait(false);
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
