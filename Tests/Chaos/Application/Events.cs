using System.Collections.Concurrent;

namespace Quorleans.Chaos;

/// <summary>
/// Each client sends 1, 2, 3… to its own stream, and then begins a new one. A stream has an implicit and an explicit subscriber.
/// </summary>
internal sealed class Events(Api api, int clients, Log log) : Workload("events", log)
{
    private const int OfAStream = 50;
    private readonly Sent?[] _current = new Sent?[clients];
    private readonly ConcurrentQueue<Sent> _streams = [];
    private long _last;

    /// <summary>The events of a stream.</summary>
    /// <param name="Acknowledged">Ascending. The other numbers up to <see cref="Count"/> have an unknown outcome.</param>
    internal sealed record Sent(string Key, List<long> Acknowledged)
    {
        /// <summary>How many events were sent.</summary>
        public long Count { get; set; }
    }

    /// <summary>
    /// Every acknowledged event must arrive, and their first deliveries must be in order. The others may arrive at any time.
    /// </summary>
    /// <param name="received">The subscriber's first deliveries.</param>
    public static IEnumerable<string> Check(string subscriber, Sent sent, long[] received)
    {
        string who = $"the {subscriber} subscriber of {sent.Key}", all = $"it has [{string.Join(' ', received)}]";
        if (sent.Acknowledged.Except(received).ToArray() is [_, ..] missing)
            yield return $"{who} lacks the acknowledged events {string.Join(' ', missing)}; {all}";
        else if (!received.Intersect(sent.Acknowledged).SequenceEqual(sent.Acknowledged))
            yield return $"{who} got acknowledged events out of order; {all}";
        if (received.Any(number => number < 1 || number > sent.Count)) yield return $"{who} got an event that was not sent; {all}";
    }

    /// <inheritdoc/>
    public override async Task StepAsync(int client)
    {
        if (_current[client] is not { Count: < OfAStream } stream)
        {
            // A stream whose subscription has an unknown outcome is not used.
            stream = new Sent($"stream-{Interlocked.Increment(ref _last)}", []);
            if (!await api.TryAsync($"/streams/{stream.Key}")) return;
            _streams.Enqueue(_current[client] = stream);
        }

        if (!await api.TryAsync($"/streams/{stream.Key}/{++stream.Count}")) return;
        stream.Acknowledged.Add(stream.Count);
        Acknowledge();
    }

    /// <inheritdoc/>
    public override Task CheckAsync() => Task.WhenAll(CheckAsync("implicit"), CheckAsync("explicit"));

    private async Task CheckAsync(string subscriber)
    {
        Dictionary<string, long[]> stored = [];
        // Deliveries are in order, so a stream's last acknowledged event ends the wait for it.
        await api.WaitAsync(async () =>
        {
            stored = await api.AskAsync<Dictionary<string, long[]>>($"/stored/{subscriber}");
            return _streams.All(stream => stream.Acknowledged is not [.., long last] || Received(stream).Contains(last));
        });
        Report(_streams.SelectMany(stream => Check(subscriber, stream, Received(stream))));

        long[] Received(Sent stream) => stored.GetValueOrDefault(stream.Key, []);
    }
}
