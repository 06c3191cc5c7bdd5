using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>Appends the records of one process to a queue, in the order of the calls. Waiting records share a transaction.</summary>
internal sealed class QueueWriter(StreamStore store, QueueLog queue, KeyValueLimits limits)
{
    private const int GroupBytes = 256 << 10, MostWaitingBytes = 64 << 20, WaitingOverhead = 256;

    // For the keys of an append and the description of a record that is set aside.
    private const int TransactionReserve = 64 << 10;
    private readonly int _mostRecordBytes = Math.Min(limits.MaxValueBytes, limits.MaxTransactionBytes - TransactionReserve);
    private readonly int _mostRecords = Math.Max(1, (limits.MaxTransactionOperations - QueueLog.AppendOverhead) / 2);
    private readonly Queue<Waiting> _waiting = new();
    private long _waitingBytes;
    private bool _isWriting;

    /// <summary>Appends a record, and waits until it is durable.</summary>
    /// <exception cref="QuorleansStorageException">It was not appended, or the outcome is unknown.</exception>
    public Task AppendAsync(StreamRecord record)
    {
        if (record.Value.Length > _mostRecordBytes)
        {
            return Task.FromException(Failure(record, ClerkError.ValueTooLarge, OperationOutcome.DidNotHappen,
                $"They have {record.Value.Length} bytes with their request context, and the limit of one call is {_mostRecordBytes}. "
                + "Send smaller batches, or store large content elsewhere and send its key."));
        }

        Waiting waiting = new(record);
        lock (_waiting)
        {
            if (_waitingBytes > MostWaitingBytes)
            {
                return Task.FromException(Failure(record, ClerkError.Busy, OperationOutcome.DidNotHappen,
                    $"{MostWaitingBytes >> 20} MiB of events wait for the store in this process. Await each OnNextAsync."));
            }

            _waiting.Enqueue(waiting);
            _waitingBytes += record.Value.Length + WaitingOverhead;
            if (_isWriting) return waiting.Task;
            _isWriting = true;
        }

        // The loop serves other producers, too. It must use neither this grain's scheduler nor its request context.
        ThreadPool.UnsafeQueueUserWorkItem(static writer => _ = writer.WriteAsync(), this, preferLocal: false);
        return waiting.Task;
    }

    private async Task WriteAsync()
    {
        while (TakeGroup(out int left) is [_, ..] group)
        {
            bool isSent = false;
            try
            {
                await store.CreateAsync(CancellationToken.None).ConfigureAwait(false);
                isSent = true;
                await queue.AppendAsync([.. group.Select(static one => one.Record)], CancellationToken.None).ConfigureAwait(false);
                foreach (Waiting one in group) one.SetResult();
            }
            catch (Exception e)
            {
                (ClerkError error, OperationOutcome outcome) = e switch
                {
                    ClerkException clerk => (clerk.Error, clerk.Outcome),
                    QuorleansStorageException own => (own.Error, own.Outcome),
                    _ => (ClerkError.Invalid, OperationOutcome.Unknown),
                };
                if (!isSent) outcome = OperationOutcome.DidNotHappen;
                foreach (Waiting one in group) one.SetException(Failure(one.Record, error, outcome, e.Message));
                // These records have waited as long. With an attempt for each group, the last would fail after minutes.
                foreach (Waiting one in Take(left))
                    one.SetException(Failure(one.Record, error, OperationOutcome.DidNotHappen, e.Message));
            }

            // Producers that have just got their answer may then join the next group.
            await Task.Yield();
        }
    }

    private List<Waiting> TakeGroup(out int left)
    {
        lock (_waiting)
        {
            (int count, long bytes) = (0, 0);
            foreach (Waiting next in _waiting)
            {
                bytes += next.Record.Value.Length + queue.KeyBytesOf(next.Record);
                if (count == _mostRecords || (count > 0 && bytes > Math.Min(GroupBytes, _mostRecordBytes))) break;
                count++;
            }

            (_isWriting, left) = (count > 0, _waiting.Count - count);
            return Take(count);
        }
    }

    private List<Waiting> Take(int count)
    {
        List<Waiting> taken = new(count);
        lock (_waiting)
        {
            while (taken.Count < count)
            {
                taken.Add(_waiting.Dequeue());
                _waitingBytes -= taken[^1].Record.Value.Length + WaitingOverhead;
            }
        }

        return taken;
    }

    private QuorleansStorageException Failure(StreamRecord record, ClerkError error, OperationOutcome outcome, string reason) => new(
        error, outcome,
        $"The events for the stream {record.Stream} of {store.Name} "
        + $"{(outcome == OperationOutcome.Unknown ? "may or may not have been" : "were not")} stored. {reason}");

    private sealed class Waiting(StreamRecord record) : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public StreamRecord Record => record;
    }
}
