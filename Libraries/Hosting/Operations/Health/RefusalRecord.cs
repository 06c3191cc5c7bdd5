using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>Counts the refusals of a silo's load shedding for its charts and its alarm. Thread-safe.</summary>
internal sealed class RefusalRecord(TimeProvider time)
{
    // A calm cluster looks for alarms at least once a minute.
    private static readonly TimeSpan Memory = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly long[] _byCause = new long[(int)Shortage.Memory + 1];
    private long _total;
    private long _lastAt;

    private bool IsOverloaded => _total > 0 && time.GetElapsedTime(_lastAt) < Memory;

    public void Add(Shortage cause)
    {
        lock (_lock)
        {
            if (!IsOverloaded) Array.Clear(_byCause);
            _byCause[(int)cause]++;
            _lastAt = time.GetTimestamp();
            _total++;
        }
    }

    /// <summary>
    /// Returns the refusals since the start, and the most frequent cause in the current overload, which ends a minute after its last one.
    /// </summary>
    public (long Refused, Shortage Cause) Describe()
    {
        lock (_lock) return (_total, IsOverloaded ? (Shortage)Array.IndexOf(_byCause, _byCause.Max()) : Shortage.None);
    }
}
