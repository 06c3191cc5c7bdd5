using Quorleans.Clerk;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Hosting;

/// <summary>
/// Finds the stream providers with events that are set aside, for the status page. They are no part of the overview, because the store is
/// healthy: <c>doctor</c> and the health checks must not hold up the deployment that corrects the subscriber.
/// </summary>
/// <param name="clerk">Returns the store, or null while no silo runs.</param>
/// <param name="time">The clock.</param>
internal sealed class SetAsideSurvey(Func<IClerk?> clerk, TimeProvider time)
{
    private static readonly TimeSpan Freshness = TimeSpan.FromSeconds(4), Timeout = TimeSpan.FromSeconds(3);
    private readonly Lock _lock = new();
    private Task<ClusterAlarm[]>? _look;
    private ClusterAlarm[] _found = [];
    private long _startedAt;

    /// <summary>Returns an alarm for each such provider. Readers share a result, and get the last one while the store fails.</summary>
    public Task<ClusterAlarm[]> LookAsync()
    {
        lock (_lock)
        {
            if (_look is not null && (!_look.IsCompleted || time.GetElapsedTime(_startedAt) < Freshness)) return _look;
            _startedAt = time.GetTimestamp();
            using (ExecutionContext.SuppressFlow()) return _look = Task.Run(FindAsync);
        }
    }

    private async Task<ClusterAlarm[]> FindAsync()
    {
        using CancellationTokenSource limit = new(Timeout, time);
        try
        {
            if (clerk() is not { } store) return _found;
            List<ClusterAlarm> alarms = [];
            await foreach (StreamStore provider in StreamStore.ListAsync(store.ForSystemKeys(), time, limit.Token).ConfigureAwait(false))
            {
                bool[] queues = await Task.WhenAll(provider.Queues.Select(queue => queue.HasAsideAsync(limit.Token))).ConfigureAwait(false);
                if (!queues.Contains(true)) continue;
                alarms.Add(new(AlarmKinds.EventsSetAside, false, $"Events of {Uri.UnescapeDataString(provider.Name)} are set aside.",
                    "The browser and “quorleans streams failed” show them. Correct the subscriber, then resend or discard them."));
            }

            return _found = [.. alarms];
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The overview has the alarms of a store that does not answer.
            return _found;
        }
    }
}
