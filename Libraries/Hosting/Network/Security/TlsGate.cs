using System.Buffers;
using System.Diagnostics;
using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace Quorleans.Hosting;

/// <summary>
/// Secures a port of Kestrel or Orleans. It tells TLS from plain connections by their first bytes, admits the plain ones as the
/// <see cref="TlsMode"/> says, and logs the refusals for which the servers would name no cause.
/// </summary>
internal static class TlsGate
{
    /// <summary>Secures a port of Kestrel.</summary>
    /// <param name="certificates">The certificates.</param>
    /// <param name="port">The port.</param>
    /// <param name="isOpen">Whether a client without a certificate may connect. The application then restricts it.</param>
    public static void Secure(this ClusterCertificates certificates, ListenOptions port, bool isOpen = false) =>
        port.UseTlsGate(certificates, () => port.UseHttps(new HttpsConnectionAdapterOptions
        {
            ServerCertificateSelector = (_, _) => certificates.Own,
            ClientCertificateMode = isOpen ? ClientCertificateMode.AllowCertificate : ClientCertificateMode.RequireCertificate,
            ClientCertificateValidation = (certificate, chain, _) => certificates.IsClient(certificate, chain),
            OnAuthenticate = (_, tls) => certificates.Prepare(tls),
            HandshakeTimeout = ClusterCertificates.HandshakeTimeout,
        }));

    /// <summary>Adds the gate to a port.</summary>
    /// <param name="port">The port.</param>
    /// <param name="certificates">The certificates.</param>
    /// <param name="useTls">Adds the server's own TLS middleware to the port.</param>
    /// <param name="isExempt">Selects connections that need no TLS in any mode; null for none.</param>
    public static void UseTlsGate(
        this IConnectionBuilder port, ClusterCertificates certificates, Action useTls, Func<ConnectionContext, bool>? isExempt = null)
    {
        // The middleware is built from the last to the first, so the application is known before the gate is.
        ConnectionDelegate? application = null;
        port.Use(tls =>
        {
            ConnectionDelegate plain = application!;
            return connection => AdmitAsync(connection, certificates, tls, plain, isExempt?.Invoke(connection) == true);
        });
        useTls();
        port.Use(next =>
        {
            application = next;
            return connection =>
            {
                connection.Items[typeof(TlsGate)] = true;
                return next(connection);
            };
        });
    }

    private static async Task AdmitAsync(
        ConnectionContext connection, ClusterCertificates certificates, ConnectionDelegate tls, ConnectionDelegate plain, bool isExempt)
    {
        string peer = (connection.RemoteEndPoint as IPEndPoint)?.Address.ToString() ?? "a peer";
        int? port = (connection.LocalEndPoint as IPEndPoint)?.Port;
        bool? isTls = await BeginsWithTlsAsync(connection.Transport.Input).ConfigureAwait(false);
        if (isTls == true)
        {
            long refusals = certificates.Refusals.Certificates;
            long start = Stopwatch.GetTimestamp();
            await tls(connection).ConfigureAwait(false);
            if (connection.Items.ContainsKey(typeof(TlsGate)) || certificates.Refusals.Certificates != refusals) return;
            // Timers may fire a little early.
            string? cause = Stopwatch.GetElapsedTime(start) > ClusterCertificates.HandshakeTimeout * 0.9 ? "The peer has stalled"
                : HasLeft(connection.Transport.Input) ? null
                : "The peer has sent no certificate, or refuses ours";
            if (cause is not null) certificates.Refusals.Report($"the TLS handshake of {peer} at port {port} did not end. {cause}");
        }
        else if (isTls == false && (certificates.AcceptsPlain || isExempt))
        {
            await plain(connection).ConfigureAwait(false);
        }
        else if (isTls == false)
        {
            certificates.Refusals.Report($"{peer} connected to port {port} without TLS. It needs the cluster's secret or certificates");
        }
    }

    // Short-lived clients end while they still connect to further nodes. That is no refusal.
    private static bool HasLeft(PipeReader input)
    {
        try
        {
            if (!input.TryRead(out ReadResult result)) return false;
            input.AdvanceTo(result.Buffer.End);
            return result.IsCompleted;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or InvalidOperationException)
        {
            return true;
        }
    }

    // Returns null if the peer sends nothing, as a probe of the port does.
    private static async Task<bool?> BeginsWithTlsAsync(PipeReader input)
    {
        const int Length = 3;
        using CancellationTokenSource limit = new(ClusterCertificates.HandshakeTimeout);
        try
        {
            ReadOnlySequence<byte> bytes = (await input.ReadAtLeastAsync(Length, limit.Token).ConfigureAwait(false)).Buffer;
            // A handshake record of TLS 1.0 or later. Orleans' preamble begins with a length whose third byte is 0.
            bool? isTls = bytes.Length < Length ? null : bytes.Slice(0, Length).ToArray() is [0x16, 0x03, > 0];
            input.AdvanceTo(bytes.Start);
            return isTls;
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            return null;
        }
    }
}
