using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Quorleans.Grains.MapReduce;
using Quorleans.MapReduce.Tasks;

namespace Quorleans.Hosting;

/// <summary>Serves map outputs over HTTP/1.1 with Kestrel, on a free port of the node's address.</summary>
/// <param name="address">The address to listen on.</param>
/// <param name="advertised">The address by which other machines reach the silo. They are told this one if the endpoint listens on all addresses.</param>
/// <param name="hasTls">Whether the port has TLS. Its certificate lives as long as the process, and the endpoint names its hash. Requests bear the job's secret instead of a client's
/// certificate: the code of jobs fetches outputs, and must not see the node's key.</param>
/// <param name="loggers">Receives Kestrel's log.</param>
internal sealed class MapOutputEndpoint(IPAddress address, IPAddress advertised, bool hasTls, ILoggerFactory loggers) : IMapOutputEndpoint
{
    private readonly Lock _lock = new();
    private KestrelServer? _server;
    private Task? _stopped;

    /// <inheritdoc/>
    public async Task<string> StartAsync(MapOutputServer server, CancellationToken cancellationToken)
    {
        // Kestrel's TLS needs services that only a web host registers.
        WebApplicationBuilder host = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        host.WebHost.UseKestrelCore();
        host.Services.AddSingleton(loggers);
        KestrelServerOptions options = new() { ApplicationServices = host.Services.BuildServiceProvider(), AddServerHeader = false };
        options.Limits.MaxRequestBodySize = MapOutputRequest.MostBytes;
        X509Certificate2? certificate = hasTls ? MakeCertificate() : null;
        options.Listen(address, 0, listen =>
        {
            listen.Protocols = HttpProtocols.Http1;
            if (certificate is not null) listen.UseHttps(certificate);
        });
        SocketTransportFactory sockets = new(Options.Create(new SocketTransportOptions()), loggers);
        KestrelServer kestrel = new(Options.Create(options), sockets, loggers);
        lock (_lock)
        {
            if (_stopped is not null) throw new OperationCanceledException("the node was stopped while it started");
            _server = kestrel;
        }

        await kestrel.StartAsync(new Application(server), cancellationToken).ConfigureAwait(false);
        IPEndPoint at = new(Known(address, advertised), new Uri(kestrel.Features.Get<IServerAddressesFeature>()!.Addresses.Single()).Port);
        return certificate is null ? $"http://{at}" : $"https://{certificate.GetCertHashString(HashAlgorithmName.SHA256)}@{at}";
    }

    /// <inheritdoc/>
    public Task StopAsync()
    {
        lock (_lock) return _stopped ??= StopAsync(_server);
    }

    /// <summary>The address by which other machines reach a port. "All addresses" is none for them.</summary>
    internal static IPAddress Known(IPAddress listening, IPAddress advertised) => listening.Equals(IPAddress.Any) || listening.Equals(IPAddress.IPv6Any) ? advertised : listening;

    private static X509Certificate2 MakeCertificate()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        DateTimeOffset now = DateTimeOffset.UtcNow;
        using X509Certificate2 made = new CertificateRequest("CN=map outputs", key, HashAlgorithmName.SHA256).CreateSelfSigned(now.AddDays(-1), now.AddYears(20));
        return X509CertificateLoader.LoadPkcs12(made.Export(X509ContentType.Pfx), null);
    }

    private static async Task StopAsync(KestrelServer? server)
    {
        if (server is null) return;
        try
        {
            // Stop at once. A reduce task that is fetching asks again for the rest, or fetches elsewhere.
            await server.StopAsync(new CancellationToken(canceled: true)).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // That is how it was called.
        }

        server.Dispose();
    }

    private sealed class Application(MapOutputServer server) : IHttpApplication<HttpContext>
    {
        public HttpContext CreateContext(IFeatureCollection contextFeatures) => new DefaultHttpContext(contextFeatures);

        public void DisposeContext(HttpContext context, Exception? exception)
        {
        }

        public async Task ProcessRequestAsync(HttpContext context)
        {
            if (!HttpMethods.IsPost(context.Request.Method) || context.Request.Path != MapOutputRequest.Path)
            {
                context.Response.StatusCode = StatusCodes.Status404NotFound;
                return;
            }

            // Its length is bounded by the server's limits.
            using MemoryStream body = new();
            await context.Request.Body.CopyToAsync(body, context.RequestAborted).ConfigureAwait(false);
            MapOutputAnswer answer = server.Answer(context.Request.Headers.Authorization, body.GetBuffer().AsSpan(0, (int)body.Length), OffsetOf(context.Request.Headers.Range));
            context.Response.StatusCode = answer.Status;
            context.Response.ContentLength = answer.Bytes;
            await answer.SendAsync(context.Response.BodyWriter, context.RequestAborted).ConfigureAwait(false);
        }

        // The one form that is asked for: everything from a place on.
        private static long OffsetOf(string? range)
        {
            const string before = "bytes=";
            if (string.IsNullOrEmpty(range)) return 0;
            return range.StartsWith(before, StringComparison.Ordinal) && range.EndsWith('-')
                && long.TryParse(range.AsSpan(before.Length, range.Length - before.Length - 1), NumberStyles.None, CultureInfo.InvariantCulture, out long offset) ? offset : -1;
        }
    }
}
