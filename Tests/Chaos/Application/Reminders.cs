using System.Collections.Concurrent;

namespace Quorleans.Chaos;

/// <summary>
/// Each client registers reminders of new grains. When it has enough, it removes its oldest one, but only after that has fired.
/// </summary>
internal sealed class Reminders(Api api, int clients, Log log) : Workload("reminders", log)
{
    private const int OfAClient = 10;
    private readonly Queue<string>[] _queues = [.. Enumerable.Range(0, clients).Select(static _ => new Queue<string>())];

    // Whether a reminder must exist or must not. It has no entry while the outcome of its last request is unknown.
    private readonly ConcurrentDictionary<string, bool> _mustExist = new(StringComparer.Ordinal);
    private long _last;

    /// <summary>A reminder must be stored from its acknowledged registration on, and must be gone after its acknowledged removal.</summary>
    /// <param name="ticks">The stored reminders, each with the time of its last tick.</param>
    public static IEnumerable<string> CheckStored(IEnumerable<KeyValuePair<string, bool>> mustExist, Dictionary<string, long> ticks) =>
        from reminder in mustExist
        where reminder.Value != ticks.ContainsKey(reminder.Key)
        select reminder.Value ? $"{reminder.Key} was registered and is not stored" : $"{reminder.Key} was removed and is still stored";

    /// <summary>Each stored reminder must have fired since a time.</summary>
    public static IEnumerable<string> CheckFired(Dictionary<string, long> ticks, long since) =>
        ticks.Where(tick => tick.Value < since).Select(static tick => $"{tick.Key} has not fired after the last fault");

    /// <inheritdoc/>
    public override async Task StepAsync(int client)
    {
        Queue<string> queue = _queues[client];
        if (queue.Count == OfAClient)
        {
            if (!await TryRemoveAsync(queue.Peek())) return;
            queue.Dequeue();
        }

        string key = $"alarm-{Interlocked.Increment(ref _last)}";
        queue.Enqueue(key);
        if (await api.TryAsync($"/alarms/register/{key}")) Expect(key, exists: true);
    }

    /// <inheritdoc/>
    public override async Task CheckAsync()
    {
        long since = Environment.TickCount64;
        Dictionary<string, long> ticks = await ReadAsync();
        Report(CheckStored(_mustExist, ticks));
        if (Problems > 0) return;
        await api.WaitAsync(async () => !CheckFired(ticks = await ReadAsync(), since).Any());
        Report([.. CheckStored(_mustExist, ticks), .. CheckFired(ticks, since)]);
    }

    private async Task<bool> TryRemoveAsync(string key)
    {
        if (await api.TryAsync<Dictionary<string, long>>($"/alarms/stored/{key}") is not { } ticks) return false;
        if (ticks.TryGetValue(key, out long tick) && tick == 0) return false;
        if (_mustExist.TryRemove(key, out bool mustExist)) Report(CheckStored([new(key, mustExist)], ticks));
        // A registration with an unknown outcome may still arrive, so nothing is expected of a missing reminder.
        if (ticks.Count == 0) return true;
        if (!await api.TryAsync($"/alarms/remove/{key}")) return false;
        Expect(key, exists: false);
        return true;
    }

    private void Expect(string key, bool exists)
    {
        _mustExist[key] = exists;
        Acknowledge();
    }

    private Task<Dictionary<string, long>> ReadAsync() => api.AskAsync<Dictionary<string, long>>("/alarms/stored");
}
