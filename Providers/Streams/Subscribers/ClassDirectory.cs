using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration.Overrides;
using Orleans.Metadata;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Subscribers;

/// <summary>Records this silo's grain classes in the store, and follows the records of all silos.</summary>
/// <remarks>Orleans knows only the classes of running silos. Without the records, events for any other class would be dropped.</remarks>
internal sealed partial class ClassDirectory(IServiceProvider services, string provider)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan AfterWatch = TimeSpan.FromSeconds(1);
    private readonly CancellationTokenSource _stop = new();
    private readonly HashSet<GrainType> _everRecorded = [];
    private GrainBindingsResolver? _bindings;
    private Task _running = Task.CompletedTask;
    private volatile RecordedClasses? _recorded;
    private volatile SubscriberClasses? _current;
    private long? _written;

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
        SiloRecords records = new(
            services.GetClerk(clerkKey), StreamStore.NameOf(services.GetProviderClusterOptions(provider).Value.ServiceId, provider));
        ILogger logger = services.GetRequiredService<ILogger<StreamAdapter>>();
        BackgroundLoop loop = new($"the grain classes of '{provider}'", stop => FollowAsync(records, stop), TimeProvider.System, logger)
        {
            LogError = e => LogUnavailable(logger, provider, e.Message),
        };
        // A watch that works never ends, so the host would take an earlier failure for a lasting one.
        _running = loop.RunAsync(host: null, _stop.Token);
        return Task.CompletedTask;
    }

    private async Task StopAsync(CancellationToken cancellationToken)
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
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
            ILookup<GrainType, string[]> patterns = all.Values.SelectMany(static one => one.Record.Classes)
                .ToLookup(static one => GrainType.Create(one.Key), static one => one.Value);
            _everRecorded.UnionWith(patterns.Select(static one => one.Key));
            _recorded = new RecordedClasses(patterns, [.. _everRecorded]);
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
