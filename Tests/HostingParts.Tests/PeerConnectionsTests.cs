using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Quorleans.Hosting;

namespace Quorleans.HostingParts.Tests;

public sealed class PeerConnectionsTests
{
    // The timers of SocketsHttpHandler have no fake clock. The first request outlasts the second that a plain connection may take.
    private static readonly TimeSpan FirstRequestTimeout = TimeSpan.FromSeconds(1.5);

    private readonly ClusterCertificates _certificates = new(
        ClusterSecret.Parse(ClusterSecret.Create(), "It"), isNode: true, TimeProvider.System);

    private readonly TaskCompletionSource _recovered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _accepted;

    [Fact]
    public async Task AHandshakeWithAnOverloadedNode_OutlastsItsRequest_AndServesTheNextOne()
    {
        await using WebApplication node = await StartStalledNodeAsync();
        Uri address = new(node.Urls.Single());
        using PeerConnections connections = new("test", ProtocolRange.Own, _certificates, credentials: null, TimeProvider.System);
        using HttpRequestMessage first = NewRequest(address), second = NewRequest(address);
        using CancellationTokenSource limit = new(FirstRequestTimeout);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => connections.SendAsync(first, limit.Token));

        _recovered.SetResult();
        using HttpResponseMessage response = await connections.SendAsync(second, CancellationToken.None);

        Assert.Equal("answer", await response.Content.ReadAsStringAsync());
        Assert.Equal(1, Volatile.Read(ref _accepted));
    }

    private static HttpRequestMessage NewRequest(Uri address) =>
        new(HttpMethod.Get, address) { Version = HttpVersion.Version20, VersionPolicy = HttpVersionPolicy.RequestVersionExact };

    private async Task<WebApplication> StartStalledNodeAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listen =>
        {
            listen.Protocols = HttpProtocols.Http2;
            listen.Use(next => connection => StallAsync(connection, next));
            _certificates.Secure(listen);
        }));
        WebApplication node = builder.Build();
        node.Run(static http => http.Response.WriteAsync("answer"));
        await node.StartAsync();
        return node;
    }

    private async Task StallAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        Interlocked.Increment(ref _accepted);
        await _recovered.Task;
        await next(connection);
    }
}
