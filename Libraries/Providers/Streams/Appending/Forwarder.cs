using System.Collections.Concurrent;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Appending;

/// <summary>Sends the batches of a provider's queues to their appenders. Each appender gets one call at a time.</summary>
internal sealed class Forwarder(IAppenderDirectory appenders, string provider, StreamStore store)
{
    private readonly ConcurrentDictionary<IQueueAppenderGrain, Link> _links = [];

    /// <summary>The link to a queue's appender; null if this process shall append by itself.</summary>
    public Link? Find(QueueLog queue)
    {
        if (appenders.FindRemote(queue.AnyKey) is not { } appender) return null;
        Link link = _links.GetOrAdd(appender, static (grain, own) => new Link(grain, own.provider, own.store), (provider, store));
        return link.IsPaused ? null : link;
    }

    /// <summary>The calls to one appender.</summary>
    internal sealed class Link(IQueueAppenderGrain appender, string provider, StreamStore store)
    {
        private const int CallBytes = 1 << 20;

        // Orleans needs much longer to notice a dead silo than Raft needs for a new leader.
        private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1), Pause = TimeSpan.FromSeconds(2);

        // A queue's writer has at most one request.
        private readonly Queue<Request> _requests = new();
        private bool _isSending;
        private long _pausedUntil = long.MinValue;

        /// <summary>Whether a batch has failed recently.</summary>
        public bool IsPaused => store.Time.GetTimestamp() < Volatile.Read(ref _pausedUntil);

        /// <summary>Adds a batch to the next call.</summary>
        /// <param name="take">Makes the batch when that call begins, so that it has all records that came meanwhile.</param>
        public Task<ForwardOutcome> SendAsync(Func<ForwardedBatch> take)
        {
            Request request = new(take);
            lock (_requests)
            {
                _requests.Enqueue(request);
                if (_isSending) return request.Task;
                _isSending = true;
            }

            ThreadPool.UnsafeQueueUserWorkItem(static link => _ = link.RunAsync(), this, preferLocal: false);
            return request.Task;
        }

        private async Task RunAsync()
        {
            while (TakeCall() is [_, ..] call)
            {
                ForwardOutcome[] outcomes = await CallAsync([.. call.Select(static one => one.Batch)]).ConfigureAwait(false);
                for (int i = 0; i < call.Count; i++) call[i].Request.SetResult(outcomes[i]);
                await Task.Yield();
            }
        }

        private List<(Request Request, ForwardedBatch Batch)> TakeCall()
        {
            List<(Request Request, ForwardedBatch Batch)> call = [];
            lock (_requests)
            {
                for (int bytes = 0; bytes < CallBytes && _requests.TryDequeue(out Request? next);)
                {
                    call.Add((next, next.Take()));
                    bytes += call[^1].Batch.Records.Sum(static record => record.Length);
                }

                _isSending = call.Count > 0;
            }

            return call;
        }

        private async Task<ForwardOutcome[]> CallAsync(ForwardedBatch[] batches)
        {
            if (IsPaused) return Array.ConvertAll(batches, static _ => ForwardOutcome.Declined);
            Task<ForwardOutcome[]>? call = null;
            ForwardOutcome[] outcomes;
            try
            {
                call = appender.Append(provider, store.Layout, batches);
                outcomes = await call.WaitAsync(Timeout, store.Time).ConfigureAwait(false);
            }
            catch (Exception)
            {
                // The writers ask the store, and report its error if it has one.
                call?.Ignore();
                outcomes = Array.ConvertAll(batches, static _ => ForwardOutcome.Unknown);
            }

            if (Array.Exists(outcomes, static outcome => outcome != ForwardOutcome.Appended))
                Volatile.Write(ref _pausedUntil, store.Time.GetTimestamp() + (long)(Pause.TotalSeconds * store.Time.TimestampFrequency));
            return outcomes;
        }

        private sealed class Request(Func<ForwardedBatch> take) : TaskCompletionSource<ForwardOutcome>
        {
            public ForwardedBatch Take() => take();
        }
    }
}
