using System.Text;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Providers;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.GrainPrograms;

/// <summary>Gives the programs' events their times.</summary>
internal static class TimedEvents
{
    /// <summary>The time of an event, or null. Some are those of a sender whose clock is far behind.</summary>
    public static DateTimeOffset? ChooseTime(int number) => (number % 5) switch
    {
        0 => DateTimeOffset.UtcNow.AddMilliseconds(400),
        1 => null,
        2 => DateTimeOffset.UtcNow.AddDays(-11),
        3 => DateTimeOffset.UtcNow.AddMilliseconds(20),
        _ => DateTimeOffset.MinValue,
    };

    public static void Send(this IOutbox outbox, IAsyncStream<Output> stream, Output output)
    {
        if (output.At is { } at) outbox.Add(stream, output, at);
        else outbox.Add(stream, output);
    }

    public static void Send(this IPersistentState<Ledger> state, IAsyncStream<Output> stream, Output output)
    {
        if (output.At is { } at) state.AddToOutbox(stream, output, at);
        else state.AddToOutbox(stream, output);
    }

    /// <summary>Waits until a program's committed events are in their queues. Before that, its last events could overtake them.</summary>
    public static async Task WaitAsync(IClerk store, string grain)
    {
        long end = Environment.TickCount64 + (long)Run.Deadline.TotalMilliseconds;
        while (await IsOneWaitingAsync(store, Encoding.ASCII.GetBytes($"/{grain}}}")))
        {
            if (Environment.TickCount64 > end) throw new TimeoutException("A timed event does not enter its queue.");
            await Task.Delay(100);
        }
    }

    private static async Task<bool> IsOneWaitingAsync(IClerk store, byte[] endOfTag)
    {
        await foreach (ScanItem entry in store.ScanAllAsync(new ScanRequest { Prefix = "$timed/"u8.ToArray() }))
        {
            if (entry.Key.Span.IndexOf(endOfTag) >= 0 && await OutboxHold.ReadAsync(store, entry.Key, default) is null) return true;
        }

        return false;
    }
}
