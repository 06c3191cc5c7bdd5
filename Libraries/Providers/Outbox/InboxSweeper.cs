using System.Diagnostics.CodeAnalysis;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Outbox;

/// <summary>Deletes the keys of inboxes whose events their queues have deleted. The queues of a provider in one silo share it.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle holds no resource.")]
internal sealed class InboxSweeper(IClerk clerk, TimeProvider time)
{
    private const int DeletesAtOnce = 128;

    // The pause after a sweep grows with the keys that stay, so that reading them again and again costs little.
    private static readonly TimeSpan ShortestPause = TimeSpan.FromSeconds(10), PausePerKey = TimeSpan.FromMilliseconds(1);
    private readonly SemaphoreSlim _turn = new(1);
    private volatile bool _isDue;

    /// <summary>Records that a queue has deleted events.</summary>
    public void Request() => _isDue = true;

    /// <summary>The step of a queue's loop: sweeps if no other loop has done so since the last request.</summary>
    public async Task<TimeSpan> StepAsync(CancellationToken cancellationToken)
    {
        await _turn.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            if (!_isDue) return Timeout.InfiniteTimeSpan;
            _isDue = false;
            long kept = await SweepAsync(cancellationToken).ConfigureAwait(false);
            await Task.Delay(ShortestPause + (kept * PausePerKey), time, cancellationToken).ConfigureAwait(false);
            return Timeout.InfiniteTimeSpan;
        }
        catch
        {
            _isDue = true;
            throw;
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Sweeps the inboxes of all providers.</summary>
    /// <returns>The number of keys that stay.</returns>
    public async Task<long> SweepAsync(CancellationToken cancellationToken)
    {
        Dictionary<long, long>? trimmed = null;
        List<Task> deletions = [];
        long kept = 0;
        ScanRequest all = new() { Prefix = KeyFamilies.Inboxes.Prefix.ToArray() };
        await foreach (ScanItem item in clerk.ScanAllAsync(all, cancellationToken).ConfigureAwait(false))
        {
            trimmed ??= await ReadTrimmedAsync(cancellationToken).ConfigureAwait(false);
            if (!IsObsolete(item.Value.Span, trimmed))
            {
                kept++;
                continue;
            }

            Txn delete = Txn.If(When.Version(item.Key, CompareOperator.Equal, item.Version)).Then(Do.Delete(item.Key));
            deletions.Add(clerk.TransactAsync(delete, cancellationToken));
            if (deletions.Count < DeletesAtOnce) continue;
            await Task.WhenAll(deletions).ConfigureAwait(false);
            deletions.Clear();
        }

        await Task.WhenAll(deletions).ConfigureAwait(false);
        return kept;
    }

    private static bool IsObsolete(ReadOnlySpan<byte> value, Dictionary<long, long> trimmed)
    {
        try
        {
            if (value is [InboxMarks.Format, ..])
                return InboxMarks.Decode(value).All.All(mark => mark.Last.Sequence <= trimmed.GetValueOrDefault(mark.Id.Queue));
            InboxRanges ranges = InboxRanges.Decode(value);
            return ranges.All.All(range => range.Last.Sequence <= trimmed.GetValueOrDefault(ranges.Queue));
        }
        catch (QuorleansStorageException)
        {
            // A later version has written it.
            return false;
        }
    }

    // A queue that is being restored has no position yet.
    private async Task<Dictionary<long, long>> ReadTrimmedAsync(CancellationToken cancellationToken)
    {
        Dictionary<long, long> trimmed = [];
        await foreach (StreamStore provider in StreamStore.ListAsync(clerk, time, cancellationToken).ConfigureAwait(false))
        {
            long[] positions = await Task.WhenAll(provider.Queues.Select(queue => queue.ReadFinalTrimmedAsync(cancellationToken)))
                .ConfigureAwait(false);
            foreach ((int i, QueueOutbox outbox) in provider.Outboxes.Index()) trimmed[MarkId.OfQueue(outbox.Prefix.Span)] = positions[i];
        }

        return trimmed;
    }
}
