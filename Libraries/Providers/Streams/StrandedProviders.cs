using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Providers.Streams.Delivery;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Providers.Streams.Subscribers;

namespace Quorleans.Providers.Streams;

/// <summary>Finds the application's stream providers whose events wait, and which no running silo has, as after a new name.</summary>
internal sealed partial class StrandedProviders(IServiceProvider services, ILogger<StrandedProviders> logger)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(15), Interval = TimeSpan.FromMinutes(1);
    private static readonly ConcurrentDictionary<StrandedProviders, bool> Running = [];
    private volatile Dictionary<string, DateTimeOffset> _found = [];
    private BackgroundLoop? _loop;

    /// <summary>The providers that any silo of this process has found, each with the time of its first event.</summary>
    public static IEnumerable<KeyValuePair<string, DateTimeOffset>> OfProcess =>
        Running.Keys.SelectMany(static silo => silo._found).DistinctBy(static provider => provider.Key);

    /// <summary>The names from the last look.</summary>
    public string[] Names => [.. _found.Keys];

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        "Quorleans stranded events", ServiceLifecycleStage.Active, StartAsync, _ => _loop?.StopAsync() ?? Task.CompletedTask);

    /// <inheritdoc/>
    public void Dispose()
    {
        Running.TryRemove(this, out _);
        _ = _loop?.StopAsync();
    }

    /// <summary>Looks once, and returns the pause before the next look.</summary>
    public async Task<TimeSpan> LookAsync(CancellationToken cancellationToken)
    {
        IClerk clerk = services.GetClerk(key: null);
        string service = StreamStore.NameOf(services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId, provider: "");
        Dictionary<string, DateTimeOffset> found = [];
        await foreach (StreamStore provider in StreamStore.ListAsync(clerk, TimeProvider.System, cancellationToken))
        {
            if (!provider.Name.StartsWith(service, StringComparison.Ordinal)) continue;
            if (await IsRunningAsync(clerk, provider, cancellationToken)) continue;
            if (await new WaitingEvents(clerk, provider).FindFirstAsync(cancellationToken) is { } first)
                found[StreamStore.ProviderIn(provider.Name)] = first;
        }

        foreach (string name in found.Keys.Except(_found.Keys)) LogStranded(logger, name, found[name]);
        if (found.Count > 0 && Running.TryAdd(this, true)) StreamMetrics.Publish();
        _found = found;
        return Interval;
    }

    private Task StartAsync(CancellationToken cancellationToken)
    {
        // A store that does not answer has alarms of its own.
        _loop = new("the search for stranded events", LookAsync, TimeProvider.System, logger)
        {
            FirstPause = FirstPause, RetryPause = Interval, IsExpected = static error => error is ClerkException,
        };
        _ = _loop.RunAsync(host: null, CancellationToken.None);
        return Task.CompletedTask;
    }

    private async Task<bool> IsRunningAsync(IClerk clerk, StreamStore provider, CancellationToken cancellationToken)
    {
        IQueueAdapterFactory? own = services.GetKeyedService<IQueueAdapterFactory>(StreamStore.ProviderIn(provider.Name));
        if (own is StreamAdapter { ClerkKey: null }) return true;
        ClusterMembershipSnapshot members = services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot;
        return await new SiloRecords(clerk, provider.Name).ListSilosAsync(cancellationToken)
            .AnyAsync(silo => members.GetSiloStatus(silo) == SiloStatus.Active, cancellationToken);
    }

    [LoggerMessage(9106, LogLevel.Warning, "Events wait for the stream provider '{Provider}', which no running silo has. The first is due "
        + "at {Due:u}. To deliver them, add the provider again with AddQuorleansStreams. 'quorleans streams drop' deletes them.")]
    private static partial void LogStranded(ILogger logger, string provider, DateTimeOffset due);
}
