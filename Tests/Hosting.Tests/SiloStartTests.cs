using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Starts of silos whose store cannot be used, or not yet.</summary>
[Slow]
public sealed class SiloStartTests : IDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(null)]
    [InlineData(20_000_000L)]
    public async Task MemoryBudget_LeavesMostOfTheHeapToTheApplication_UnlessTheSettingsNameOne(long? setting)
    {
        string? text = setting?.ToString(CultureInfo.InvariantCulture);
        using IHost host = Build(Ports.FindRun(3), static _ => { }, configureSilo: silo =>
        {
            if (text is not null) silo.Configuration["Orleans:Quorleans:MemoryBudgetBytes"] = text;
        });
        await host.StartAsync(TestContext.Current.CancellationToken);
        long budget = host.Services.GetRequiredService<NodeHost>().Service!.Raft!.Memory.BudgetBytes;
        await host.StopAsync(TestContext.Current.CancellationToken);
        Assert.Equal(setting ?? (GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 5 * 2), budget);
    }

    [Fact]
    public async Task OnlyProcess_WhoseLogIsLost_EndsWithTheReason()
    {
        int port = Ports.FindRun(3);
        using (IHost first = Build(port, static _ => { }))
        {
            await first.StartAsync(TestContext.Current.CancellationToken);
            await first.StopAsync(TestContext.Current.CancellationToken);
        }

        string node = Path.Combine(_folder.Path, "quorleans", "n1");
        Assert.Equal("*\n", await File.ReadAllTextAsync(Path.Combine(_folder.Path, "quorleans", ".gitignore"), TestContext.Current.CancellationToken));
        foreach (string log in Directory.EnumerateFiles(node, "*.log")) File.Delete(log);
        // The second process has a list of nodes, as clients need it.
        using IHost second = Build(port, options => options.Nodes.Add(PeerAt(port + 2)));
        ClusterException error = await Assert.ThrowsAsync<ClusterException>(() => second.StartAsync(TestContext.Current.CancellationToken).WaitAsync(Eventually.Timeout));
        Assert.Contains("has lost its log", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("n1", null, false, "move that folder to the node's data folder")]
    [InlineData("n1", "volume", false, "set DataDirectory to another folder")]
    [InlineData("n1", "volume", true, "move that folder to the node's data folder")]
    [InlineData("kv", null, false, "start the process as node 'n1' again")]
    public async Task ClusterFile_DoesNotHideTheDataOfAnApplicationThatRanAlone(string node, string? data, bool setsDirectory, string remedy)
    {
        string own = Path.Combine(_folder.Path, setsDirectory ? "own" : "quorleans");
        using (IHost alone = Build(Ports.FindRun(2), Set))
        {
            await alone.StartAsync(TestContext.Current.CancellationToken);
            await alone.Services.GetRequiredService<IClerk>().PutAsync("a", "1", TestContext.Current.CancellationToken);
            await alone.StopAsync(TestContext.Current.CancellationToken);
        }

        using IHost host = await BuildWithFileAsync(data is null ? "" : $"\"data\": \"{data}\",", node, Set);
        ClusterException refusal = await Assert.ThrowsAsync<ClusterException>(() => host.StartAsync(TestContext.Current.CancellationToken).WaitAsync(Eventually.Timeout));
        Assert.Contains($"'{Path.Combine(own, "n1")}'", refusal.Message, StringComparison.Ordinal);
        Assert.Contains(remedy, refusal.Message, StringComparison.Ordinal);

        // The remedies work.
        string target = Path.Combine(_folder.Path, data ?? "data", "n1");
        if (Directory.Exists(target)) Directory.Delete(target, recursive: true);
        Directory.CreateDirectory(Path.GetDirectoryName(target)!);
        Directory.Move(Path.Combine(own, "n1"), target);
        using IHost moved = await BuildWithFileAsync(data is null ? "" : $"\"data\": \"{data}\",", "n1", Set);
        await moved.StartAsync(TestContext.Current.CancellationToken).WaitAsync(Eventually.Timeout);
        Assert.Equal("1", await moved.Services.GetRequiredService<IClerk>().GetStringAsync("a", TestContext.Current.CancellationToken));
        await moved.StopAsync(TestContext.Current.CancellationToken);

        void Set(QuorleansOptions options)
        {
            if (setsDirectory) options.DataDirectory = own;
        }
    }

    [Fact]
    public async Task ReadinessProbe_WorksWithoutANode_AndReportsANodeThatHasStopped()
    {
        CancellationToken stop = TestContext.Current.CancellationToken;
        int port = Ports.FindRun(5);
        using IHost one = Build(port, options => options.Nodes.Add(PeerAt(port + 4)));
        Assert.NotEmpty((await ServingGroups.FindAsync(one.Services, stop)).Bad);
        await one.StartAsync(stop);
        using (IHost other = Build(port + 2, options =>
        {
            options.Nodes.Add(PeerAt(port + 4));
            options.StoresData = false;
        }))
        {
            await other.StartAsync(stop);
            await Eventually.Holds("the silo without a node finds the groups", async () => (await ServingGroups.FindAsync(other.Services, stop)).Bad.Count == 0);
            await other.StopAsync(stop);
        }

        await Eventually.Holds("the silo with the node finds them, too", async () => (await ServingGroups.FindAsync(one.Services, stop)).Bad.Count == 0);
        one.Services.GetRequiredService<NodeHost>().Kill();
        Assert.Contains((await ServingGroups.FindAsync(one.Services, stop)).Bad, static problem => problem.Contains("stopped abruptly", StringComparison.Ordinal));
    }

    [Fact]
    public async Task SiloWhoseStoreDoesNotRunYet_WaitsAndNamesItsGateway()
    {
        using SilentPorts silent = new(1);
        using MessageLog log = new(LogLevel.Warning, "waits before it can join");
        using IHost host = Build(Ports.FindRun(2), options =>
        {
            options.Connect(silent.AddressOf(0));
            options.Connection!.Clerk.OperationTimeout = TimeSpan.FromSeconds(0.5);
        }, log);
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        Task start = host.StartAsync(stop.Token);
        Task<string> waits = log.Message;
        Assert.Same(waits, await Task.WhenAny(waits, start));
        Assert.Contains(silent.AddressOf(0), await waits, StringComparison.Ordinal);
        await stop.CancelAsync();
        await Record.ExceptionAsync(() => start);
    }

    [Fact]
    public async Task SiloWithAClockThatStandsStill_Starts_AndStoresData()
    {
        using IHost host = Build(Ports.FindRun(2), static _ => { }, configureSilo: static silo => silo.Services.AddSingleton<TimeProvider>(new FakeTimeProvider()));
        await host.StartAsync(TestContext.Current.CancellationToken);
        await host.Services.GetRequiredService<IClerk>().PutAsync("a", "1", TestContext.Current.CancellationToken);
        await host.StopAsync(TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task SilosThatShareOnlyTheMembershipTable_SaySo()
    {
        ProcessMembershipTable table = new();
        using MessageLog log = new(LogLevel.Critical, "each keeps its own data");
        using IHost one = Build(Ports.FindRun(2), static options => options.DataDirectory = "one", log, Share);
        await one.StartAsync(TestContext.Current.CancellationToken);
        Assert.False(log.Message.IsCompleted);
        using IHost two = Build(Ports.FindRun(2), static options => options.DataDirectory = "two", configureSilo: Share);
        await two.StartAsync(TestContext.Current.CancellationToken);
        Assert.Contains("Nodes", await log.Message.WaitAsync(TestContext.Current.CancellationToken), StringComparison.Ordinal);
        await two.StopAsync(TestContext.Current.CancellationToken);
        await one.StopAsync(TestContext.Current.CancellationToken);

        void Share(ISiloBuilder silo) => silo.Services.AddSingleton<IMembershipTable>(table);
    }

    [Fact]
    public async Task ClusterFile_SetsTheLimitsOfTheClerk()
    {
        using IHost host = await BuildWithFileAsync("\"maxValueBytes\": 4194304,");
        Assert.Equal(4 << 20, host.Services.GetRequiredService<IOptions<ClerkOptions>>().Value.Limits.MaxValueBytes);
    }

    [Fact]
    public void ConnectionToAnotherCluster_SetsTheLimitsOfItsClerk()
    {
        using IHost host = Build(Ports.FindRun(2), static options =>
        {
            options.Connect("127.0.0.1:1"); // nothing connects before the start
            options.Connection!.Clerk.Limits = KeyValueLimits.Default with { MaxValueBytes = 64 << 10 };
        });
        Assert.Equal(64 << 10, host.Services.GetRequiredService<IOptions<ClerkOptions>>().Value.Limits.MaxValueBytes);
    }

    [Fact]
    public async Task ClusterFileWithTls_IsRefused()
    {
        using IHost host = await BuildWithFileAsync("\"tls\": {}, \"users\": true,");
        Assert.Contains("\"tls\"", Assert.Throws<ClusterException>(host.Services.GetRequiredService<SiloPlan>).Message, StringComparison.Ordinal);
    }

    private static string PeerAt(int port) => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{port}");

    private async Task<IHost> BuildWithFileAsync(string settings, string node = "n1", Action<QuorleansOptions>? configure = null)
    {
        string file = Path.Combine(_folder.Path, "cluster.json");
        int port = Ports.FindRun(3);
        string nodes = string.Create(CultureInfo.InvariantCulture, $$"""[{ "name": "{{node}}", "silo": 1, "gateway": 2, "http": 3, "peer": {{port + 2}} }]""");
        await File.WriteAllTextAsync(file, $$"""{ "cluster": "shop", {{settings}} "nodes": {{nodes}} }""", TestContext.Current.CancellationToken);
        return Build(port, options =>
        {
            options.ClusterFile = file;
            configure?.Invoke(options);
        });
    }

    private IHost Build(int port, Action<QuorleansOptions> configure, ILoggerProvider? log = null, Action<ISiloBuilder>? configureSilo = null)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(new HostApplicationBuilderSettings { ContentRootPath = _folder.Path });
        builder.Logging.ClearProviders();
        if (log is not null) builder.Logging.AddProvider(log);
        builder.Services.Configure<ClerkOptions>(static clerk => clerk.OperationTimeout = Eventually.Timeout);
        builder.Configuration["Orleans:Endpoints:AdvertisedIPAddress"] = "127.0.0.1";
        builder.Configuration["Orleans:Endpoints:SiloPort"] = port.ToString(CultureInfo.InvariantCulture);
        builder.Configuration["Orleans:Endpoints:GatewayPort"] = (port + 1).ToString(CultureInfo.InvariantCulture);
        builder.UseOrleans(silo =>
        {
            silo.UseQuorleans(configure);
            configureSilo?.Invoke(silo);
        });
        return builder.Build();
    }

    /// <summary>Waits for a message.</summary>
    private sealed class MessageLog(LogLevel level, string part) : ILoggerProvider, ILogger
    {
        private readonly TaskCompletionSource<string> _message = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<string> Message => _message.Task;

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel == level;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            string text = formatter(state, exception);
            if (logLevel == level && text.Contains(part, StringComparison.Ordinal)) _message.TrySetResult(text);
        }

        public void Dispose()
        {
        }
    }
}
