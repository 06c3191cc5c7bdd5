using System.Net;
using System.Net.Sockets;
using Aspire.Hosting.ApplicationModel;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Quorleans.Aspire.Hosting;

namespace Quorleans.Aspire.Tests;

public sealed class ReadinessProbeTests
{
    [Theory]
    [InlineData(HttpProtocols.Http1, 200, HealthStatus.Healthy, "is ready")]
    [InlineData(HttpProtocols.Http1, 400, HealthStatus.Unhealthy, "status 400")]
    [InlineData(HttpProtocols.Http2, 200, HealthStatus.Healthy, "is ready")]
    [InlineData(HttpProtocols.Http2, 503, HealthStatus.Unhealthy, "status 503")]
    public async Task Probe_ReportsTheSilosAnswer_WithEitherProtocol(HttpProtocols protocols, int status, HealthStatus health, string text)
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, port => port.Protocols = protocols));
        await using WebApplication app = builder.Build();
        app.Run(context =>
        {
            context.Response.StatusCode = status;
            return Task.CompletedTask;
        });
        await app.StartAsync(cancel);
        EndpointAnnotation endpoint = new(ProtocolType.Tcp, uriScheme: "http", name: "http");
        endpoint.AllocatedEndpoint = new AllocatedEndpoint(endpoint, "127.0.0.1", new Uri(app.Urls.Single()).Port);
        Process silo = new("silo") { Annotations = { endpoint } };

        HealthCheckResult result = await new ReadinessProbe(silo, path: null).CheckHealthAsync(new HealthCheckContext(), cancel);
        Assert.Contains(text, result.Description, StringComparison.Ordinal);
        Assert.Equal(health, result.Status);
    }
}
