using System.Buffers.Binary;
using System.Diagnostics;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Quorleans.Benchmarks.Providers;

/// <summary>A grain that sends events to the stream with its key.</summary>
[Alias("quorleans.bench.IProducerGrain")]
public interface IProducerGrain : IGrainWithStringKey
{
    /// <summary>Sends events one after the other, at least one.</summary>
    /// <param name="provider">The stream provider.</param>
    /// <param name="time">For how long.</param>
    /// <returns>How many.</returns>
    [Alias("Run")]
    Task<int> Run(string provider, TimeSpan time);
}

/// <summary>Each event has 1 KiB, and begins with the time at which it was sent.</summary>
public sealed class ProducerGrain : Grain, IProducerGrain
{
    /// <inheritdoc/>
    public async Task<int> Run(string provider, TimeSpan time)
    {
        IAsyncStream<byte[]> stream =
            this.GetStreamProvider(provider).GetStream<byte[]>(ConsumerGrain.Namespace, this.GetPrimaryKeyString());
        (long start, int count) = (Stopwatch.GetTimestamp(), 0);
        do
        {
            byte[] content = new byte[1024];
            BinaryPrimitives.WriteInt64LittleEndian(content, Stopwatch.GetTimestamp());
            try
            {
                await stream.OnNextAsync(content);
                count++;
            }
            catch (InvalidOperationException) when (provider == StreamsPart.Memory)
            {
                // Its queue is full.
                await Task.Delay(TimeSpan.FromMilliseconds(10));
            }
        }
        while (Stopwatch.GetElapsedTime(start) < time);

        return count;
    }
}

/// <summary>Counts the events of the stream with its key.</summary>
/// <param name="arrivals">The counts of this process, in which all silos run.</param>
[ImplicitStreamSubscription(Namespace)]
public sealed class ConsumerGrain(Arrivals arrivals) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    /// <summary>The namespace of the streams.</summary>
    public const string Namespace = "bench";

    private long _newest;

    /// <inheritdoc/>
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<byte[]>().ResumeAsync((content, _) =>
    {
        // An event that arrives again does not count.
        long sentAt = BinaryPrimitives.ReadInt64LittleEndian(content);
        if (sentAt > _newest) arrivals.Add(_newest = sentAt);
        return Task.CompletedTask;
    });
}

/// <summary>The events that have reached their consumers.</summary>
public sealed class Arrivals
{
    private static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(60);
    private long _count, _lastAt, _lastSentAt;

    /// <summary>How many.</summary>
    public long Count => Interlocked.Read(ref _count);

    /// <summary>The timestamp of the last arrival.</summary>
    public long LastAt => Volatile.Read(ref _lastAt);

    /// <summary>The time that the last event took.</summary>
    public TimeSpan LastDelay => Stopwatch.GetElapsedTime(Volatile.Read(ref _lastSentAt), LastAt);

    /// <summary>Waits until <see cref="Count"/> has reached a number.</summary>
    /// <exception cref="TimeoutException">No event has arrived for a minute.</exception>
    public async Task WaitAsync(long count, CancellationToken cancellationToken)
    {
        for (long start = Stopwatch.GetTimestamp(); Count < count; await Task.Delay(TimeSpan.FromMilliseconds(5), cancellationToken))
        {
            if (Stopwatch.GetElapsedTime(Math.Max(start, LastAt)) > LongestSilence)
                throw new TimeoutException($"{count - Count} events have not arrived.");
        }
    }

    /// <summary>Counts an event.</summary>
    /// <param name="sentAt">The timestamp at which it was sent.</param>
    public void Add(long sentAt)
    {
        (_lastSentAt, _lastAt) = (sentAt, Stopwatch.GetTimestamp());
        Interlocked.Increment(ref _count);
    }
}
