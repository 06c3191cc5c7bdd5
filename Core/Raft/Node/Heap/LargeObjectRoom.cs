namespace Quorleans.Raft.Node;

/// <summary>Turns the memory of evicted items into room for large objects, while those grow towards the heap's limit.</summary>
/// <remarks>
/// The collector keeps emptied regions for later small objects, and they count against the limit. A large array can therefore fail while
/// a third of the heap is free. Only an aggressive collection returns them at once. It stops all threads, so it is the last step.
/// </remarks>
internal sealed class LargeObjectRoom(IManagedHeap heap, TimeProvider time)
{
    private static readonly TimeSpan LevelLifetime = TimeSpan.FromMinutes(1);

    // The size of the large objects for which room was last made.
    private long _levelBytes;
    private long _releasedAt = time.GetTimestamp();

    /// <summary>The least growth that is worth a collection.</summary>
    private long StepBytes => heap.LimitBytes / 16;

    /// <summary>The room that must last while the collections find out what has grown.</summary>
    private long ReserveBytes => 3 * StepBytes;

    /// <summary>Takes the next step, if one is needed.</summary>
    /// <param name="reading">The state of the heap.</param>
    /// <param name="liveBytes">An estimate of the live objects, without the items that were evicted since the last collection.</param>
    public void Keep(in HeapReading reading, long liveBytes)
    {
        // Buffers that come and go must not cause a pause each time.
        if (time.GetElapsedTime(_releasedAt) >= LevelLifetime) _levelBytes = Math.Min(_levelBytes, reading.LiveLargeBytes);
        if (reading.CommittedBytes - liveBytes < 2 * StepBytes) return;

        long room = heap.LimitBytes - reading.CommittedBytes;
        long newBytes = reading.OccupiedBytes - reading.RetainedBytes;
        bool isNearLimit = room < ReserveBytes;
        if (isNearLimit && reading.LiveLargeBytes > _levelBytes + StepBytes)
        {
            heap.ReleaseFreeMemory();
            _levelBytes = reading.LiveLargeBytes;
            _releasedAt = time.GetTimestamp();
        }
        else if (isNearLimit && reading.LargeBytes > Math.Max(_levelBytes, reading.LiveLargeBytes) + StepBytes)
        {
            heap.BeginFullCollection();
        }
        else if (newBytes > StepBytes && room - newBytes < ReserveBytes)
        {
            // The runtime reports the committed and the large bytes only after a collection.
            heap.CollectYoung();
        }
    }
}
