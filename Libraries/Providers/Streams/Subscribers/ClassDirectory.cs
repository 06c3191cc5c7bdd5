using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration.Overrides;
using Orleans.Metadata;
using Quorleans.Clerk;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Subscribers;

/// <summary>Records this silo's grain classes in the store, and follows the records of all silos.</summary>
/// <remarks>Orleans knows only the classes of running silos. Without the records, events for any other class would be dropped.</remarks>
internal sealed partial class ClassDirectory(IServiceProvider services, string provider)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan AfterWatch = TimeSpan.FromSeconds(1), WatchPoll = TimeSpan.FromMilliseconds(50);
    private readonly CancellationTokenSource _stop = new();
    private readonly HashSet<GrainType> _everRecorded = [];
    private GrainBindingsResolver? _bindings;
    private Task _running = Task.CompletedTask;
    private volatile RecordedClasses? _recorded;
    private volatile SubscriberClasses? _current;
    private long? _written;
    private SubscriberCopy? _copy;
    private BackgroundLoop? _saver;
    private long _restoredVersion;

    // A provider without events writes no copy, so that a restore finds an empty store.
    private volatile bool _hasQueues;

    /// <summary>The classes at this moment, as the same object until they change; null until the records are read.</summary>
    public SubscriberClasses? Current
    {
        get
        {
            if (_recorded is not { } recorded) return null;
            IReadOnlyDictionary<GrainType, GrainBindings> running = _bindings!.GetAllBindings().Bindings;
            return _current is { } known && known.IsMadeOf(running, recorded) ? known : _current = new(services, running, recorded);
        }
    }

    /// <summary>Waits until <see cref="Current"/> has the classes of a restore. A reader calls it whenever its queue opens.</summary>
    public async Task CatchUpAsync(CancellationToken cancellationToken)
    {
        _hasQueues = true;
        _saver!.Wake();
        while (true)
        {
            long stored = await _copy!.ReadRestoredVersionAsync(cancellationToken).ConfigureAwait(false);
            if (stored == Volatile.Read(ref _restoredVersion)) return;
            await Task.Delay(WatchPoll, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe($"Quorleans streams {provider}", ServiceLifecycleStage.Active, StartAsync, StopAsync);

    /// <inheritdoc/>
    public void Dispose() => _stop.Cancel();

    private static string[] PatternsOf(GrainProperties grain) =>
    [
        .. from property in grain.Properties
           where property.Key.StartsWith("binding.", StringComparison.Ordinal) && property.Key.EndsWith(".type", StringComparison.Ordinal)
           where property.Value == WellKnownGrainTypeProperties.StreamBindingTypeValue
           select grain.Properties[property.Key[..^"type".Length] + WellKnownGrainTypeProperties.StreamBindingPatternKey],
    ];

    private Task StartAsync(CancellationToken cancellationToken)
    {
        _bindings = services.GetRequiredService<GrainBindingsResolver>();
        object? clerkKey = services.GetRequiredService<IOptionsMonitor<QuorleansStreamOptions>>().Get(provider).ClerkKey;
        IClerk clerk = services.GetClerk(clerkKey);
        string name = StreamStore.NameOf(services.GetProviderClusterOptions(provider).Value.ServiceId, provider);
        SiloRecords records = new(clerk, name);
        _copy = new SubscriberCopy(clerk, name);
        ILogger logger = services.GetRequiredService<ILogger<StreamAdapter>>();
        BackgroundLoop loop = new($"the grain classes of '{provider}'", stop => FollowAsync(records, stop), TimeProvider.System, logger)
        {
            LogError = e => LogUnavailable(logger, provider, e.Message),
        };
        _saver = new($"the copy of the grain classes of '{provider}'", SaveCopyAsync, TimeProvider.System, logger)
        {
            LogError = loop.LogError, FirstPause = Timeout.InfiniteTimeSpan,
        };
        // A watch that works never ends, so the host would take an earlier failure for a lasting one.
        _running = Task.WhenAll(loop.RunAsync(host: null, _stop.Token), _saver.RunAsync(host: null, _stop.Token));
        return Task.CompletedTask;
    }

    private async Task StopAsync(CancellationToken cancellationToken)
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task<TimeSpan> SaveCopyAsync(CancellationToken cancellationToken)
    {
        await _copy!.SaveAsync(cancellationToken).ConfigureAwait(false);
        return Timeout.InfiniteTimeSpan;
    }

    private async Task<TimeSpan> FollowAsync(SiloRecords records, CancellationToken cancellationToken)
    {
        // An IP address can pass to a silo with another role. A host name and port stand for the same process of a deployment.
        ILocalSiloDetails silo = services.GetRequiredService<ILocalSiloDetails>();
        string host = FormattableString.Invariant($"{silo.DnsHostName}:{silo.SiloAddress.Endpoint.Port}");
        SiloRecord own = new(
            silo.SiloAddress.ToParsableString(),
            services.GetRequiredService<IClusterManifestProvider>().LocalGrainManifest.Grains
                .ToDictionary(static grain => grain.Key.ToString()!, static grain => PatternsOf(grain.Value)));
        await foreach (var all in records.WatchAsync(cancellationToken).ConfigureAwait(false))
        {
            // A store with a copy and without records was restored. No queue is read until the watch returns the copy's classes.
            if (all.Count == 0 && await _copy!.ReadAsync(cancellationToken).ConfigureAwait(false) is { } saved)
            {
                await _copy.RestoreAsync(saved, cancellationToken).ConfigureAwait(false);
                continue;
            }

            ILookup<GrainType, string[]> patterns = all.Values.SelectMany(static one => one.Record.Classes)
                .ToLookup(static one => GrainType.Create(one.Key), static one => one.Value);
            _everRecorded.UnionWith(patterns.Select(static one => one.Key));
            _recorded = new RecordedClasses(patterns, [.. _everRecorded]);
            Volatile.Write(ref _restoredVersion, all.GetValueOrDefault(SubscriberCopy.RestoredHost).Version);
            if (_hasQueues) _saver!.Wake();
            if (_written is null)
            {
                // This also ends the wait for classes that the host had before, and has no more.
                _written = await records.PutAsync(host, own, cancellationToken).ConfigureAwait(false);
                foreach ((string other, (SiloRecord record, long version)) in all)
                {
                    if (other != host && Covers(own, record) && HasEnded(record))
                        await records.DeleteAsync(other, version, cancellationToken).ConfigureAwait(false);
                }
            }
            else if (!all.TryGetValue(host, out var stored) || (stored.Version > _written && !Covers(stored.Record, own)))
            {
                // The union keeps two silos with one host name from overwriting each other for ever.
                var classes = own.Classes.UnionBy(stored.Record?.Classes ?? [], static one => one.Key).ToDictionary();
                _written = await records.PutAsync(host, own with { Classes = classes }, cancellationToken).ConfigureAwait(false);
            }

            await _copy!.ReleaseAsync(all, cancellationToken).ConfigureAwait(false);
        }

        return AfterWatch;

        static bool Covers(SiloRecord larger, SiloRecord smaller) => smaller.Classes.Keys.All(larger.Classes.ContainsKey);
    }

    private bool HasEnded(SiloRecord record) => services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot
        .GetSiloStatus(SiloAddress.FromParsableString(record.Silo)) is SiloStatus.Dead or SiloStatus.None;

    [LoggerMessage(9100, LogLevel.Warning, "The stream provider '{Provider}' waits for the store to record this silo's grain classes, or "
        + "to read those of the others: {Reason}")]
    private static partial void LogUnavailable(ILogger logger, string provider, string reason);
}
