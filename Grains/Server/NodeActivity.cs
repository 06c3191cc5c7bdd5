using System.Diagnostics;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.Raft.Node;

namespace Quorleans.Grains.Raft;

/// <summary>Counts clients' operations on a node, and measures the duration of recent batches. Thread-safe.</summary>
/// <param name="node">The node's name.</param>
internal sealed class NodeActivity(string node)
{
    private const int PerOctave = 4, Buckets = 40 * PerOctave;
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(5);
    private readonly Lock _lock = new();
    private long[] _now = new long[Buckets], _before = new long[Buckets];
    private long _windowBegan = Stopwatch.GetTimestamp();
    private long _reads, _writes, _batches, _waitedUs;

    /// <summary>The number of answered reads of clients.</summary>
    public long Reads => Volatile.Read(ref _reads);

    /// <summary>The number of answered writes of clients.</summary>
    public long Writes => Volatile.Read(ref _writes);

    /// <summary>The number of answered batches of clients, and the sum of their durations in milliseconds.</summary>
    public (long Batches, double Milliseconds) Waited => (Volatile.Read(ref _batches), Volatile.Read(ref _waitedUs) / 1000.0);

    /// <summary>The 99th percentile of the duration of batches in the last 5 to 10 seconds, in microseconds; 0 if there were none.</summary>
    public double LatencyP99Us
    {
        get
        {
            Turn();
            long[] counts = new long[Buckets];
            for (int i = 0; i < Buckets; i++) counts[i] = Volatile.Read(ref _now[i]) + Volatile.Read(ref _before[i]);
            long rest = counts.Sum() / 100;
            for (int i = Buckets - 1; i >= 0; i--)
            {
                rest -= counts[i];
                if (rest < 0) return Math.Pow(2, (i + 1) / (double)PerOctave);
            }

            return 0;
        }
    }

    /// <summary>Records that a batch was answered.</summary>
    /// <param name="request">The batch.</param>
    /// <param name="reply">The answer.</param>
    /// <param name="duration">The time since the batch arrived.</param>
    public void Answered(SubmitRequest request, SubmitReply reply, TimeSpan duration)
    {
        int operations = reply.Status == OutcomeStatus.Ok ? CountOf(request.Payload) : 0;
        if (operations == 0) return;
        if (request.IsQuery) Interlocked.Add(ref _reads, operations);
        else Interlocked.Add(ref _writes, operations);
        double microseconds = duration.TotalMicroseconds;
        Interlocked.Increment(ref _batches);
        Interlocked.Add(ref _waitedUs, (long)microseconds);
        NodeMetrics.Answered(node, request.IsQuery, microseconds / 1e6);
        int bucket = microseconds <= 1 ? 0 : Math.Min(Buckets - 1, (int)(Math.Log2(microseconds) * PerOctave));
        if (Stopwatch.GetElapsedTime(_windowBegan) > Window) Turn();
        long[] now = _now;
        Interlocked.Increment(ref now[bucket]);
    }

    private void Turn()
    {
        lock (_lock)
        {
            TimeSpan age = Stopwatch.GetElapsedTime(_windowBegan);
            if (age <= Window) return;
            (_before, _now) = (age > 2 * Window ? new long[Buckets] : _now, new long[Buckets]);
            _windowBegan = Stopwatch.GetTimestamp();
        }
    }

    // The header of a batch contains the number of its operations; see KeyValueCodec.
    private static int CountOf(ReadOnlySpan<byte> batch)
    {
        int at = batch is [KeyValueCodec.WriteBatch, ..] ? 2 + ClientId.Size : batch is [KeyValueCodec.ReadBatch, ..] ? 2 : batch.Length;
        int count = 0;
        for (int shift = 0; at < batch.Length && shift < 28; at++, shift += 7)
        {
            count |= (batch[at] & 0x7F) << shift;
            if (batch[at] < 0x80) return count;
        }

        return 0;
    }
}
