using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Clerk;
using Quorleans.Tests.Shared;

namespace Quorleans.Client.Tests;

/// <summary>How a client starts while a gateway is paused, which takes its connection and says nothing.</summary>
public sealed class ConnectorTests
{
    // Long enough that advancing the time does not expire it before the awakened work has run.
    private static readonly TimeSpan Timeout = TimeSpan.FromHours(1);
    private readonly FakeTimeProvider _time = new();
    private readonly List<StartingHost> _hosts = [];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task AStartThatHangs_IsFollowedByAnother_AndGivenUpWhenThatIsUp()
    {
        Task<IHost> start = StartAsync(static number => number < 2 ? new TaskCompletionSource().Task : Task.CompletedTask);
        Assert.Single(_hosts);
        while (_hosts.Count < 3) await PassAsync();
        Assert.Same(_hosts[2], await start);
        Assert.Equal(3, _hosts.Count);
        Assert.False(_hosts[2].Disposed.IsCompleted);
        foreach (StartingHost host in _hosts[..2])
        {
            await host.Disposed.WaitAsync(Stop);
            Assert.True((await host.TokenOfStart.WaitAsync(Stop)).IsCancellationRequested);
        }
    }

    [Fact]
    public async Task AGatewayWhoseNameIsUnknown_DoesNotHideTheOthers()
    {
        using TcpListener gateway = new(IPAddress.Loopback, 0);
        gateway.Start();
        IPEndPoint listens = (IPEndPoint)gateway.LocalEndpoint;
        DnsEndPoint gone = new("gone..invalid", 1);
        ConnectOptions options = new() { Gateways = "", Timeout = Eventually.Timeout };
        GatewayAddresses both = new(() => [gone, new DnsEndPoint("127.0.0.1", listens.Port)]), only = new(() => [gone]);
        Assert.Equal([listens], (await OrleansConnector.ProbeAsync(both, options, Stop)).Found);
        ClientException error = await Assert.ThrowsAsync<ClientException>(() => OrleansConnector.ProbeAsync(only, options, Stop));
        Assert.Contains("gone..invalid", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Application_IsFound_OnlyIfNoServerRuns()
    {
        // A bound socket keeps its port, and refuses connections until it listens.
        using Socket server = Bind(), application = Bind();
        ConnectOptions options = new()
        {
            Gateways = $"{server.LocalEndPoint}", FallbackGateway = $"{application.LocalEndPoint}", Timeout = TimeSpan.FromMinutes(5),
        };
        OrleansConnector connector = new();
        ClientException error = await Assert.ThrowsAsync<ClientException>(() => connector.ConnectAsync(options, Stop));
        Assert.StartsWith(
            $"no Quorleans cluster at {options.Gateways}, {options.FallbackGateway};", error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("dotnet run", error.Message, StringComparison.Ordinal);
        Assert.False(await connector.UsesFallbackAsync(options, Stop));
        application.Listen();
        Assert.True(await connector.UsesFallbackAsync(options, Stop));
        server.Listen();
        Assert.False(await connector.UsesFallbackAsync(options, Stop));

        // The second process of the application has that port, unless a server's HTTP port answers.
        using Socket http = Bind();
        options = options with { ServerHttp = $"{http.LocalEndPoint}" };
        Assert.True(await connector.UsesFallbackAsync(options, Stop));
        http.Listen();
        Assert.False(await connector.UsesFallbackAsync(options, Stop));

        static Socket Bind()
        {
            Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
            return socket;
        }
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(3, 2)]
    [InlineData(10, 2)]
    [InlineData(60, 12)]
    public void WaitForAnAnswer_GrowsWithALongTimeout(int timeout, int seconds) => Assert.Equal(
        TimeSpan.FromSeconds(seconds),
        new ConnectOptions { Gateways = "", Timeout = TimeSpan.FromSeconds(timeout) }.AnswerTimeout);

    [Fact]
    public async Task OneThatIsOnlySlow_IsTakenAllTheSame()
    {
        TaskCompletionSource slow = new();
        Task<IHost> start = StartAsync(number => number == 0 ? slow.Task : new TaskCompletionSource().Task);
        while (_hosts.Count < 4) await PassAsync();
        slow.SetResult();
        Assert.Same(_hosts[0], await start);
        await _hosts[3].Disposed.WaitAsync(Stop);
        Assert.Equal(4, _hosts.Count);
    }

    [Fact]
    public async Task WhenNoneStarts_ItEndsInTime()
    {
        Task<IHost> start = StartAsync(static _ => new TaskCompletionSource().Task);
        while (!start.IsCompleted) await PassAsync();
        await Assert.ThrowsAsync<TimeoutException>(() => start);
        Assert.Equal(4, _hosts.Count);
        foreach (StartingHost host in _hosts) await host.Disposed.WaitAsync(Stop);
    }

    private Task<IHost> StartAsync(Func<int, Task> start) => ClusterConnector.StartAsync(
        number =>
        {
            StartingHost host = new(start(number));
            _hosts.Add(host);
            return host;
        }, Timeout, _time, Stop);

    private async Task PassAsync()
    {
        Stop.ThrowIfCancellationRequested();
        _time.Advance(TimeSpan.FromMilliseconds(100));
        await Task.Yield();
    }

    private sealed class StartingHost(Task started) : IHost
    {
        private readonly TaskCompletionSource _disposed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource<CancellationToken> _token = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Disposed => _disposed.Task;

        // A start runs on the thread pool, so it may begin after it was given up.
        public Task<CancellationToken> TokenOfStart => _token.Task;

        public IServiceProvider Services => throw new NotSupportedException();

        public Task StartAsync(CancellationToken cancellationToken = default)
        {
            _token.SetResult(cancellationToken);
            return started;
        }

        public Task StopAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

        public void Dispose() => _disposed.TrySetResult();
    }
}
