using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Appending;

/// <summary>Appends the records of one process to a queue, in the order of the calls. Waiting records share a transaction.</summary>
/// <remarks>
/// The writer on the leader of the queue's group is the queue's appender, and those of other silos forward their records to it. A writer
/// that finds no appender uses the store itself, which is as safe, but collides with others.
/// </remarks>
internal sealed class QueueWriter(StreamStore store, QueueLog queue, KeyValueLimits limits, Forwarder? forwarder = null)
{
    private const int GroupBytes = 256 << 10, MostWaitingBytes = 64 << 20, MostOutdatedReceipts = 3;

    // For the keys of an append and the description of a record that is set aside.
    private const int TransactionReserve = 64 << 10;
    private readonly int _mostRecordBytes = Math.Min(limits.MaxValueBytes, limits.MaxTransactionBytes - TransactionReserve);
    private readonly int _mostRecords = Math.Max(1, (limits.MaxTransactionOperations - QueueLog.AppendOverhead) / 2);
    private readonly Queue<Waiting> _waiting = new();
    private long _waitingBytes;
    private bool _isWriting;

    // Only the loop uses these: the records that it writes, the number behind them, and a batch that an appender may still append.
    private readonly List<Waiting> _group = [];
    private int _left;
    private BatchId? _unsettled;

    /// <summary>Appends a record, and waits until it is durable.</summary>
    /// <exception cref="QuorleansStorageException">It was not appended, or the outcome is unknown.</exception>
    public Task AppendAsync(StreamRecord record) => record.Value.Length <= _mostRecordBytes
        ? Enqueue([record], batch: null)
        : Task.FromException(Failure(record, ClerkError.ValueTooLarge, OperationOutcome.DidNotHappen,
            $"They have {record.Value.Length} bytes with their request context, and the limit of one call is {_mostRecordBytes}. "
            + "Send smaller batches, or store large content elsewhere and send its key."));

    /// <summary>Appends the batch of another process, unless another silo is the appender.</summary>
    public async Task<ForwardOutcome> AppendAsync(ForwardedBatch batch)
    {
        if (forwarder?.Find(queue) is not null)
        {
            // An idle silo learns only from a response that it has become the leader.
            await ((Task)queue.ReadReceiptsAsync(CancellationToken.None)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (forwarder.Find(queue) is not null) return ForwardOutcome.Declined;
        }

        StreamRecord[] records = Array.ConvertAll(batch.Records, static value => StreamRecord.Decode(0, value));
        return await Enqueue(records, new(batch.Writer, batch.Number)).ConfigureAwait(false);
    }

    private Task<ForwardOutcome> Enqueue(StreamRecord[] records, BatchId? batch)
    {
        int bytes = 0;
        foreach (StreamRecord record in records) bytes += record.Value.Length + queue.KeyBytesOf(record);
        Waiting waiting = new(records, bytes, batch);
        lock (_waiting)
        {
            if (_waitingBytes > MostWaitingBytes)
            {
                Fail(waiting, ClerkError.Busy, OperationOutcome.DidNotHappen,
                    $"{MostWaitingBytes >> 20} MiB of events wait for the store in this process. Await each OnNextAsync.");
                return waiting.Task;
            }

            _waiting.Enqueue(waiting);
            _waitingBytes += bytes;
            if (_isWriting) return waiting.Task;
            _isWriting = true;
        }

        // The loop serves other producers, too. It must use neither this grain's scheduler nor its request context.
        ThreadPool.UnsafeQueueUserWorkItem(static writer => _ = writer.WriteAsync(), this, preferLocal: false);
        return waiting.Task;
    }

    private async Task WriteAsync()
    {
        while (Continues())
        {
            try
            {
                await store.CreateAsync(CancellationToken.None).ConfigureAwait(false);
                if (_unsettled is not null) await RevokeAsync().ConfigureAwait(false);
                Forwarder.Link? link = forwarder?.Find(queue);
                if (link is null) TakeGroup();
                if (link is null || !await ForwardAsync(link).ConfigureAwait(false)) await AppendGroupAsync().ConfigureAwait(false);
                foreach (Waiting one in _group) one.SetResult(ForwardOutcome.Appended);
            }
            catch (Exception e)
            {
                (ClerkError error, OperationOutcome outcome) = e switch
                {
                    ClerkException clerk => (clerk.Error, clerk.Outcome),
                    QuorleansStorageException own => (own.Error, own.Outcome),
                    _ => (ClerkError.Invalid, OperationOutcome.Unknown),
                };
                if (_unsettled is not null) outcome = OperationOutcome.Unknown;
                foreach (Waiting one in _group) Fail(one, error, outcome, e.Message);
                // These records have waited as long. With an attempt for each group, the last would fail after minutes.
                for (; _left > 0; _left--) Fail(Dequeue(), error, OperationOutcome.DidNotHappen, e.Message);
            }

            _group.Clear();
            // Producers that have just got their answer may then join the next group.
            await Task.Yield();
        }
    }

    private bool Continues()
    {
        lock (_waiting) return _isWriting = (_left = _waiting.Count) > 0;
    }

    // Returns false if the group is not appended, and no appender can append it any more.
    private async Task<bool> ForwardAsync(Forwarder.Link link)
    {
        BatchId id = queue.NextBatch();
        ForwardOutcome outcome = await link.SendAsync(() =>
        {
            TakeGroup();
            Refuse(static _ => true);
            return new ForwardedBatch(queue.Number, id.Writer, id.Number, [.. _group.Select(static one => one.Records[0].Value)]);
        }).ConfigureAwait(false);
        if (outcome != ForwardOutcome.Unknown) return outcome == ForwardOutcome.Appended;
        _unsettled = id;
        return await RevokeAsync().ConfigureAwait(false) ?? throw new ClerkException(ClerkError.DeadlineExceeded, OperationOutcome.Unknown,
            "The queue's appender did not respond, and the store keeps no receipts of that age. Check this silo's clock.");
    }

    private async Task<bool?> RevokeAsync()
    {
        bool? isAppended = await queue.RevokeAsync(_unsettled!.Value, CancellationToken.None).ConfigureAwait(false);
        _unsettled = null;
        return isAppended;
    }

    private async Task AppendGroupAsync()
    {
        for (int outdated = 0; ; outdated++)
        {
            // Receipts that keep changing mean a second appender. This process's own records must not wait for the end of that.
            Refuse(batch => outdated == MostOutdatedReceipts || !queue.Receipts.Admits(batch));
            (List<StreamRecord> records, List<BatchId> batches) = ([], []);
            foreach (Waiting one in _group)
            {
                records.AddRange(one.Records);
                if (one.Batch is { } batch) batches.Add(batch);
            }

            if (records.Count == 0 || await queue.TryAppendAsync(records, batches, CancellationToken.None).ConfigureAwait(false)) return;
        }
    }

    // Orleans delivers a call between silos at most once, so no other copy of a refused batch can be appended.
    private void Refuse(Predicate<BatchId> isRefused) =>
        _group.RemoveAll(one => one.Batch is { } batch && isRefused(batch) && one.TrySetResult(ForwardOutcome.Declined));

    private void TakeGroup()
    {
        lock (_waiting)
        {
            for ((int records, long bytes) = (0, 0); _waiting.TryPeek(out Waiting? next); _group.Add(Dequeue()))
            {
                (records, bytes) = (records + next.Records.Length, bytes + next.Bytes);
                if (_group.Count > 0 && (records > _mostRecords || bytes > Math.Min(GroupBytes, _mostRecordBytes))) break;
            }

            _left = _waiting.Count;
        }
    }

    private Waiting Dequeue()
    {
        lock (_waiting)
        {
            _waitingBytes -= _waiting.Peek().Bytes;
            return _waiting.Dequeue();
        }
    }

    // The writer of a forwarded batch gets the store's error from its own attempt.
    private void Fail(Waiting one, ClerkError error, OperationOutcome outcome, string reason)
    {
        if (one.Batch is null) one.SetException(Failure(one.Records[0], error, outcome, reason));
        else one.SetResult(outcome == OperationOutcome.DidNotHappen ? ForwardOutcome.Declined : ForwardOutcome.Unknown);
    }

    private QuorleansStorageException Failure(StreamRecord record, ClerkError error, OperationOutcome outcome, string reason) => new(
        error, outcome,
        $"The events for the stream {record.Stream} of {store.Name} "
        + $"{(outcome == OperationOutcome.Unknown ? "may or may not have been" : "were not")} stored. {reason}");

    /// <summary>One record of this process, or the batch of another.</summary>
    private sealed class Waiting(StreamRecord[] records, int bytes, BatchId? batch)
        : TaskCompletionSource<ForwardOutcome>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public StreamRecord[] Records => records;

        public int Bytes => bytes;

        public BatchId? Batch => batch;
    }
}
