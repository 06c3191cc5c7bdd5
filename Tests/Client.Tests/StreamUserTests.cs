using System.Collections.Concurrent;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Providers;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Client.Tests;

/// <summary>The streams of an application whose store has TLS and users.</summary>
[Slow]
public sealed class StreamUserTests : IAsyncDisposable
{
    private const string Provider = "orders", Password = "a long password";
    private readonly GatewayCluster _store = new();
    private readonly Stack<IHost> _hosts = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        foreach (IHost host in _hosts)
        {
            await host.StopAsync(CancellationToken.None);
            await ((IAsyncDisposable)host).DisposeAsync();
        }

        await _store.DisposeAsync();
    }

    [Fact]
    public async Task Clients_ProduceWithTheRoleWrite_AndSubscribeAndRewindWithTheRoleRead()
    {
        await StartStoreAsync();
        await EarlyReaderIsToldToWaitAsync();
        int port = Ports.FindRun(2);
        IHost silo = await StartAsync(host => host.UseOrleans(own => own.ConfigureEndpoints(IPAddress.Loopback, port, port + 1)
            .UseQuorleans(As("writer")).AddQuorleansStreams(Provider, static options => options.Queues = 1)));
        IAsyncStream<int> writer = await StartClientAsync("writer"), reader = await StartClientAsync("reader");
        ConcurrentQueue<(int Number, StreamSequenceToken? Token)> live = await SubscribeAsync(writer, null);
        foreach (int number in (int[])[1, 2]) await writer.OnNextAsync(number);
        await Eventually.Holds("the events are delivered", async () =>
            live.Count >= 2 && (await _store.RunAsync("streams --json")).Text.Contains("\"backlog\":0,", StringComparison.Ordinal));

        // A new agent does not know the stream. Only a new record in the queue makes it look for the subscriber.
        IControllable agents = silo.Services.GetRequiredKeyedService<IControllable>(Provider);
        await agents.ExecuteCommand((int)PersistentStreamProviderCommand.StopAgents, null);
        await agents.ExecuteCommand((int)PersistentStreamProviderCommand.StartAgents, null);
        ConcurrentQueue<(int Number, StreamSequenceToken? Token)> rewound = await SubscribeAsync(reader, live.First().Token);
        await Eventually.Holds("the reader gets the earlier events", () => rewound.Count >= 2);

        QuorleansStorageException refusal = await Assert.ThrowsAsync<QuorleansStorageException>(() => reader.OnNextAsync(-1));
        Assert.Equal(OperationOutcome.DidNotHappen, refusal.Outcome);
        Assert.Contains("User reader has the role read; this needs the role write", refusal.Message, StringComparison.Ordinal);
        await writer.OnNextAsync(3);
        await Eventually.Holds("the reader gets the next event", () => rewound.Any(static one => one.Number == 3));
        Assert.Equal([1, 2, 3], rewound.Select(static one => one.Number).Distinct());
    }

    private static async Task<ConcurrentQueue<(int, StreamSequenceToken?)>> SubscribeAsync(
        IAsyncStream<int> stream, StreamSequenceToken? from)
    {
        ConcurrentQueue<(int, StreamSequenceToken?)> received = [];
        await stream.SubscribeAsync(
            (int number, StreamSequenceToken? token) =>
            {
                received.Enqueue((number, token));
                return Task.CompletedTask;
            },
            from!);
        return received;
    }

    private async Task StartStoreAsync()
    {
        await _store.StartAsync(Hosts.Process, Cancel);
        string file = Path.Combine(_store.Folder, "password");
        await File.WriteAllTextAsync(file, Password, Cancel);
        _store.User = new ClusterCredentials("ann", Password);
        foreach (string user in (string[])["ann --role operate", "writer --role write", "reader --role read"])
            await _store.SucceedAsync($"user add {user} --password-file {file}");
    }

    private async Task EarlyReaderIsToldToWaitAsync()
    {
        ServiceCollection services = new();
        services.AddQuorleansClerk(_store.Gateway, options => (options.Secret, options.Credentials, options.Clerk.OperationTimeout) =
            (_store.Secret, new ClusterCredentials("reader", Password), Eventually.Timeout));
        await using ServiceProvider provider = services.BuildServiceProvider();
        ClerkMembershipTable table = new(provider.GetRequiredService<IClerk>(), new ClusterOptions());
        await Assert.ThrowsAsync<SiloUnavailableException>(() => table.InitializeMembershipTableAsync(tryInitTableVersion: true, Cancel));
    }

    private Action<QuorleansOptions> As(string user) => options =>
    {
        options.Secret = _store.Secret;
        options.Connect(_store.Gateway);
        options.Connection!.Credentials = new ClusterCredentials(user, Password);
    };

    private async Task<IAsyncStream<int>> StartClientAsync(string user)
    {
        IHost client = await StartAsync(host => host.UseOrleansClient(own =>
            own.UseQuorleansClustering(As(user)).AddQuorleansStreams(Provider, static options => options.Queues = 1)));
        return client.Services.GetRequiredService<IClusterClient>().GetStreamProvider(Provider).GetStream<int>("orders", "ann");
    }

    private async Task<IHost> StartAsync(Action<HostApplicationBuilder> configure)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ContentRootPath = _store.Folder });
        builder.Services.Configure<ClerkOptions>(static clerk => clerk.OperationTimeout = Eventually.Timeout);
        builder.Services.Configure<ClientMessagingOptions>(static calls => calls.ResponseTimeout = Eventually.Timeout);
        configure(builder);
        IHost host = builder.Build();
        _hosts.Push(host);
        await host.StartAsync(Cancel).WaitAsync(Eventually.Timeout, Cancel);
        return host;
    }
}
