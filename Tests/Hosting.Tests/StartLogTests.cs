using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The log of a healthy start: no error, no stack trace, and one line about each node's data.</summary>
/// <remarks>These tests run alone, because the clusters of other tests would use up the timeouts of the same process.</remarks>
[CollectionDefinition(nameof(StartLogTests), DisableParallelization = true), Collection(nameof(StartLogTests))]
[Slow]
public sealed class StartLogTests
{
    private const int PortsOfOne = 3;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Application_LogsNoError_AndSaysWhereItsDataIs_AtItsFirstStart_AndAtARollingRestart(int count)
    {
        using TestDirectory root = TestDirectory.OnDisk();
        using RecordedLog log = new();
        string folder = root.Path;
        int port = Ports.FindRun(count * PortsOfOne);
        string data = Path.Combine(folder, "quorleans");
        IHost[] silos = [.. Enumerable.Range(0, count).Select(i => Build(folder, log, port, i, count))];
        try
        {
            await Task.WhenAll(silos.Select(static silo => Task.Run(() => silo.StartAsync(Stop)))).WaitAsync(Eventually.Timeout, Stop);
            await UseAsync(silos);
            Assert.Empty(log.Failures);
            Assert.Equal(Lines("created a new", data, count), log.TakeStoreLines());
            for (int i = 0; i < count; i++)
            {
                await silos[i].StopAsync(Stop);
                silos[i].Dispose();
                await UseAsync(silos.Where(silo => silo != silos[i]));
                silos[i] = Build(folder, log, port, i, count);
                await silos[i].StartAsync(Stop).WaitAsync(Eventually.Timeout, Stop);
                await UseAsync(silos);
            }

            // A call that is in flight when its callee leaves may fail, and Orleans may log that. No later call may be sent.
            Assert.DoesNotContain(log.Failures, static failure => failure.Contains("Submit", StringComparison.Ordinal));
            Assert.Equal(Lines("opened the existing", data, count), log.TakeStoreLines());
        }
        finally
        {
            foreach (IHost silo in silos) silo.Dispose();
        }
    }

    [Fact]
    public async Task EmbeddedCluster_LogsNoError_AndSaysWhereItsDataIs()
    {
        using TestDirectory root = TestDirectory.OnDisk();
        using RecordedLog log = new();
        string folder = root.Path;
        EmbeddedClusterOptions options = new()
        {
            DataDirectory = folder, SiloPort = 0, GatewayPort = 0, ConfigureLogging = logging => logging.AddProvider(log),
        };
        await using EmbeddedCluster cluster = new(options);
        await cluster.StartAsync(Stop);
        await Eventually.Holds("g1 has a leader", async () => await cluster.FindLeaderAsync("g1") is not null);
        Assert.Empty(log.Failures);
        Assert.Equal(Lines("created a new", folder, 3), log.TakeStoreLines());
    }

    private static string[] Lines(string action, string data, int count) =>
        [.. Enumerable.Range(1, count).Select(i => Text($"Node n{i} {action} store in {Path.Combine(data, Text($"n{i}"))}"))];

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private static async Task UseAsync(IEnumerable<IHost> silos)
    {
        foreach (IHost silo in silos) await silo.Services.GetRequiredService<IClerk>().AppendAsync("a", "1", Stop);
    }

    private static IHost Build(string folder, RecordedLog log, int firstPort, int index, int count)
    {
        int port = firstPort + (index * PortsOfOne);
        HostApplicationBuilderSettings settings = new() { ContentRootPath = folder };
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(settings);
        builder.Logging.ClearProviders().AddProvider(log);
        builder.Services.Configure<ClerkOptions>(static clerk => clerk.OperationTimeout = Eventually.Timeout);
        builder.Configuration["Orleans:Endpoints:AdvertisedIPAddress"] = "127.0.0.1";
        builder.Configuration["Orleans:Endpoints:SiloPort"] = Text($"{port}");
        builder.Configuration["Orleans:Endpoints:GatewayPort"] = Text($"{port + 1}");
        builder.UseOrleans(silo => silo.UseQuorleans(options =>
        {
            if (count == 1) return;
            for (int i = 0; i < count; i++) options.Nodes.Add(Text($"127.0.0.1:{firstPort + (i * PortsOfOne) + 2}"));
            options.Node = Text($"n{index + 1}");
        }));
        return builder.Build();
    }

    /// <summary>Records the entries that an application sees with the default level.</summary>
    private sealed class RecordedLog : ILoggerProvider, ILogger
    {
        private readonly ConcurrentQueue<string> _storeLines = new();

        /// <summary>Errors, and entries with a stack trace.</summary>
        public ConcurrentQueue<string> Failures { get; } = new();

        public string[] TakeStoreLines()
        {
            string[] lines = [.. _storeLines.Order(StringComparer.Ordinal)];
            _storeLines.Clear();
            return lines;
        }

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            string text = formatter(state, exception);
            if (text.Contains(" store in ", StringComparison.Ordinal)) _storeLines.Enqueue(text);
            // Orleans adds a stack trace to its warning about a late probe, which only says that the machine is busy.
            if (logLevel >= LogLevel.Error || (exception is not null && !text.Contains("response for probe", StringComparison.Ordinal)))
                Failures.Enqueue($"{logLevel} {eventId.Id}: {text} {exception}");
        }

        public void Dispose()
        {
        }
    }
}
