namespace Quorleans.Providers.Backplanes;

/// <summary>The numbered messages that one other process has not acknowledged. Not thread-safe.</summary>
/// <param name="maxBytes">The limit of <see cref="Bytes"/>. The oldest messages are dropped to keep it.</param>
internal sealed class SendQueue(long maxBytes)
{
    // The array's header and the queue's slot.
    private const int BytesOfEntry = 32;
    private readonly Queue<byte[]> _messages = new();

    /// <summary>The number of the oldest message, or of the next one if the queue is empty. A dropped message keeps its number.</summary>
    public long First { get; private set; } = 1;

    /// <summary>The number of messages.</summary>
    public int Count => _messages.Count;

    /// <summary>The memory of the messages.</summary>
    public long Bytes { get; private set; }

    /// <summary>The memory of a batch. An empty one counts, too.</summary>
    public static long BytesOf(Batch batch) => Math.Max(BytesOfEntry, batch.Messages.Sum(static one => (long)one.Length + BytesOfEntry));

    /// <summary>Adds a message.</summary>
    /// <returns>The number of messages that were dropped for it.</returns>
    public int Add(byte[] message)
    {
        _messages.Enqueue(message);
        Bytes += message.Length + BytesOfEntry;
        int dropped = 0;
        for (; Bytes > maxBytes; dropped++) RemoveOldest();
        return dropped;
    }

    /// <summary>Returns the oldest messages within two limits. The first message may exceed the limit in bytes.</summary>
    public byte[][] Peek(int maxCount, int maxBatchBytes)
    {
        List<byte[]> batch = [];
        long bytes = 0;
        foreach (byte[] message in _messages)
        {
            bytes += message.Length;
            bool isFull = batch.Count == maxCount || (batch.Count > 0 && bytes > maxBatchBytes);
            if (isFull) break;
            batch.Add(message);
        }

        return [.. batch];
    }

    /// <summary>Removes the messages up to a number.</summary>
    public void Acknowledge(long received)
    {
        while (Count > 0 && First <= received) RemoveOldest();
    }

    /// <summary>Drops all messages.</summary>
    /// <returns>Their number.</returns>
    public int Clear()
    {
        int dropped = Count;
        Acknowledge(long.MaxValue);
        _messages.TrimExcess();
        return dropped;
    }

    private void RemoveOldest()
    {
        Bytes -= _messages.Dequeue().Length + BytesOfEntry;
        First++;
    }
}
