namespace Quorleans.Raft.Node;

/// <summary>
/// Counts clients' batches from their arrival to their outcome. It rejects excess batches before the event loop's queue, so that a rejection is cheap
/// and immediate. Requests of the cluster itself are counted and never rejected here. Thread-safe.
/// </summary>
/// <param name="maxCount">The maximum number of batches.</param>
/// <param name="maxBytes">The maximum bytes of all batches; a single batch may have more.</param>
/// <param name="node">For a group, the count of its node; for the node, null.</param>
internal sealed class Admission(int maxCount, long maxBytes, Admission? node)
{
    private int _count;
    private long _bytes;
    private long _refused;

    /// <summary>The number of admitted batches without an outcome.</summary>
    internal int Count => Volatile.Read(ref _count);

    /// <summary>Their bytes.</summary>
    internal long Bytes => Volatile.Read(ref _bytes);

    /// <summary>The number of batches that were refused, here or by the event loop.</summary>
    internal long Refused => Volatile.Read(ref _refused);

    /// <summary>Admits a batch if the limits allow it.</summary>
    /// <param name="bytes">Its bytes.</param>
    /// <param name="isUrgent">Whether to admit it regardless of the limits.</param>
    internal bool TryEnter(int bytes, bool isUrgent)
    {
        if (node is not null && !node.TryEnter(bytes, isUrgent))
        {
            Interlocked.Increment(ref _refused); // the node has counted it
            return false;
        }

        int count = Interlocked.Increment(ref _count);
        long total = Interlocked.Add(ref _bytes, bytes);
        if (isUrgent || count == 1 || (count <= maxCount && total <= maxBytes)) return true;
        CountRefusal();
        Leave(bytes);
        return false;
    }

    /// <summary>Records that an admitted batch has its outcome.</summary>
    internal void Leave(int bytes)
    {
        Interlocked.Add(ref _bytes, -bytes);
        Interlocked.Decrement(ref _count);
        node?.Leave(bytes);
    }

    /// <summary>Records that a batch was refused as busy, here or by the event loop.</summary>
    internal void CountRefusal()
    {
        Interlocked.Increment(ref _refused);
        node?.CountRefusal();
    }
}
