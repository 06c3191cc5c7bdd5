using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.Grains.Raft;
using Quorleans.Grains.Sharding;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>Holds the archive, the store, the clock and the current problems for all parts of a node's writer. Thread-safe.</summary>
internal sealed partial class ArchiveSite : IDisposable
{
    private const long MostSpoolBytes = 64 << 20, LongestRetrySeconds = 15;
    private readonly ConcurrentDictionary<string, long> _attempts = new();
    private readonly ConcurrentDictionary<string, string> _problems = new();
    private readonly RepeatedProblem _logged;
    private readonly TimedStorage _storage;
    private readonly ControllerLink _controller;
    private readonly ILogger _logger;
    private ShardMap? _map;
    private long _gaps, _failures;

    public ArchiveSite(NodeHost host, ArchiveOptions options, IServiceProvider silo)
    {
        (Host, Options, Time) = (host, options, silo.GetRequiredService<ClusterClock>());
        (_logger, _controller) = (silo.GetRequiredService<ILogger<ArchiveService>>(), silo.GetRequiredService<ShardingService>().Link);
        (_storage, _logged) = (ArchiveLocation.Open(options.Location, Time), new RepeatedProblem(TimeSpan.FromMinutes(1), Time));
        (Objects, Store) = (new ArchiveObjects(_storage, new ArchiveKeys(options.Key)), silo.GetRequiredService<OrleansClerk>());
        Nodes = new ArchivedNodes(host, silo.GetRequiredService<IGrainFactory>(), Time);
    }

    public NodeHost Host { get; }

    public NodeService Node => Host.RequireService();

    public ArchiveOptions Options { get; }

    /// <summary>The cluster's clock.</summary>
    public TimeProvider Time { get; }

    public long CalendarMs => Time.GetUtcNow().ToUnixTimeMilliseconds();

    public ILogger Logger => _logger;

    public ArchiveObjects Objects { get; }

    public IClerk Store { get; }

    public ArchivedNodes Nodes { get; }

    /// <summary>The compressed bytes of changes that may wait for their upload.</summary>
    public long SpoolBytes => Math.Min(MostSpoolBytes, Node.MemoryBudgetBytes / 4);

    /// <summary>The sentence of an error that has not ended; null if there is none.</summary>
    public string? Problem => _problems.Values.Order(StringComparer.Ordinal).FirstOrDefault();

    /// <summary>The counters for the metrics.</summary>
    public (long Requests, long WrittenBytes, long Failures, long Gaps) Counts =>
        (_storage.Requests, _storage.WrittenBytes, Volatile.Read(ref _failures), Volatile.Read(ref _gaps));

    public void CountGap() => Interlocked.Increment(ref _gaps);

    /// <summary>The map of shards, from the own replica of the shard controller if there is one; null if it is unknown.</summary>
    public async Task<ShardMap?> GetMapAsync(CancellationToken cancellationToken)
    {
        if (Node.LocalMap is { } local && Node.Raft is { } raft && await raft.GetStateAsync(GroupNames.Controller) is { IsMember: true })
            return local;
        return _map = (await _controller.GetMapAsync(_map, cancellationToken))?.Map ?? _map;
    }

    /// <summary>Creates a loop whose errors are the archive's <see cref="Problem"/>.</summary>
    public BackgroundLoop CreateLoop(string name, Func<CancellationToken, Task<TimeSpan>> step)
    {
        return new BackgroundLoop(name, StepAsync, Time, _logger) { HasLongSteps = true };

        async Task<TimeSpan> StepAsync(CancellationToken stopping)
        {
            try
            {
                TimeSpan pause = await step(stopping);
                Report(name, null);
                return pause;
            }
            catch (Exception e) when (e is ArchiveException or ClerkException or TimeoutException or InvalidOperationException)
            {
                // Each attempt may cost money, so they become rare. Loops are woken often, and must rest nevertheless.
                Report(name, e);
                long failures = _attempts.AddOrUpdate(name, 1, static (_, count) => count + 1);
                await Task.Delay(TimeSpan.FromSeconds(Math.Min(1 + (failures / 4), LongestRetrySeconds)), Time, stopping);
                return TimeSpan.Zero;
            }
        }
    }

    /// <summary>Notes the outcome of some work.</summary>
    /// <param name="work">Names the work.</param>
    /// <param name="error">Its error; null if it has succeeded.</param>
    public void Report(string work, Exception? error)
    {
        if (error is OperationCanceledException || (error is null && _problems.IsEmpty)) return;
        lock (_logged)
        {
            if (error is null)
            {
                _attempts.TryRemove(work, out _);
                if (_problems.TryRemove(work, out _) && _problems.IsEmpty && _logged.End()) LogWorking();
                return;
            }

            _failures++;
            _problems[work] = error.Message;
            if (_logged.IsDue("")) LogFailed(error.Message);
        }
    }

    /// <summary>Drops the problems and the cached objects, when the node stops writing.</summary>
    public void Reset()
    {
        _problems.Clear();
        _attempts.Clear();
        Objects.Forget(static _ => true);
    }

    /// <inheritdoc/>
    public void Dispose() => _storage.Dispose();

    [LoggerMessage(9405, LogLevel.Warning, "The archive is not being written. {Problem} The store goes on, and the node tries again.")]
    private partial void LogFailed(string problem);

    [LoggerMessage(9406, LogLevel.Information, "The archive is being written again.")]
    private partial void LogWorking();
}
