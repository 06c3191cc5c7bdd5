using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>
/// Judges a node's disk by the age of its operations in progress. The disk is slow if an operation took <see cref="SlowMs"/> in each of
/// the last three periods in which it was used. It runs on the node's loop.
/// </summary>
/// <remarks>
/// An operation ages only while the loop sees it at consecutive ticks. So a paused process, a garbage collection or a lack of CPU time
/// does not count against the disk, and neither does the time in a queue.
/// </remarks>
internal sealed class DiskHealth(WatchedDisk disk, int tickMs)
{
    private const int SlowMs = 100, HungMs = 2000, PeriodMs = 500, MostTicksPerLook = 2;
    private const int FirstMemoryMs = 60_000, LongestMemoryMs = 64 * FirstMemoryMs;

    // Completed operations count for at most this, so that a disk that has recovered is better than one that hangs.
    private const int MostPastMs = 500;

    private readonly (long Number, long AgeMs)[] _seen = new (long, long)[WatchedDisk.Slots];
    private readonly int[] _periods = new int[3];
    private int _currentMs, _worstMs, _nextPeriod, _memoryMs;
    private long _nowMs, _periodEndMs, _begun, _forgetAtMs;
    private bool _wasUsed;

    /// <summary>Whether an operation was in progress at the last look. The loop must then look at each tick.</summary>
    internal bool IsInUse { get; private set; }

    /// <summary>The delay that each of the last periods had.</summary>
    internal int SustainedMs { get; private set; }

    internal bool IsSlow => SustainedMs >= SlowMs;

    internal bool Hangs => _currentMs >= HungMs;

    /// <summary>
    /// The highest <see cref="SustainedMs"/> since the disk became slow; 0 a minute after it last was. Only leaders read much, so a former
    /// leader's disk looks sound at once. If it then turns out slow again, the memory lasts four times longer.
    /// </summary>
    internal int RememberedMs { get; private set; }

    /// <summary>The delay that this disk must be expected to have as a leader's.</summary>
    internal int ExpectedMs => Math.Max(_currentMs, Math.Min(MostPastMs, Math.Max(Math.Max(RememberedMs, _worstMs), _periods.Max())));

    /// <summary>Looks at the operations in progress.</summary>
    /// <param name="ticks">The ticks since the last look.</param>
    /// <returns>Whether the disk has become slow.</returns>
    internal bool Look(int ticks)
    {
        _nowMs += (long)ticks * tickMs;
        Age(Math.Min(ticks, MostTicksPerLook) * tickMs);
        if (RememberedMs > 0 && _nowMs >= _forgetAtMs)
        {
            Array.Clear(_periods);
            (RememberedMs, SustainedMs) = (0, 0);
        }

        if (_nowMs < _periodEndMs) return false;
        _periodEndMs = _nowMs + PeriodMs;
        return _wasUsed && EndPeriod();
    }

    private void Age(int elapsedMs)
    {
        (_currentMs, IsInUse) = (0, false);
        for (int slot = 0; slot < _seen.Length; slot++)
        {
            (long number, int allowanceMs) = disk.Look(slot);
            if (number == 0) continue;
            _seen[slot] = (number, _seen[slot].Number == number ? _seen[slot].AgeMs + elapsedMs : 0);
            (_currentMs, IsInUse) = ((int)Math.Clamp(_seen[slot].AgeMs - allowanceMs, _currentMs, int.MaxValue), true);
        }

        _worstMs = Math.Max(_worstMs, _currentMs);
        _wasUsed |= IsInUse || disk.Begun != _begun;
        _begun = disk.Begun;
    }

    private bool EndPeriod()
    {
        _periods[_nextPeriod] = _worstMs;
        (_nextPeriod, _worstMs, _wasUsed) = ((_nextPeriod + 1) % _periods.Length, 0, false);
        SustainedMs = _periods.Min();
        if (!IsSlow) return false;
        bool isNew = RememberedMs == 0;
        if (isNew) _memoryMs = _nowMs < _forgetAtMs + (4L * _memoryMs) ? Math.Min(4 * _memoryMs, LongestMemoryMs) : FirstMemoryMs;
        (RememberedMs, _forgetAtMs) = (Math.Max(RememberedMs, SustainedMs), _nowMs + _memoryMs);
        return isNew;
    }
}
