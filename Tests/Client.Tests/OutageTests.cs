using System.Net;
using System.Net.Sockets;
using Quorleans.Clerk;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Client.Tests;

public sealed class OutageTests
{
    [Fact]
    public async Task Outage_IsReported_OnlyWhenNoGatewayAccepts()
    {
        int first = Ports.FindRun(3);
        DnsEndPoint[] gateways = [.. Enumerable.Range(first, 3).Select(static port => new DnsEndPoint("127.0.0.1", port))];
        Assert.Equal($"No node answers at 127.0.0.1:{first} to {first + 2}.", await FindAsync(gateways));

        using TcpListener last = new(IPAddress.Loopback, first + 2);
        last.Start();
        Assert.Null(await FindAsync(gateways));
    }

    [Fact]
    public void MessageWithACommandsProgress_IsNeverReplaced()
    {
        ClerkException cause = new(ClerkError.DeadlineExceeded, OperationOutcome.Unknown, "too late");
        Assert.True(Outage.MayExplain(new ClientException(cause.Message, cause)));
        Assert.False(Outage.MayExplain(new ClientException("too late. Keys written: 7", cause)));
    }

    private static Task<string?> FindAsync(DnsEndPoint[] gateways) =>
        Outage.FindAsync(gateways, TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken);
}
