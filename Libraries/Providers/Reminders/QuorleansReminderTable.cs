using System.Globalization;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Providers.Reminders;

/// <summary>Orleans' reminders in the store, a key for each.</summary>
internal sealed partial class QuorleansReminderTable(IClerk clerk, ReminderKeys keys, TimeProvider time, ILogger<QuorleansReminderTable> logger) : IReminderTable
{
    /// <summary>The maximum number of attempts of a write without an answer. Each attempt may take the Clerk's whole timeout.</summary>
    private const int MaxAttempts = 3;

    private const int PageRows = 10_000;

    /// <summary>The timeout of reading a range.</summary>
    /// <remarks>
    /// A silo reads its range when it starts. At that moment the store may still wait for the majority of its nodes, which can be in silos that start later. If this read failed,
    /// Orleans would repeat it after up to 30 s, and no reminder would fire until then.
    /// </remarks>
    private static readonly TimeSpan MaxRangeTime = TimeSpan.FromMinutes(5);

    // The reminders of a group that is left out rest until Orleans reads the table again. So a start or a failover is waited for.
    private static readonly TimeSpan WaitForAllGroups = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan RangePause = TimeSpan.FromSeconds(1), WarningPause = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly StartedReminders _started = new();
    private long? _warnedAt, _leftOutAt;

    /// <summary>
    /// The clock of Orleans' reminder service; null if that has another one. Rows keep calendar times, and the service gets them by this
    /// clock. So a reminder that is loaded after the calendar was set back does not fire early.
    /// </summary>
    public ForwardClock? ServiceClock { get; set; }

    /// <inheritdoc/>
    public Task<ReminderTableData> ReadRows(GrainId grainId) => ReadRows(grainId, CancellationToken.None);

    /// <inheritdoc/>
    public Task<ReminderTableData> ReadRows(uint begin, uint end) => ReadRows(begin, end, CancellationToken.None);

    /// <inheritdoc/>
    public Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName) => ReadRow(grainId, reminderName, CancellationToken.None);

    /// <inheritdoc/>
    public Task<string?> UpsertRow(ReminderEntry entry) => UpsertRow(entry, CancellationToken.None);

    /// <inheritdoc/>
    public Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag) => RemoveRow(grainId, reminderName, eTag, CancellationToken.None);

    /// <inheritdoc/>
    public Task TestOnlyClearTable() => TestOnlyClearTable(CancellationToken.None);

    /// <inheritdoc/>
    public async Task<ReminderTableData> ReadRows(GrainId grainId, CancellationToken cancellationToken)
    {
        List<ReminderEntry> rows = [];
        try
        {
            await ReadAsync(new ScanRequest { Prefix = keys.OfGrain(grainId), Limit = PageRows }, rows, cancellationToken).ConfigureAwait(false);
        }
        catch (ClerkException e)
        {
            throw Failed(e, isOpen: false, $"Cannot read the reminders of {grainId}: {e.Message}");
        }

        return new ReminderTableData(rows);
    }

    /// <inheritdoc/>
    public async Task<ReminderTableData> ReadRows(uint begin, uint end, CancellationToken cancellationToken)
    {
        List<ReminderEntry> rows = [];
        if (begin < end)
        {
            await ReadRangeAsync(keys.First(begin + 1), keys.Behind(end), rows, cancellationToken).ConfigureAwait(false);
        }
        else
        {
            // The range goes over the end of the ring. With begin == end it is the whole ring.
            if (begin < uint.MaxValue) await ReadRangeAsync(keys.First(begin + 1), keys.Behind(uint.MaxValue), rows, cancellationToken).ConfigureAwait(false);
            await ReadRangeAsync(keys.First(0), keys.Behind(end), rows, cancellationToken).ConfigureAwait(false);
        }

        return new ReminderTableData(rows);
    }

    /// <inheritdoc/>
    public async Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName, CancellationToken cancellationToken)
    {
        byte[] key = keys.Of(grainId, reminderName);
        try
        {
            GetResult found = await clerk.GetAsync(key, cancellationToken).ConfigureAwait(false);
            return found.Found ? Decode(key, found.Value, found.Version) : null;
        }
        catch (ClerkException e)
        {
            throw Failed(e, isOpen: false, $"Cannot read reminder '{reminderName}' of {grainId}: {e.Message}");
        }
    }

    /// <inheritdoc/>
    public async Task<string?> UpsertRow(ReminderEntry entry, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(entry);
        if (entry.Period <= TimeSpan.Zero)
            throw new ArgumentOutOfRangeException(nameof(entry), entry.Period, $"The period of reminder '{entry.ReminderName}' of {entry.GrainId} must be longer than zero.");
        TimeSpan lead = ServiceClock?.Lead ?? TimeSpan.Zero;
        byte[] key = keys.Of(entry.GrainId, entry.ReminderName), row = ReminderRow.Encode(entry, lead);
        bool isOpen = false;
        try
        {
            for (int attempts = 1; ; attempts++)
            {
                try
                {
                    return Stored(await clerk.PutAsync(key, row, cancellationToken).ConfigureAwait(false));
                }
                catch (ClerkException e) when (e.Outcome == OperationOutcome.Unknown)
                {
                    isOpen = true;
                    if (attempts == MaxAttempts) throw;
                    // If an equal row exists, it does not matter which writer stored it.
                    GetResult now = await clerk.GetAsync(key, cancellationToken).ConfigureAwait(false);
                    if (now.Found && now.Value.Span.SequenceEqual(row)) return Stored(now.Version);
                }
            }
        }
        catch (ClerkException e)
        {
            throw Failed(e, isOpen, $"Cannot write reminder '{entry.ReminderName}' of {entry.GrainId}: {e.Message} Register it again.");
        }

        string Stored(long version)
        {
            if (ReminderRow.Decode(row, version) is { } stored) _started.Remember(stored, lead);
            return ToETag(version);
        }
    }

    /// <inheritdoc/>
    public async Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag, CancellationToken cancellationToken)
    {
        if (!long.TryParse(eTag, NumberStyles.None, CultureInfo.InvariantCulture, out long version) || version == 0) return false;
        byte[] key = keys.Of(grainId, reminderName);
        Txn remove = Txn.If(When.Version(key, CompareOperator.Equal, version)).Then(Do.Delete(key));
        bool isOpen = false;
        try
        {
            for (int attempts = 1; ; attempts++)
            {
                try
                {
                    return (await clerk.TransactAsync(remove, cancellationToken).ConfigureAwait(false)).Succeeded;
                }
                catch (ClerkException e) when (e.Outcome == OperationOutcome.Unknown)
                {
                    isOpen = true;
                    if (attempts == MaxAttempts) throw;
                    GetResult now = await clerk.GetAsync(key, cancellationToken).ConfigureAwait(false);
                    if (now.Version != version) return !now.Found;
                }
            }
        }
        catch (ClerkException e)
        {
            throw Failed(e, isOpen, $"Cannot remove reminder '{reminderName}' of {grainId}: {e.Message} Remove it again.");
        }
    }

    /// <inheritdoc/>
    public async Task TestOnlyClearTable(CancellationToken cancellationToken)
    {
        await foreach (ScanItem item in clerk.ScanAllAsync(new ScanRequest { Prefix = keys.All, Limit = PageRows }, cancellationToken).ConfigureAwait(false))
            await clerk.DeleteAsync(item.Key, cancellationToken).ConfigureAwait(false);
    }

    private async Task ReadRangeAsync(byte[] from, byte[] to, List<ReminderEntry> rows, CancellationToken cancellationToken)
    {
        long start = time.GetTimestamp();
        int before = rows.Count;
        while (true)
        {
            try
            {
                ScanRequest range = new() { From = from, To = to, Limit = PageRows };
                if (time.GetElapsedTime(start) < WaitForAllGroups) await ReadAsync(range, rows, cancellationToken).ConfigureAwait(false);
                else await ReadAvailableAsync(range, rows, cancellationToken).ConfigureAwait(false);
                rows.RemoveAll(HasNoPeriod);
                return;
            }
            catch (ClerkException e) when (e.Error is ClerkError.DeadlineExceeded or ClerkError.Busy && time.GetElapsedTime(start) < MaxRangeTime)
            {
                rows.RemoveRange(before, rows.Count - before);
                if (IsWarningDue(ref _warnedAt)) LogWaiting(e.Message);
                await Task.Delay(RangePause, time, cancellationToken).ConfigureAwait(false);
            }
            catch (ClerkException e)
            {
                throw Failed(e, isOpen: false, $"Cannot read the reminders of this silo: {e.Message}");
            }
        }
    }

    /// <summary>Reads a range from the groups that answer. It fails only if none does.</summary>
    private async Task ReadAvailableAsync(ScanRequest range, List<ReminderEntry> rows, CancellationToken cancellationToken)
    {
        Task<List<ReminderEntry>>[] groups = [.. clerk.AllShards().GroupBy(clerk.GroupOf).Select(ReadGroupAsync)];
        try
        {
            await Task.WhenAll(groups).ConfigureAwait(false);
        }
        catch (ClerkException e) when (Array.Exists(groups, static group => group.IsCompletedSuccessfully))
        {
            if (IsWarningDue(ref _leftOutAt)) LogGroupLeftOut(e.Message);
        }

        foreach (Task<List<ReminderEntry>> group in groups.Where(static group => group.IsCompletedSuccessfully))
            rows.AddRange(await group.ConfigureAwait(false));

        async Task<List<ReminderEntry>> ReadGroupAsync(IEnumerable<ShardId> shards)
        {
            List<ReminderEntry> found = [];
            await ReadAsync(range with { Shards = [.. shards] }, found, cancellationToken).ConfigureAwait(false);
            return found;
        }
    }

    // Orleans reads dozens of ranges at once, and all fail for the same reason.
    private bool IsWarningDue(ref long? warnedAt)
    {
        lock (_lock)
        {
            if (warnedAt is { } last && time.GetElapsedTime(last) < WarningPause) return false;
            warnedAt = time.GetTimestamp();
            return true;
        }
    }

    private async Task ReadAsync(ScanRequest request, List<ReminderEntry> rows, CancellationToken cancellationToken)
    {
        await foreach (ScanItem item in clerk.ScanAllAsync(request, cancellationToken).ConfigureAwait(false))
            if (Decode(item.Key, item.Value, item.Version) is { } row) rows.Add(row);
    }

    // One row that cannot be read must not stop the reminders of all others.
    private ReminderEntry? Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, long version)
    {
        ReminderEntry? row = ReminderRow.Decode(value.Span, version);
        if (row is null) LogUnreadable(ReminderKeys.ToText(key.Span), value.Length);
        else if (ServiceClock is { } clock) row.StartAt = _started.GetStart(row, clock);
        return row;
    }

    // A reminder without a period would keep Orleans from loading the others of its range. Its own grain can still read and remove it.
    private bool HasNoPeriod(ReminderEntry row)
    {
        if (row.Period > TimeSpan.Zero) return false;
        LogNoPeriod(row.ReminderName, row.GrainId, row.Period);
        return true;
    }

    // After a write without an answer, the outcome stays unknown whatever the last error says about its own operation.
    private static QuorleansStorageException Failed(ClerkException cause, bool isOpen, string message) =>
        new(cause.Error, isOpen ? OperationOutcome.Unknown : OperationOutcome.DidNotHappen, message);

    private static string ToETag(long version) => version.ToString(CultureInfo.InvariantCulture);

    [LoggerMessage(80, LogLevel.Error,
        "The value of key {Key}, {Bytes} bytes, is not a reminder that this version of Quorleans can read. Its reminder does not "
        + "fire. Other reminders are not affected.")]
    private partial void LogUnreadable(string key, int bytes);

    [LoggerMessage(81, LogLevel.Warning,
        "The reminders of this silo cannot be read yet, and do not fire until they are. Trying again. {Problem}")]
    private partial void LogWaiting(string problem);

    [LoggerMessage(83, LogLevel.Warning,
        "Some reminders of this silo do not fire until their group is back, and Orleans has read the table again. {Problem}")]
    private partial void LogGroupLeftOut(string problem);

    [LoggerMessage(82, LogLevel.Error,
        "Reminder '{Name}' of {Grain} has the period {Period}, so it does not fire. Register it again with a longer one, or "
        + "remove it. Other reminders are not affected.")]
    private partial void LogNoPeriod(string name, GrainId grain, TimeSpan period);
}
