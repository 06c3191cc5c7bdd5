using System.Text;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>
/// One node's part in the scheduled backups. All nodes read one <see cref="ScheduleRecord"/>. The node that claims it by compare-and-set
/// takes the backup, and renews its claim meanwhile. So the schedule outlives restarts and the loss of any node.
/// </summary>
/// <remarks>
/// File names and the record's key contain the cluster's id. A new, empty cluster with the same settings therefore cannot delete the
/// backups of the cluster that it replaces.
/// </remarks>
internal sealed partial class BackupSchedule
{
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(15), ShortestPause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan ReleaseTimeout = TimeSpan.FromSeconds(2);
    private readonly IClerk _store;
    private readonly BackupOptions _options;
    private readonly BackupFolder _folder;
    private readonly RepeatedProblem _overdue;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly byte[] _key;
    private volatile Seen? _seen;
    private long _failures;

    /// <summary>Prepares the schedule.</summary>
    /// <param name="store">The store.</param>
    /// <param name="options">The validated options, with a folder.</param>
    /// <param name="node">This node.</param>
    /// <param name="cluster">The cluster's id.</param>
    /// <param name="time">The clock.</param>
    /// <param name="logger">Receives the outcomes.</param>
    public BackupSchedule(IClerk store, BackupOptions options, string node, Guid cluster, TimeProvider time, ILogger logger)
    {
        string id = cluster.ToString("N")[^8..];
        (_store, _options, Node, _time, _logger) = (store.ForSystemKeys(), options, node, time, logger);
        (_key, _folder) = (Encoding.ASCII.GetBytes($"$backup/{id}"), new BackupFolder(options.Folder!, $"-{id}"));
        _overdue = new RepeatedProblem(leastGap: TimeSpan.Zero, time);
        Save = (target, cancellationToken) => StoreBackup.RepeatAsync(target, async () =>
        {
            await using StoreCapture capture = await store.CaptureAsync(cancellationToken);
            return await StoreBackup.WriteAsync(capture.Shards, capture.ReadAsync, target, progress: null, cancellationToken);
        });
    }

    /// <summary>This node.</summary>
    public string Node { get; }

    /// <summary>Writes the store to a stream. Tests replace it to interrupt a backup.</summary>
    public Func<Stream, CancellationToken, Task<BackupSummary>> Save { get; set; }

    /// <summary>The number of this node's attempts that have failed.</summary>
    public long Failures => Volatile.Read(ref _failures);

    /// <summary>The state for alarms and metrics; null until the record has been read. Thread-safe.</summary>
    public BackupStatus? Status => _seen is not { Record: var record } seen ? null : new BackupStatus
    {
        AgeMs = (long)AgeOf(seen).TotalMilliseconds,
        MaxAgeMs = (long)(_options.MaxAge ?? (2 * _options.Interval)).TotalMilliseconds,
        Node = record.Last?.Node,
        File = record.Last?.File,
        Keys = record.Last?.Keys ?? 0,
        Bytes = record.Last?.Bytes ?? 0,
        Problem = record.Failure is { } failure ? $"on node {failure.Node}: {failure.Error}" : null,
    };

    private long NowMs => _time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Follows the schedule until it is cancelled.</summary>
    public Task RunAsync(BackgroundLoops loops, CancellationToken stopping)
    {
        LogScheduled(Node, _options.Interval, _options.Folder!, _options.Keep);
        return new BackgroundLoop("the schedule of backups", StepAsync, _time, _logger) { HasLongSteps = true }.RunAsync(loops, stopping);
    }

    /// <summary>Reads the record, and takes a backup if one is due for this node.</summary>
    /// <returns>The pause before the next step.</returns>
    public async Task<TimeSpan> StepAsync(CancellationToken stopping)
    {
        TimeSpan pause = _options.Interval / 4 < LongestPause ? _options.Interval / 4 : LongestPause;
        try
        {
            Seen seen = await ReadAsync(stopping);
            TimeSpan wait = seen.Record.WaitOf(Node, _options.Interval, AgeOf(seen), _time.GetElapsedTime(seen.ChangedAt));
            if (wait > TimeSpan.Zero)
            {
                if (wait < pause) pause = wait + ShortestPause;
            }
            else
            {
                ScheduleRecord claimed = seen.Record with { Taker = Node, SinceMs = seen.Record.SinceMs > 0 ? seen.Record.SinceMs : NowMs };
                if (await TryWriteAsync(claimed, seen.Version, stopping)) await TakeAsync(stopping);
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException && !stopping.IsCancellationRequested)
        {
            // Other alarms report a store that does not answer, and the age goes on growing.
            LogNoRecord(Node, e.Message);
        }

        if (Status is not { } status || status.AgeMs <= status.MaxAgeMs) _overdue.End();
        else if (_overdue.IsDue("")) LogOverdue(BackupAlarms.DescribeAge(status));
        return pause;
    }

    // The second term does not depend on another node's clock, which may be ahead.
    private TimeSpan AgeOf(Seen seen) => TimeSpan.FromMilliseconds(
        Math.Max(seen.Record.SinceMs > 0 ? NowMs - seen.Record.SinceMs : 0, _time.GetElapsedTime(seen.SavedAt).TotalMilliseconds));

    private async Task TakeAsync(CancellationToken stopping)
    {
        DateTimeOffset start = _time.GetUtcNow();
        string path = _folder.PathAt(start);
        BackupSummary summary;
        string[] surplus;
        try
        {
            summary = await WriteWhileClaimedAsync(path, stopping);
            // Listed before the record changes. A node that is paused afterwards must not find the backups of its successors.
            surplus = _folder.FindSurplus(path, _options.Keep);
        }
        catch (Exception) when (stopping.IsCancellationRequested)
        {
            using CancellationTokenSource limit = new(ReleaseTimeout, _time);
            await ((Task)UpdateAsync(static record => record with { Taker = null }, limit.Token))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            string error = e is OperationCanceledException ? "another node has taken over" : CallFailure.Describe(e.Message);
            Interlocked.Increment(ref _failures);
            LogFailed(Node, path, error);
            await UpdateAsync(
                record => record with { Taker = null, Failure = new(Node, error, (record.Failure?.Count ?? 0) + 1) }, stopping);
            return;
        }

        LogSaved(Node, summary.Keys, summary.Bytes, path, summary.Digest);
        ScheduleRecord saved = new() { SinceMs = start.ToUnixTimeMilliseconds(), Last = new(Node, path, summary.Keys, summary.Bytes) };
        if (await UpdateAsync(_ => saved, stopping)) Delete(surplus);
    }

    private async Task<BackupSummary> WriteWhileClaimedAsync(string path, CancellationToken stopping)
    {
        using CancellationTokenSource claim = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        Task renewals = RenewAsync(claim);
        try
        {
            if (!Directory.Exists(_options.Folder))
                FileSync.SyncName(Path.TrimEndingDirectorySeparator(PrivateFiles.CreateFolder(_options.Folder!).FullName));
            Delete(_folder.FindUnfinished());
            BackupSummary? summary = null;
            // A restart within a second, or a clock that was set back, gives a name again. The replacement is atomic.
            await DurableFile.Begin(path)
                .WriteAsync(async target => summary = await Save(target, claim.Token), overwrite: true, FileSync.SyncName);
            return summary!;
        }
        finally
        {
            await claim.CancelAsync();
            await renewals.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    // Cancels the source when another node has taken over.
    private async Task RenewAsync(CancellationTokenSource claim)
    {
        for (bool isClaimed = true; isClaimed;)
        {
            await Task.Delay(ScheduleRecord.RenewalInterval, _time, claim.Token);
            try
            {
                isClaimed = await UpdateAsync(static record => record, claim.Token);
            }
            catch (ClerkException)
            {
                // The next renewal may succeed.
            }
        }

        await claim.CancelAsync();
    }

    private void Delete(string[] files)
    {
        foreach (string file in files)
        {
            try
            {
                File.Delete(file);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                LogNotDeleted(Node, file, e.Message);
            }
        }
    }

    // Returns false if this node has lost its claim.
    private async Task<bool> UpdateAsync(Func<ScheduleRecord, ScheduleRecord> change, CancellationToken cancellationToken)
    {
        while (await ReadAsync(cancellationToken) is var seen && seen.Record.Taker == Node)
            if (await TryWriteAsync(change(seen.Record), seen.Version, cancellationToken)) return true;
        return false;
    }

    private async Task<Seen> ReadAsync(CancellationToken cancellationToken)
    {
        GetResult found = await _store.GetAsync(_key, cancellationToken);
        return See(ScheduleRecord.Decode(found.Value.Span), found.Version);
    }

    private async Task<bool> TryWriteAsync(ScheduleRecord record, long version, CancellationToken cancellationToken)
    {
        CompareAndSetResult result = await _store.CompareAndSetAsync(_key, version, record.Encode(), cancellationToken);
        if (result.Succeeded) See(record, result.Version);
        return result.Succeeded;
    }

    private Seen See(ScheduleRecord record, long version)
    {
        (Seen? before, long now) = (_seen, _time.GetTimestamp());
        if (before?.Version == version) return before;
        return _seen = new Seen(record, version, now, before?.Record.SinceMs == record.SinceMs ? before.SavedAt : now);
    }

    [LoggerMessage(261, LogLevel.Information, "Node {Node} takes part in backups every {Interval} to {Folder}, which keeps {Keep}.")]
    private partial void LogScheduled(string node, TimeSpan interval, string folder, int keep);

    [LoggerMessage(262, LogLevel.Information, "Node {Node} saved {Keys} keys with {Bytes} bytes in {File}, digest {Digest}.")]
    private partial void LogSaved(string node, long keys, long bytes, string file, string digest);

    [LoggerMessage(263, LogLevel.Error, "Node {Node} could not write the backup {File}: {Reason}. The nodes try again.")]
    private partial void LogFailed(string node, string file, string reason);

    [LoggerMessage(264, LogLevel.Warning, "Node {Node} could not delete the old backup {File}: {Reason}")]
    private partial void LogNotDeleted(string node, string file, string reason);

    [LoggerMessage(265, LogLevel.Warning, "{Problem}")]
    private partial void LogOverdue(string problem);

    [LoggerMessage(266, LogLevel.Information, "Node {Node} cannot read or write the schedule of backups: {Reason}")]
    private partial void LogNoRecord(string node, string reason);

    /// <summary>A version of the record.</summary>
    /// <param name="Record">Its content.</param>
    /// <param name="Version">The key's version.</param>
    /// <param name="ChangedAt">The timestamp at which this node first saw this version.</param>
    /// <param name="SavedAt">The timestamp at which this node first saw its last good backup.</param>
    private sealed record Seen(ScheduleRecord Record, long Version, long ChangedAt, long SavedAt);
}
