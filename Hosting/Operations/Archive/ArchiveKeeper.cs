using Microsoft.Extensions.Logging;
using Quorleans.Archive;

namespace Quorleans.Hosting;

/// <summary>Writes bases when they are due, and runs the <see cref="Upkeep"/> of the archive.</summary>
internal sealed partial class ArchiveKeeper
{
    private const int MostFailures = 20, SegmentsBetweenPaidProbes = 30;
    private static readonly TimeSpan IdleRound = TimeSpan.FromHours(1), RetryPause = TimeSpan.FromSeconds(5);
    private readonly ArchiveSite _site;
    private readonly ArchiveFeed _feed;
    private readonly Upkeep _upkeep;
    private readonly ILogger _logger;
    private readonly BackgroundLoop _loop;
    private volatile LogWriter.Position _seen;
    private volatile WrittenBase? _base;
    private Task _probe = Task.CompletedTask;

    public ArchiveKeeper(ArchiveSite site, ArchiveFeed feed)
    {
        (_site, _feed, _logger, _seen) = (site, feed, site.Logger, feed.Last);
        _upkeep = new Upkeep(site.Objects, site.Options.Retention) { Warn = LogDamage };
        _loop = site.CreateLoop("the archive's upkeep", StepAsync);
        int probeEvery = ArchiveLocation.IsFolder(site.Options.Location) ? 1 : SegmentsBetweenPaidProbes;
        feed.Stored = () =>
        {
            (LogWriter.Position last, LogWriter.Position seen) = (feed.Last, _seen);
            if (last.Header.Run != seen.Header.Run || last.Number - seen.Number >= Upkeep.PackSegments
                || last.Bytes - seen.Bytes >= LogWriter.ObjectBytes)
                _loop.Wake();
            else if (last.Number % probeEvery == 0 && _probe.IsCompleted && _base is { } known) _probe = ProbeAsync(known);
        };
    }

    /// <summary>Whether the newest stored cut can be restored.</summary>
    public bool HasBase => _feed.Last.Header.Run == _base?.Run;

    private static TaskScheduler Here =>
        SynchronizationContext.Current is null ? TaskScheduler.Default : TaskScheduler.FromCurrentSynchronizationContext();

    public Task RunAsync(CancellationToken stopping) => _site.RunAsync([_loop], stopping);

    private async Task<TimeSpan> StepAsync(CancellationToken stopping)
    {
        LogWriter.Position last = _seen = _feed.Last;
        if (last.Header.Run == Guid.Empty || _feed.IsFenced) return IdleRound;
        ArchiveListing listing = await ArchiveListing.ReadAsync(_site.Objects.Storage, stopping);
        StoredObject? basis = await _upkeep.FindBaseAsync(listing, last, stopping);
        _base = basis is null ? null : new(basis.Header.Run, basis.Name);

        // A full archive gets its room first.
        await _upkeep.DeleteAsync(listing, _site.Time.GetAgreedNow()?.ToUnixTimeMilliseconds(), stopping).ContinueWith(
            deletion => _site.Report("the archive's deletions", deletion.Exception?.InnerException), CancellationToken.None,
            TaskContinuationOptions.None, Here);
        if (basis is null || await _upkeep.IsOutdatedAsync(listing, basis, _site.CalendarMs, stopping))
        {
            // After a takeover, the first cut shows whether the run goes on.
            if (await _feed.AwaitCutAsync(last.Header.Run, stopping) is not null) await WriteBaseAsync(last.Header.Run, stopping);
        }

        await _upkeep.PackAsync(listing, stopping);
        return IdleRound;
    }

    // The mount point of an absent share, or an emptied bucket, still accepts segments.
    private async Task ProbeAsync(WrittenBase known)
    {
        Task<byte[]?> read = _site.Objects.Storage.ReadAsync(known.Name, 0, 1, CancellationToken.None);
        // The uploads report a storage that fails.
        await read.IgnoreError();
        if (read is not { IsCompletedSuccessfully: true } || await read is not null) return;
        if (!ReferenceEquals(Interlocked.CompareExchange(ref _base, null, known), known)) return;
        LogDamage(ArchiveException.Missing(known.Name).Message);
        _loop.Wake();
    }

    private async Task WriteBaseAsync(Guid run, CancellationToken stopping)
    {
        long segment = _feed.Last.Number + 1;
        if (_feed.Current is not { } start || start.Run != run) return;
        BaseWriter writer = new(_site.Objects, segment, _site.Store.Cluster.Shards, _site.Store.Cluster.Limits, ArchiveContent.Rules);
        Progress progress = new();
        try
        {
            for (int failures = 0; _feed.Current?.Run == run;)
            {
                int before = progress.Last.Shard;
                try
                {
                    await CopyAsync(writer, progress, run, stopping);
                    break;
                }
                catch (Exception e) when (e is not OutOfMemoryException && !stopping.IsCancellationRequested
                    && (failures = progress.Last.Shard > before ? 0 : failures + 1) < MostFailures)
                {
                    // A node has restarted, or the archive is away. Another capture continues at the same key.
                    _site.Report(_loop.Name, e);
                    await Task.Delay(RetryPause, _site.Time, stopping);
                }
            }

            await writer.FlushAsync(stopping);
            if (await _feed.AwaitCutAsync(run, stopping) is not { } stored) return;
            progress.MayExist = true;
            BaseInfo info = await writer.CompleteAsync(start.Revisions, stored, stopping);
            _base = new(run, writer.Name.Text);
            LogBase(_site.Store.Node, info.Keys, info.Bytes, TimeRange.Format(stored.LastCutMs));
        }
        finally
        {
            if (!progress.MayExist && !stopping.IsCancellationRequested) await writer.AbandonAsync(stopping);
        }
    }

    private async Task CopyAsync(BaseWriter writer, Progress progress, Guid run, CancellationToken stopping)
    {
        if (writer.IsFull) await writer.FlushAsync(stopping);
        long workingSince = _site.Time.GetTimestamp();
        await foreach (Change item in _site.Store.ReadItemsAsync(progress.Last, stopping))
        {
            writer.Add(progress.Last = item);
            if (!writer.IsFull) continue;

            // The application keeps at least half of the time.
            TimeSpan rested = _site.Time.GetElapsedTime(workingSince);
            await Task.WhenAll(writer.FlushAsync(stopping), Task.Delay(rested < RetryPause ? rested : RetryPause, _site.Time, stopping));
            if (_feed.Current?.Run != run) return;
            workingSince = _site.Time.GetTimestamp();
        }
    }

    [LoggerMessage(9402, LogLevel.Information, "Node {Node} has written a base of {Keys} keys with {Bytes} bytes to the archive, "
        + "for restore points from {Time} on.")]
    private partial void LogBase(string node, long keys, long bytes, string time);

    [LoggerMessage(9404, LogLevel.Error, "{Problem} Restore points that need it are lost; `archive verify` shows the damage.")]
    private partial void LogDamage(string problem);

    private sealed record WrittenBase(Guid Run, string Name);

    private sealed class Progress
    {
        public Change Last { get; set; }

        /// <summary>Whether the object that names the parts may be stored.</summary>
        public bool MayExist { get; set; }
    }
}
