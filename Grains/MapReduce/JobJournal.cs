using System.ComponentModel;
using System.Text;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.Grains.MapReduce;

/// <summary>
/// The journals of jobs in the store. Every write is a transaction that requires the job's current owner record and replaces it. While the outcome of a
/// write is unknown, it can therefore be sent again: the owner record shows whether it was executed.
/// </summary>
/// <param name="clerk">The store; the journal's keys are system keys.</param>
/// <param name="writer">This coordinator's name in it.</param>
/// <param name="time">The clock, for pauses.</param>
/// <param name="logger">Logs errors of the store.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class JobJournal(IClerk clerk, string writer, TimeProvider time, ILogger logger)
{
    private const int DeletesPerTransaction = 100;
    private const int ReadsAtOnce = 32;
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(50), LongestPause = TimeSpan.FromSeconds(1);

    private readonly IClerk _store = clerk.ForSystemKeys();

    /// <summary>The last error of the store; null if the last call succeeded.</summary>
    public string? Problem { get; private set; }

    /// <summary>All jobs in the store.</summary>
    /// <param name="cancellation">Cancels the call.</param>
    public Task<List<JobIndexEntry>> ReadIndexAsync(CancellationToken cancellation) => PersistAsync(
        async token =>
        {
            List<JobIndexEntry> entries = [];
            await foreach (ScanItem item in _store.ScanAllAsync(new ScanRequest { Prefix = Key(JobKeys.IndexPrefix) }, token)) entries.Add(JobCodec.Decode<JobIndexEntry>(item.Value.Span));
            return entries;
        },
        cancellation);

    /// <summary>Appends a record or creates a job, and retries without a limit.</summary>
    /// <param name="append">The events to append.</param>
    /// <param name="cancellation">Cancels the call, whose outcome is then unknown.</param>
    /// <returns>False if another coordinator owns the job. The append then had no effect and never will have.</returns>
    public async Task<bool> AppendAsync(AppendEffect append, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(append);
        byte[] owner = Key(JobKeys.Owner(append.Job)), after = JobCodec.Encode(append.After);
        Txn transaction = append.Before is { } before
            ? Txn.If(When.Value(owner, CompareOperator.Equal, JobCodec.Encode(before)))
            : Txn.If(When.Missing(JobKeys.Owner(append.Job)), When.Missing(JobKeys.Index(append.Job)));
        transaction = transaction.Then(Do.Put(owner, after), Do.Put(Key(JobKeys.Record(append.Job, append.After.Records)), append.Record)).Else(Do.Get(owner));
        if (append.Index is not null) transaction = transaction.Then(Do.Put(Key(JobKeys.Index(append.Job)), append.Index));
        TxnResult result = await PersistAsync(token => _store.TransactAsync(transaction, token), cancellation);
        return result.Succeeded || (result.Steps[0].Found && result.Steps[0].Value.Span.SequenceEqual(after));
    }

    /// <summary>Makes this coordinator the owner of a job.</summary>
    /// <param name="job">The job.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <returns>The owner, with the job's new generation, and its journal; or that it has ended.</returns>
    /// <exception cref="InvalidDataException">Records of the job are missing in the store.</exception>
    public async Task<TakenJob> TakeAsync(string job, CancellationToken cancellation)
    {
        byte[] key = Key(JobKeys.Owner(job)), index = Key(JobKeys.Index(job));
        while (true)
        {
            GetResult found = await PersistAsync(token => _store.GetAsync(key, token), cancellation);
            GetResult indexed = await PersistAsync(token => _store.GetAsync(index, token), cancellation);
            if (!indexed.Found) throw new InvalidDataException($"job {job} is not in the index any more");
            JobIndexEntry entry = JobCodec.Decode<JobIndexEntry>(indexed.Value.Span);
            if (entry.View.EndedMs > 0) return new TakenJob(null, [], entry);
            if (!found.Found) throw new InvalidDataException($"job {job} runs and has no owner in the store");
            JobOwner before = JobCodec.Decode<JobOwner>(found.Value.Span);
            JobOwner after = before with { Generation = before.Generation + 1, Writer = writer };
            if (before.Writer != writer)
            {
                Txn take = Txn.If(When.Value(key, CompareOperator.Equal, found.Value)).Then(Do.Put(key, JobCodec.Encode(after))).Else(Do.Get(key));
                TxnResult taken = await PersistAsync(token => _store.TransactAsync(take, token), cancellation);

                // An earlier attempt with an unknown outcome may have taken the job over. Read the owner again.
                if (!taken.Succeeded) continue;
            }
            else
            {
                after = before;
            }

            return new TakenJob(after, await ReadRecordsAsync(job, after.Records, cancellation), null);
        }
    }

    /// <summary>Reads the owner of a job.</summary>
    /// <param name="job">The job.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <returns>Whether this coordinator owns it, whether it has ended, and whether it has an owner.</returns>
    public async Task<(bool IsOwner, bool HasEnded, bool HasOwner)> LookAsync(string job, CancellationToken cancellation)
    {
        Txn look = Txn.Of(Do.Get(JobKeys.Owner(job)), Do.Get(JobKeys.Index(job)));
        IReadOnlyList<TxnStepResult> found = (await PersistAsync(token => _store.TransactAsync(look, token), cancellation)).Steps;
        bool isOwner = found[0].Found && JobCodec.Decode<JobOwner>(found[0].Value.Span).Writer == writer;
        return (isOwner, !found[1].Found || JobCodec.Decode<JobIndexEntry>(found[1].Value.Span).View.EndedMs > 0, found[0].Found);
    }

    /// <summary>Removes the journal of a job that has ended, and notes that in the index.</summary>
    /// <param name="entry">The job as it ended.</param>
    /// <param name="cancellation">Cancels the call.</param>
    public async Task SweepAsync(JobIndexEntry entry, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(entry);
        string job = entry.View.Spec.Id;
        byte[] key = Key(JobKeys.Owner(job)), index = Key(JobKeys.Index(job));
        GetResult found = await PersistAsync(token => _store.GetAsync(key, token), cancellation);
        long records = found.Found ? JobCodec.Decode<JobOwner>(found.Value.Span).Records : 0;
        foreach (byte[][] keys in RecordKeys(job, records, DeletesPerTransaction))
        {
            Txn delete = Txn.Of([.. keys.Select(static key => Do.Delete(key))]);
            await PersistAsync(token => _store.TransactAsync(delete, token), cancellation);
        }

        Txn end = Txn.If(When.Exists(JobKeys.Index(job))).Then(Do.Put(index, JobCodec.Encode(entry with { Swept = true })), Do.Delete(key)).Else(Do.Delete(key));
        await PersistAsync(token => _store.TransactAsync(end, token), cancellation);
    }

    /// <summary>Removes a job that ended long ago from the index.</summary>
    /// <param name="job">The job.</param>
    /// <param name="cancellation">Cancels the call.</param>
    public Task ForgetAsync(string job, CancellationToken cancellation) => PersistAsync(token => _store.DeleteAsync(Key(JobKeys.Index(job)), token), cancellation);

    private async Task<List<JobEvent>> ReadRecordsAsync(string job, long records, CancellationToken cancellation)
    {
        List<JobEvent> events = [];
        long number = 0;
        foreach (byte[][] keys in RecordKeys(job, records, ReadsAtOnce))
        {
            foreach (GetResult found in await Task.WhenAll(keys.Select(key => PersistAsync(token => _store.GetAsync(key, token), cancellation))))
            {
                number++;
                if (!found.Found) throw new InvalidDataException($"record {number} of {records} of job {job} is not in the store");
                events.AddRange(JobCodec.Decode<List<JobEvent>>(found.Value.Span));
            }
        }

        return events;
    }

    // The keys of a job's records in their order, a limited number at a time.
    private static IEnumerable<byte[][]> RecordKeys(string job, long records, int most) =>
        Enumerable.Range(1, checked((int)records)).Select(number => Key(JobKeys.Record(job, number))).Chunk(most);

    // Without a majority of the store's nodes the coordinator can only wait.
    private async Task<T> PersistAsync<T>(Func<CancellationToken, Task<T>> operation, CancellationToken cancellation)
    {
        for (TimeSpan pause = FirstPause; ; pause = pause * 2 < LongestPause ? pause * 2 : LongestPause)
        {
            try
            {
                T result = await operation(cancellation);
                Problem = null;
                return result;
            }
            catch (ClerkException e) when (e.Error is ClerkError.DeadlineExceeded or ClerkError.Busy or ClerkError.DiskFull
                or ClerkError.MemoryFull)
            {
                if (Problem is null) LogStoreFails(logger, e.Message);
                Problem = $"The journal of jobs cannot be written or read: {e.Message}";
                await Task.Delay(pause, time, cancellation);
            }
        }
    }

    private static byte[] Key(string key) => Encoding.UTF8.GetBytes(key);

    [LoggerMessage(30, LogLevel.Warning, "The journal of jobs cannot be written or read. The coordinator tries again. {Reason}")]
    private static partial void LogStoreFails(ILogger logger, string reason);
}

/// <summary>The result of an attempt to take a job over.</summary>
/// <param name="Owner">The new owner; null when the job has ended.</param>
/// <param name="Events">Its journal.</param>
/// <param name="Ended">The job as it ended; null when it has not.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TakenJob(JobOwner? Owner, IReadOnlyList<JobEvent> Events, JobIndexEntry? Ended);
