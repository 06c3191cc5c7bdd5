using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The log of a healthy start: no error, no stack trace, and one line about each node's data.</summary>
public sealed class StartLogTests : IDisposable
{
    private const int PortsOfOne = 3;
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly RecordedLog _log = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _log.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Application_LogsNoError_AndSaysWhereItsDataIs_AtItsFirstStart_AndAtARollingRestart(int count)
    {
        int port = Ports.FindRun(count * PortsOfOne);
        string data = Path.Combine(_folder.Path, "quorleans");
        IHost[] silos = [.. Enumerable.Range(0, count).Select(i => Build(port, i, count))];
        try
        {
            await Task.WhenAll(silos.Select(static silo => Task.Run(() => silo.StartAsync(Stop)))).WaitAsync(Eventually.Timeout, Stop);
            await UseAsync(silos);
            Assert.Empty(_log.Failures);
            Assert.Equal(Lines("created a new", data, count), _log.TakeStoreLines());
            for (int i = 0; i < count; i++)
            {
                await silos[i].StopAsync(Stop);
                silos[i].Dispose();
                await UseAsync(silos.Where(silo => silo != silos[i]));
                silos[i] = Build(port, i, count);
                await silos[i].StartAsync(Stop).WaitAsync(Eventually.Timeout, Stop);
                await UseAsync(silos);
            }

            // A call that is in flight when its callee leaves may fail, and Orleans may log that. No later call may be sent.
            Assert.DoesNotContain(_log.Failures, static failure => failure.Contains("Submit", StringComparison.Ordinal));
            Assert.Equal(Lines("opened the existing", data, count), _log.TakeStoreLines());
        }
        finally
        {
            foreach (IHost silo in silos) silo.Dispose();
        }
    }

    [Fact]
    public async Task EmbeddedCluster_LogsNoError_AndSaysWhereItsDataIs()
    {
        EmbeddedClusterOptions options = new()
        {
            DataDirectory = _folder.Path, SiloPort = 0, GatewayPort = 0, ConfigureLogging = logging => logging.AddProvider(_log),
        };
        await using EmbeddedCluster cluster = new(options);
        await cluster.StartAsync(Stop);
        await Eventually.Holds("g1 has a leader", async () =>
            GrainInterfaces.ReplicaStatus.FindLeader(await cluster.GetReplicasAsync("g1")) is not null);
        Assert.Empty(_log.Failures);
        Assert.Equal(Lines("created a new", _folder.Path, 3), _log.TakeStoreLines());
    }

    private static string[] Lines(string action, string data, int count) =>
        [.. Enumerable.Range(1, count).Select(i => Text($"Node n{i} {action} store in {Path.Combine(data, Text($"n{i}"))}"))];

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private static async Task UseAsync(IEnumerable<IHost> silos)
    {
        foreach (IHost silo in silos) await silo.Services.GetRequiredService<IClerk>().AppendAsync("a", "1", Stop);
    }

    private IHost Build(int firstPort, int index, int count)
    {
        int port = firstPort + (index * PortsOfOne);
        HostApplicationBuilderSettings settings = new() { ContentRootPath = _folder.Path };
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(settings);
        builder.Logging.ClearProviders().AddProvider(_log);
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
            if (logLevel >= LogLevel.Error || exception is not null) Failures.Enqueue($"{logLevel} {eventId.Id}: {text} {exception}");
        }

        public void Dispose()
        {
        }
    }
}
