using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorleans.Clerk;

namespace Quorleans.Hosting.Tests;

/// <summary><c>Configure&lt;ClerkOptions&gt;</c> also applies to a Clerk that reaches a separate store.</summary>
public sealed class ConnectionOptionsTests
{
    [Theory]
    [InlineData("silo")]
    [InlineData("client")]
    [InlineData("plain")]
    [InlineData("keyed")]
    public async Task HostsTimeout_Applies_ToAConnection(string kind)
    {
        using TcpListener silent = new(IPAddress.Loopback, 0);
        silent.Start();
        string gateway = silent.LocalEndpoint.ToString()!;
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        if (kind == "silo") builder.UseOrleans(silo => silo.UseQuorleans(options => options.Connect(gateway)));
        else if (kind == "client") builder.UseOrleansClient(client => client.UseQuorleansClustering(options => options.Connect(gateway)));
        else if (kind == "plain") builder.Services.AddQuorleansClerk(gateway);
        else builder.Services.AddQuorleansClerk(kind, gateway);
        builder.Services.Configure<ClerkOptions>(static clerk => clerk.OperationTimeout = TimeSpan.FromMilliseconds(100));
        using IHost host = builder.Build();
        IClerk clerk = host.Services.GetRequiredKeyedService<IClerk>(kind == "keyed" ? kind : null);
        ClerkException failure = await Assert.ThrowsAsync<ClerkException>(() => clerk.GetAsync("a", TestContext.Current.CancellationToken));
        Assert.StartsWith("The store was not open within 0.1 s", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, "a")]
    [InlineData(false, "n1")]
    public void ConnectionsOwnOptions_Win_AndASecondStoreKeepsItsNodes(bool isOnlyStore, string node)
    {
        using ServiceProvider host = new ServiceCollection()
            .Configure<ClerkOptions>(static clerk => (clerk.MaxBatchOperations, clerk.MaxBatchesInFlight, clerk.Nodes) = (5, 6, ["a"]))
            .BuildServiceProvider();
        ClerkOptions combined = ConnectionClerkOptions.Combine(new ClerkOptions { MaxBatchOperations = 7 }, host, isOnlyStore);
        Assert.Equal((7, 6, node), (combined.MaxBatchOperations, combined.MaxBatchesInFlight, combined.Nodes[0]));
    }
}
