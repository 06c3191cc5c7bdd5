using Microsoft.Extensions.Logging;
using Quorleans.Archive;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>
/// Brings the store's changes and cuts into the archive's log. Three loops collect, cut and upload, so that none waits for another.
/// <code>
/// nodes ── changes ──▶ ChangeCollector ── batches ──▶ spool in memory ──▶ LogWriter
///       ── Cutter ───▶
/// </code>
/// A full spool stops the collection. The nodes then drop the changes from their windows, which is a gap, and a new run begins.
/// The collection reports its positions, and the nodes let large writes wait for it. No write may wait for the archive's storage, so a
/// stopped collection releases the writes until it has caught up.
/// </summary>
internal sealed partial class ArchiveFeed
{
    private static readonly TimeSpan Busy = TimeSpan.FromMilliseconds(100), Idle = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan Awaiting = TimeSpan.FromMilliseconds(20), Never = Timeout.InfiniteTimeSpan;
    private static readonly TimeSpan BetweenReports = TimeSpan.FromMilliseconds(250);
    private readonly Lock _lock = new();
    private readonly Queue<Batch> _spool = new();
    private readonly ArchiveSite _site;
    private readonly LogWriter _log;
    private readonly ILogger _logger;
    private readonly BackgroundLoop _collecting, _cutting, _uploading;
    private ChangeCollector? _collector;
    private long _spoolBytes, _wantedCut, _unreportedBytes;
    private (long Revisions, long At) _reported = (-1, 0);
    private bool _hasReleased;

    public ArchiveFeed(ArchiveSite site, LogWriter log)
    {
        (_site, _log, _logger) = (site, log, site.Logger);
        if (log.Last.Header.Run != Guid.Empty) _collector = Collect(log.Last.Header);
        _collecting = site.CreateLoop("the archive's collection of changes", CollectAsync);
        _cutting = site.CreateLoop("the archive's restore points", CutAsync);
        _uploading = site.CreateLoop("the archive's upload", UploadAsync);
    }

    /// <summary>Called after each stored segment.</summary>
    public Action? Stored { get; set; }

    /// <summary>Whether another writer has taken over.</summary>
    public bool IsFenced { get; private set; }

    /// <summary>The reason why the last attempt gave no cut; null if it gave one.</summary>
    public string? CutProblem { get; private set; }

    /// <summary>Whether the last upload has failed.</summary>
    public bool IsStalled => _site.HasFailed(_uploading.Name);

    /// <summary>The newest stored segment.</summary>
    public LogWriter.Position Last => _log.Last;

    /// <summary>The run that is being collected, and its revisions; null between two runs.</summary>
    public (Guid Run, long[] Revisions)? Current
    {
        get
        {
            lock (_lock) return _collector is { } collector ? (collector.Run, [.. collector.Positions]) : null;
        }
    }

    private long NowMs => (long)_site.Time.GetElapsedTime(0).TotalMilliseconds;

    public Task RunAsync(CancellationToken stopping) => _site.RunAsync([_collecting, _cutting, _uploading], stopping);

    /// <summary>Ends the uploads, because the archive is no longer this writer's.</summary>
    public void Fence() => IsFenced = true;

    /// <summary>Repeats a failed upload at once.</summary>
    public void Retry() => _uploading.Retry();

    /// <summary>Waits until a cut is stored that begins after this call.</summary>
    /// <returns>The segment that has it, or a later one; null if the run has ended.</returns>
    public async Task<ObjectHeader?> AwaitCutAsync(Guid run, CancellationToken cancellationToken)
    {
        long wanted;
        // The next cut may be under way already.
        lock (_lock) wanted = _wantedCut = (_collector?.LastCut ?? 0) + 2;
        _cutting.Wake();
        for (; Current?.Run == run && !IsFenced; await Task.Delay(Awaiting, _site.Time, cancellationToken))
            if (Last.Header is var stored && stored.Run == run && stored.LastCut >= wanted) return stored;
        return null;
    }

    private ChangeCollector Collect(ObjectHeader last) => new(last, _site.Store.Node, ArchiveContent.Rules, NowMs);

    private async Task<TimeSpan> CollectAsync(CancellationToken stopping)
    {
        ChangeCollector? collector;
        List<ChangeCollector.Question> questions;
        lock (_lock)
        {
            if (_spoolBytes >= _site.Store.SpoolBytes) _collector?.WantCut(NowMs);
            collector = _spoolBytes < _site.Store.SpoolBytes ? _collector : null;
            collector?.Sources.Nodes = _site.Store.Nodes;
            questions = collector?.Ask(NowMs) ?? [];
        }

        if (collector is null)
        {
            // A new run reports from its start, or it might never catch up with heavy writers.
            lock (_lock) (_hasReleased, _reported) = (_collector is not null && _spoolBytes > 0, (-1, 0));

            // Repeated, because a report may be lost or overtaken.
            _site.Store.Report([]);
            return Idle;
        }

        byte[]?[] answers = await Task.WhenAll(questions.Select(question => _site.Store.ReadChangesAsync(question.Node, question.Request)));
        TimeSpan pause;
        byte[]? report;
        lock (_lock)
        {
            if (_collector != collector) return TimeSpan.Zero;
            (bool hasMore, bool wasIdle) = (false, collector.TimeUntilCut(NowMs) > ChangeCollector.CutEveryMs);
            for (int i = 0; i < answers.Length; i++) hasMore |= collector.Take(questions[i], answers[i], NowMs, _site.CalendarMs);
            bool isIdle = collector.TimeUntilCut(NowMs) > ChangeCollector.CutEveryMs;
            if (wasIdle && !isIdle) _cutting.Wake();
            Seal(collector);
            if (collector.Sources.HasGap) EndRun("the nodes no longer have the changes that follow it");
            _unreportedBytes += answers.Sum(static answer => answer?.Length ?? 0);
            pause = hasMore ? TimeSpan.Zero : collector.HasWaitingCut ? Awaiting : isIdle ? Idle : Busy;
            _hasReleased &= hasMore;
            report = _hasReleased ? null : NextReport(collector.Positions);
        }

        if (report is not null) _site.Store.Report(report);
        return pause;
    }

    // The nodes' credit is at least four times these bytes.
    private byte[]? NextReport(IReadOnlyList<long> positions)
    {
        bool isDue = _unreportedBytes > _site.Store.SpoolBytes / 32 || _site.Time.GetElapsedTime(_reported.At) >= BetweenReports;
        if (!isDue || positions.Sum() == _reported.Revisions) return null;
        (_reported, _unreportedBytes) = ((positions.Sum(), _site.Time.GetTimestamp()), 0);
        ShardPosition[] all = [.. positions.Select(static (at, shard) => new ShardPosition(new(shard), PositionKind.After, at))];
        return ChangesRequest.Encode(0, KeyRanges.Of([KeyRange.All]), all);
    }

    private async Task<TimeSpan> CutAsync(CancellationToken stopping)
    {
        (long beganMs, long[]? known) = (NowMs, null);
        lock (_lock)
        {
            if (_collector is null ? _spool.Count > 0 : _spoolBytes >= _site.Store.SpoolBytes) return Idle;
            bool isWanted = _collector is { HasWaitingCut: false } && _collector.LastCut < _wantedCut;
            if (!isWanted && _collector?.TimeUntilCut(beganMs) is > 0 and long waitMs)
                return _collector.LastCut < _wantedCut ? Awaiting : TimeSpan.FromMilliseconds(waitMs);
            known = _collector?.Positions.ToArray();
        }

        (Cut? cut, CutProblem) = await _site.Store.TryCutAsync(stopping);
        if (cut is null) return Idle;
        lock (_lock)
        {
            if (known is not null && known.Zip(cut.Revisions).Any(static pair => pair.First > pair.Second))
                EndRun("the store is older than the archive");
            if (known is not null && _collector is null) return TimeSpan.Zero;
            _collector ??= Collect(new ObjectHeader { Run = Guid.NewGuid(), To = cut.Revisions });
            _collector.Add(cut, beganMs, NowMs, _site.CalendarMs);
        }

        _collecting.Wake();
        return TimeSpan.Zero;
    }

    private async Task<TimeSpan> UploadAsync(CancellationToken stopping)
    {
        Batch[] batches;
        lock (_lock) batches = [.. _spool];
        if (batches.Length == 0 || IsFenced) return Never;
        int stored = await _log.AppendAsync(batches, stopping);
        if (stored == 0) Fence();
        lock (_lock)
            for (int i = 0; i < stored; i++) _spoolBytes -= _spool.Dequeue().Bytes;
        Stored?.Invoke();
        return TimeSpan.Zero;
    }

    private void Seal(ChangeCollector collector)
    {
        if (collector.TrySeal() is not { } batch) return;
        _spool.Enqueue(batch);
        _spoolBytes += batch.Bytes;
        _uploading.Wake();
    }

    private void EndRun(string reason)
    {
        if (_collector is null) return;
        (_collector, _wantedCut) = (null, 0);
        _site.CountGap();
        LogGap(TimeRange.Format((_spool.LastOrDefault()?.Header ?? Last.Header).LastCutMs), reason);
        _cutting.Wake();
    }

    [LoggerMessage(9403, LogLevel.Warning, "The archive has a gap after {Time}, because {Reason}. A new base ends the gap.")]
    private partial void LogGap(string time, string reason);
}
