using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorleans.Hosting.Shedding;
using Quorleans.Hosting.Tests.Shedding;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests.SignalR;

/// <summary>SignalR's backplane in a silo whose load shedding refuses other work.</summary>
[Slow]
public sealed class HubSheddingTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Peak_HoldsBackNeitherConnectionsNorTheBackplane()
    {
        const int count = 20;
        string node = $"127.0.0.1:{Ports.FindRun(1)}";
        await using SheddingSilo silo = new();
        await silo.StartAsync(builder =>
        {
            builder.Configuration["Orleans:Quorleans:Nodes:0"] = node;
            builder.Configuration["Orleans:Quorleans:Node"] = "n1";
            builder.Services.AddSignalR().AddQuorleans();
        });
        using IHost client = await StartClientAsync(node);
        IHubContext<DoorHub> hub = client.Services.GetRequiredService<IHubContext<DoorHub>>();
        IDoorGrain grain = client.Services.GetRequiredService<IGrainFactory>().GetGrain<IDoorGrain>("refused");
        await silo.BeginPeakAsync(new LoadSample(0, IsHeapFull: true));
        await Eventually.Holds("calls are refused", async () => await Record.ExceptionAsync(grain.Visit) is GatewayTooBusyException);

        // A request that the door counted would now wait or be refused.
        ConcurrentQueue<int> received = new();
        HubConnection[] connections = [.. Enumerable.Range(0, count).Select(_ => Connect(silo, received))];
        try
        {
            await Task.WhenAll(connections.Select(static connection => connection.StartAsync(Token)));
            // The server answers a call only after it has added the connection.
            foreach (HubConnection connection in connections)
                await Assert.ThrowsAsync<HubException>(() => connection.InvokeAsync("unknown", Token));
            for (int number = 0; number < count; number++) await hub.Clients.All.SendAsync("number", number, Token);

            await Eventually.Holds("each connection has each message", () => received.Count == count * count);
            await Assert.ThrowsAsync<IOException>(() => hub.Clients.Client("nobody").InvokeAsync<int>("number", Token));
            await Eventually.Holds("calls are still refused", async () => await Record.ExceptionAsync(grain.Visit) is not null);
        }
        finally
        {
            foreach (HubConnection connection in connections) await connection.DisposeAsync();
            await client.StopAsync(Token);
        }
    }

    private static HubConnection Connect(SheddingSilo silo, ConcurrentQueue<int> received)
    {
        HubConnection connection = new HubConnectionBuilder()
            .WithUrl(new Uri(silo.Http.BaseAddress!, "/hub"), HttpTransportType.WebSockets, static http =>
                (http.SkipNegotiation, http.WebSocketConfiguration) = (true, static socket => socket.Proxy = null))
            .Build();
        connection.On<int>("number", received.Enqueue);
        return connection;
    }

    private static async Task<IHost> StartClientAsync(string node)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleansClient(client => client.UseQuorleansClustering(options => options.Nodes.Add(node)));
        builder.Services.AddSignalR().AddQuorleans();
        IHost host = builder.Build();
        await host.StartAsync(Token);
        return host;
    }
}
