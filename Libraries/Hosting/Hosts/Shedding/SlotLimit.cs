using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting.Shedding;

/// <summary>The place of one admitted call.</summary>
/// <param name="Round">The round in which it was taken.</param>
/// <param name="TakenMs">The time at which it was taken.</param>
/// <param name="Door">The door by which its call came.</param>
/// <param name="IsOverdue">Whether its call had waited long.</param>
internal readonly record struct Slot(long Round, long TakenMs, Door Door, bool IsOverdue);

/// <summary>Counts the admitted calls, and decides how many there may be. Pure, and not thread-safe.</summary>
/// <remarks>
/// The limit falls only while a resource is short and calls are slow, too. For example, a process ends 400 calls a second, and its pool
/// has a queue. The limit falls to 220, so that a call takes about half a second. Without a shortage, it grows until nobody waits.
/// </remarks>
internal sealed class SlotLimit
{
    /// <summary>The limit of an idle process.</summary>
    public const int Initial = 256;

    /// <summary>The lowest limit.</summary>
    public const int Least = 8;

    private const int RoundMs = 100;

    // A call gives its slot up after 20 rounds, or two seconds. Otherwise long polls would fill all slots.
    private const int RoundsOfASlot = 20;
    private const int QuickMs = 250;
    private const double RateMemoryMs = 1500;

    private readonly ShortageTracker _shortage = new();
    private readonly int[] _usedByRound = new int[RoundsOfASlot];
    private readonly int[] _overdueByRound = new int[RoundsOfASlot];
    private readonly int[] _spareByRound = new int[RoundsOfASlot];
    private int _usedByOverdue;

    // The admitted requests less the admitted calls of this process.
    private int _spare;
    private long _round;
    private long _roundBeganMs;
    private long _sampledMs;
    private long _shortMs;
    private int _mostUsed;
    private double _limit = Initial;

    // Sums over the recent rounds, in which older rounds weigh less.
    private double _freed, _freedQuickly, _measuredMs;

    /// <summary>The number of calls that have a slot. It exceeds <see cref="Limit"/> after that has fallen.</summary>
    public int Used { get; private set; }

    public int Limit => (int)_limit;

    /// <summary>Whether a new arrival may take a slot. Overdue calls do not count, so that a background job locks nobody out.</summary>
    public bool HasRoom => Used - _usedByOverdue < Limit;

    /// <summary>Whether a new call of this process may take a slot beyond the limit. Each admitted request brings one such slot.</summary>
    /// <remarks>
    /// HybridCache, or a queue, makes a request's call without its execution context. If that call waited, the request would fail halfway.
    /// </remarks>
    public bool HasSpareSlot => _spare > 0;

    /// <summary>Whether an overdue call may take a slot.</summary>
    public bool HasRoomForOverdue => Used < Limit;

    /// <inheritdoc cref="ShortageTracker.Recent"/>
    public Shortage Shortage => _shortage.Recent;

    /// <inheritdoc cref="ShortageTracker.SinceMs"/>
    public long ShortSinceMs => _shortage.SinceMs;

    /// <summary>The recent rate at which slots become free.</summary>
    public double PerSecond => _freed * 1000 / Math.Max(_measuredMs, RoundMs);

    /// <summary>
    /// The number of calls that keeps the resources busy. By Little's law, the first term lets a call take 0.3 s. The second favours the
    /// process with the lower rate, so that the doors of a cluster share a bottleneck.
    /// </summary>
    private double Fitting => (0.3 * PerSecond) + (5 * Math.Sqrt(PerSecond));

    /// <summary>Takes a slot, also beyond the limit.</summary>
    public Slot Take(long nowMs, Door door, bool isOverdue = false)
    {
        Slot slot = new(_round, nowMs, door, isOverdue);
        Count(slot, 1);
        _mostUsed = Math.Max(_mostUsed, Used);
        return slot;
    }

    /// <summary>Frees a slot, unless it has expired.</summary>
    public void Free(Slot slot, long nowMs)
    {
        if (_round - slot.Round >= RoundsOfASlot) return;
        Count(slot, -1);
        _freed++;
        if (nowMs - slot.TakenMs < QuickMs) _freedQuickly++;
    }

    /// <summary>Begins to measure after a time without samples.</summary>
    public void Resume(long nowMs)
    {
        (_roundBeganMs, _sampledMs, _shortMs, _mostUsed) = (nowMs, nowMs, 0, Used);
        (_freed, _freedQuickly, _measuredMs) = (0, 0, 0);
        _limit = Initial;
    }

    /// <summary>Takes a sample, and adjusts the limit at the end of a round.</summary>
    public void Observe(Shortage found, bool hasWaiters, long nowMs)
    {
        _shortage.Add(found, nowMs - _sampledMs, nowMs);
        if (found != Shortage.None) _shortMs += nowMs - _sampledMs;
        _sampledMs = nowMs;
        long lastedMs = nowMs - _roundBeganMs;
        if (lastedMs < RoundMs) return;

        ExpireOldestSlots();
        _measuredMs += lastedMs;
        _limit = Math.Max(Least, NextLimit(hasWaiters, lastedMs));
        double kept = Math.Exp(-lastedMs / RateMemoryMs);
        (_freed, _freedQuickly, _measuredMs) = (kept * _freed, kept * _freedQuickly, kept * _measuredMs);
        (_roundBeganMs, _shortMs, _mostUsed) = (nowMs, 0, Used);
    }

    private void Count(Slot slot, int change)
    {
        _usedByRound[slot.Round % RoundsOfASlot] += change;
        Used += change;
        int spare = slot.Door switch { Door.Http => change, Door.Call => -change, _ => 0 };
        _spareByRound[slot.Round % RoundsOfASlot] += spare;
        _spare += spare;
        if (!slot.IsOverdue) return;
        _overdueByRound[slot.Round % RoundsOfASlot] += change;
        _usedByOverdue += change;
    }

    private void ExpireOldestSlots()
    {
        long oldest = ++_round % RoundsOfASlot;
        Used -= _usedByRound[oldest];
        _usedByOverdue -= _overdueByRound[oldest];
        _freed += _usedByRound[oldest];
        _spare -= _spareByRound[oldest];
        (_usedByRound[oldest], _overdueByRound[oldest], _spareByRound[oldest]) = (0, 0, 0);
    }

    private double NextLimit(bool hasWaiters, long lastedMs)
    {
        // A limit far above its use would let the next peak in.
        double limit = Math.Min(_limit, Math.Max(Initial, 2.0 * _mostUsed));
        double fitting = Fitting;
        bool isNeeded = hasWaiters || _mostUsed >= Limit;
        bool isSaturated = _shortMs == lastedMs && _mostUsed > fitting;
        double growth = isNeeded && !isSaturated ? 1.05 + (0.45 * Math.Pow(1 - _shortage.Share, 2)) : 1;
        if (Shortage == Shortage.None) return Math.Max(Initial, limit * growth);

        // Long polls also raise the number of calls. But beside them, other calls are quick, and the resources have pauses.
        bool hasQuickCalls = _freedQuickly > 0.1 * _freed;
        bool isCongested = _mostUsed > fitting && (!hasQuickCalls || _shortage.Share >= 0.8);
        if (!isCongested) return limit * growth;
        if (_shortMs == 0) return limit * Math.Min(growth, 1.01);
        double shortRounds = Math.Min(5, (double)_shortMs / RoundMs);
        return Math.Max(fitting, Math.Min(limit, _mostUsed) * Math.Pow(0.9, shortRounds));
    }
}
