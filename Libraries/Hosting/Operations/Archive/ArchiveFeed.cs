using Microsoft.Extensions.Logging;
using Quorleans.Archive;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>
/// Brings the store's changes and cuts into the archive's log. Separate loops collect, cut, upload and trim, so that none waits for
/// another. A fifth one saves the cuts that are late.
/// <code>
/// tails ── changes ──▶ ChangeCollector ── batches ──▶ spool in memory ──▶ LogWriter ── trim ──▶ tails
///       ── Cutter ───▶
/// </code>
/// A full spool only pauses the collection, because the store keeps each change until it is trimmed. The cuts go on.
/// </summary>
internal sealed partial class ArchiveFeed
{
    // The buffers of all tails together, which stay in memory and are in each manifest.
    private const int OpenTailBytes = 1 << 20;
    private const int MostTimelyCuts = 5, MostUnsavedCuts = 2;
    private const int LeastChunkBytes = 4 << 10, LeastAnswerBytes = 4 << 20;
    private static readonly TimeSpan Busy = TimeSpan.FromMilliseconds(100), Idle = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan Awaiting = TimeSpan.FromMilliseconds(20), Never = Timeout.InfiniteTimeSpan;
    private readonly Lock _lock = new();
    private readonly Queue<Batch> _spool = new();
    private readonly ArchiveSite _site;
    private readonly LogWriter _log;
    private readonly SavedCuts _saved;
    private readonly ILogger _logger;
    private readonly BackgroundLoop _collecting, _cutting, _uploading, _trimming, _saving;
    private ChangeCollector? _collector;
    private Cut? _newestCut;
    private long _spoolBytes, _wantedCut, _storedCuts;
    private long[]? _trim;
    private string? _gap;

    public ArchiveFeed(ArchiveSite site, LogWriter log, SavedCuts saved, Cut[] inherited)
    {
        (_site, _log, _saved, _logger) = (site, log, saved, site.Logger);
        if (log.Last.Header.Run != Guid.Empty) _collector = Collect(log.Last.Header);
        _collector?.Inherited = inherited;
        _collecting = site.CreateLoop("the archive's collection of changes", CollectAsync);
        _cutting = site.CreateLoop("the archive's restore points", CutAsync);
        _uploading = site.CreateLoop("the archive's upload", UploadAsync);
        _trimming = site.CreateLoop("the release of archived changes", TrimAsync);
        _saving = site.CreateLoop("the archive's late restore points", SaveAsync);
    }

    /// <summary>Called after each stored segment.</summary>
    public Action? Stored { get; set; }

    /// <summary>Whether another writer has taken over.</summary>
    public bool IsFenced { get; private set; }

    /// <summary>The reason why the last attempt gave no cut; null if it gave one.</summary>
    public string? CutProblem { get; private set; }

    /// <summary>Whether the last upload has failed.</summary>
    public bool IsStalled => _site.HasFailed(_uploading.Name);

    /// <summary>Whether the uploads are slower than the changes: the cuts of more than five seconds wait, or the spool is full.</summary>
    public bool IsBehind
    {
        get
        {
            lock (_lock) return UnstoredCuts > MostTimelyCuts || IsSpoolFull;
        }
    }

    /// <inheritdoc cref="ChangeCollector.UsesTails"/>
    public bool UsesTails => _collector?.UsesTails == true;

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

    private long UnstoredCuts => _collector?.OwnCuts - _storedCuts ?? 0;

    private bool IsSpoolFull => _spoolBytes >= _site.Store.SpoolBytes;

    private long NowMs => _site.NowMs;

    public Task RunAsync(CancellationToken stopping) => _site.RunAsync([_collecting, _cutting, _uploading, _trimming, _saving], stopping);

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
        lock (_lock) wanted = _wantedCut = (_collector?.OwnCuts ?? 0) + 2;
        _cutting.Wake();
        for (; Current?.Run == run && !IsFenced; await Task.Delay(Awaiting, _site.Time, cancellationToken))
        {
            lock (_lock)
                if (_storedCuts >= wanted && Last.Header is var stored && stored.Run == run) return stored;
        }

        return null;
    }

    private ChangeCollector Collect(ObjectHeader last) => new(last, _site.Store.Node, ArchiveContent.Rules, NowMs)
    {
        AnswerBytes = Math.Max(LeastAnswerBytes, _site.Objects.ObjectBytes),
    };

    private async Task<TimeSpan> CollectAsync(CancellationToken stopping)
    {
        ChangeCollector? collector;
        List<ChangeCollector.Question> questions;
        lock (_lock)
        {
            collector = IsSpoolFull ? null : _collector;
            collector?.Nodes = _site.Store.Nodes;
            collector?.Map = _site.Store.Map;
            questions = collector?.Ask(NowMs) ?? [];
        }

        if (collector is null) return Idle;
        long askedMs = _site.CalendarMs;
        Task<ReadOnlyMemory<byte>[]> answering = Task.WhenAll(questions.Select(one => _site.Store.ReadChangesAsync(one.Node, one.Request)));

        // On a busy machine, compressing a full round takes as long as fetching one. A writer that is behind does both at once.
        lock (_lock)
            if (_collector == collector && collector.UsesTails) Seal(collector);
        ReadOnlyMemory<byte>[] answers = await answering;
        lock (_lock)
        {
            if (_collector != collector) return TimeSpan.Zero;
            (bool hasMore, bool wasIdle) = (false, collector.TimeUntilCut(NowMs) > ChangeCollector.CutEveryMs);
            for (int i = 0; i < answers.Length; i++) hasMore |= collector.Take(questions[i], answers[i], NowMs, askedMs);
            bool isIdle = collector.TimeUntilCut(NowMs) > ChangeCollector.CutEveryMs;
            if (wasIdle && !isIdle) _cutting.Wake();
            bool sealsInNextRound = hasMore && collector.UsesTails;
            if (!sealsInNextRound) Seal(collector);
            if (collector.Gap is { } reason) EndRun(reason);
            return hasMore ? TimeSpan.Zero : collector.HasWaitingCut ? Awaiting : isIdle ? Idle : Busy;
        }
    }

    private async Task<TimeSpan> CutAsync(CancellationToken stopping)
    {
        (long beganMs, long[]? known) = (NowMs, null);
        lock (_lock)
        {
            if (_collector is null && _spool.Count > 0) return Idle;
            bool isWanted = _collector is { HasWaitingCut: false } && _collector.OwnCuts < _wantedCut;
            if (!isWanted && _collector?.TimeUntilCut(beganMs, IsSpoolFull) is > 0 and long waitMs)
                return _collector.OwnCuts < _wantedCut ? Awaiting : TimeSpan.FromMilliseconds(waitMs);
            known = _collector?.Positions.ToArray();
        }

        (Cut? cut, CutProblem) = await _site.Store.TryCutAsync(stopping);
        if (cut is { Digests: null } && _site.Store.MayHaveTails)
        {
            int chunkBytes = Math.Clamp(OpenTailBytes / cut.Revisions.Length, LeastChunkBytes, TailCommand.MostChunkBytes);
            if (await _site.Store.SendAsync(TailCommand.Start(Random.Shared.NextInt64(), chunkBytes), null, stopping))
                (cut, CutProblem) = await _site.Store.TryCutAsync(stopping);
        }

        if (cut is null) return Idle;
        lock (_lock)
        {
            if (known is not null && known.Zip(cut.Revisions).Any(static pair => pair.First > pair.Second))
                EndRun("the store is older than the archive, as after a disk was reverted");
            if (known is not null && _collector is null) return TimeSpan.Zero;
            if (_collector is null) (_collector, _storedCuts) = (Collect(ChangeCollector.NewRun(cut, _gap)), 0);
            _newestCut = cut with { TimeMs = _site.CalendarMs };
            _collector.Add(cut, beganMs, NowMs, _newestCut.TimeMs);
        }

        _collecting.Wake();
        _saving.Wake();
        return TimeSpan.Zero;
    }

    private async Task<TimeSpan> UploadAsync(CancellationToken stopping)
    {
        Batch[] batches;
        lock (_lock) batches = [.. _spool];
        if (batches.Length == 0 || IsFenced) return Never;
        ObjectHeader before = Last.Header;
        int stored = await _log.AppendAsync(batches, stopping);
        if (stored == 0) Fence();
        lock (_lock)
        {
            foreach (Batch batch in batches[..stored])
                (_spoolBytes, _storedCuts, _trim) = (_spoolBytes - _spool.Dequeue().Bytes, batch.OwnCuts, batch.Trim ?? _trim);
        }

        // Only the upload confirms a gap: a writer that was replaced also misses the changes that its successor has trimmed.
        if (Last.Header is { Gap: { } reason } last && last.Run != before.Run)
        {
            _site.CountGap();
            LogGap(TimeRange.Format(before.LastCutMs), reason);
        }

        _trimming.Wake();
        _saving.Wake();
        Stored?.Invoke();
        return TimeSpan.Zero;
    }

    private async Task<TimeSpan> TrimAsync(CancellationToken stopping)
    {
        if (Volatile.Read(ref _trim) is not { } revisions) return Never;
        if (!await _site.Store.SendAsync(TailCommand.Trim(revisions), null, stopping)) return Idle;
        lock (_lock) _trim = _trim == revisions ? null : _trim;
        return TimeSpan.Zero;
    }

    private async Task<TimeSpan> SaveAsync(CancellationToken stopping)
    {
        (Cut? late, long storedMs) = (null, Last.Header.LastCutMs);
        lock (_lock)
        {
            if (UnstoredCuts > (IsStalled ? 0 : MostUnsavedCuts)) late = _newestCut;
            // A saved cut may have a date in the future.
            else if (_storedCuts > 0 && UnstoredCuts == 0) storedMs = long.MaxValue;
        }

        if (IsFenced) return Never;
        await _saved.DeleteAsync(storedMs, stopping);
        if (late is not null) await _saved.SaveAsync(late, stopping);
        return Never;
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
        (_collector, _wantedCut, _gap) = (null, 0, reason);
        _cutting.Wake();
    }

    [LoggerMessage(9403, LogLevel.Warning, "The archive has a gap after {Time}, because {Reason}. A new base ends the gap.")]
    private partial void LogGap(string time, string reason);
}
