using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting.Shedding;

/// <summary>
/// The limiter that all doors share, without clock, task or thread (decision 0080). A driver reports arrivals and ends, and calls
/// <see cref="Observe"/> at each <see cref="SampleIntervalMs"/> while <see cref="NeedsSamples"/>. Not thread-safe.
/// <code>
/// arrival ─▶ free slot? ─no─▶ fresh ─after 250 ms─▶ overdue ─after its timeout─▶ refused
///               │yes            │ served first         │ served from slots that nobody else needs
///               ▼               ▼                      ▼
///            admitted ◀─────────┴──────────────────────┘
/// </code>
/// </summary>
/// <remarks>
/// Nothing tells a burst from the start of a peak, so both get the same treatment. A burst drains from the overdue queue. In a peak, fresh
/// waiters take all slots, so the admitted ones have hardly waited.
/// </remarks>
/// <param name="heapBytes">The limit of the heap. Waiting requests may take about an eighth of it, and calls a sixteenth.</param>
internal sealed class SheddingCore(long heapBytes)
{
    public const int SampleIntervalMs = 25;

    /// <summary>The longest wait of a request. At 70 % of the capacity, the backlog of a failover drains within this time.</summary>
    public const int RequestTimeoutMs = 10_000;

    /// <summary>The time for which a shortage must last before clients' calls are refused.</summary>
    public const int GraceMs = 5000;

    public const int FreshMs = 250;

    // While requests are being refused, an overdue one has no chance, and only keeps its connection busy.
    private const int RefusingMs = 1000;
    private const int RequestBytes = 16 << 10, CallBytes = 1536;

    private readonly SlotLimit _slots = new();
    private readonly Line _requests = new(heapBytes / 8 / RequestBytes);
    private readonly Line _calls = new(heapBytes / 16 / CallBytes);
    private long _refusesRequestsUntilMs = long.MinValue;
    private int _turn;

    /// <summary>The waiters that have got their verdict. The driver tells them, and clears the list.</summary>
    public List<Waiter> Decided { get; } = [];

    public int Limit => _slots.Limit;

    /// <summary>The number of admitted calls that count against <see cref="Limit"/>.</summary>
    public int Used => _slots.Used;

    public int Waiting => _requests.Count + _calls.Count;

    /// <summary>False while so few calls are in progress that no limit would apply to them.</summary>
    public bool NeedsSamples => _slots.Used >= SlotLimit.Least || Waiting > 0 || _slots.Shortage != Shortage.None;

    /// <summary>Admits a request or a call if a slot is free. Otherwise the driver calls <see cref="Wait"/>.</summary>
    public bool TryEnter(Door door, long nowMs, out Slot slot)
    {
        // A free slot goes to a fresh waiter at once, so only a spare slot lets an arrival overtake one.
        bool isFree = _slots.HasRoom || (door == Door.Call && _slots.HasSpareSlot);
        slot = isFree ? _slots.Take(nowMs, door) : default;
        return isFree;
    }

    /// <summary>Queues a waiter. If its queue is full, the oldest one is refused.</summary>
    public void Wait(Waiter waiter, long nowMs)
    {
        Line line = waiter.Door == Door.Http ? _requests : _calls;
        waiter.SinceMs = nowMs;
        waiter.Place = line.Fresh.AddLast(waiter);
        if (line.Count <= line.Capacity) return;

        // A burst can fill the queue before a sample shows the resource that it lacks.
        Waiter oldest = (line.Overdue.First ?? line.Fresh.First)!.Value;
        Refuse(oldest, _slots.Shortage == Shortage.None ? Shortage.Memory : _slots.Shortage, nowMs);
    }

    /// <summary>Decides about a call that has found no free slot, and cannot wait.</summary>
    public Verdict DecideAtOnce(long nowMs)
    {
        bool hasLasted = _slots.Shortage != Shortage.None && nowMs - _slots.ShortSinceMs >= GraceMs;
        bool refuses = hasLasted || _slots.Shortage == Shortage.Memory;
        return refuses ? new Verdict(default, _slots.Shortage) : new Verdict(_slots.Take(nowMs, Door.Client));
    }

    /// <summary>Removes a waiter whose caller has given up. Returns false if it already has its verdict.</summary>
    public static bool Cancel(Waiter waiter)
    {
        if (waiter.Place is not { } place) return false;
        place.List!.Remove(place);
        waiter.Place = null;
        return true;
    }

    /// <summary>Reports the end of an admitted request or call.</summary>
    public void Leave(Slot slot, long nowMs)
    {
        _slots.Free(slot, nowMs);
        FillSlots(nowMs);
    }

    /// <summary>Reports that samples begin again.</summary>
    public void Resume(long nowMs) => _slots.Resume(nowMs);

    /// <summary>Takes a sample, and handles timeouts.</summary>
    public void Observe(LoadSample sample, long nowMs)
    {
        _slots.Observe(sample.Shortage, Waiting > 0, nowMs);
        FillSlots(nowMs);
        Age(_requests, nowMs);
        Age(_calls, nowMs);
        FillSlots(nowMs);
    }

    private static Waiter? Older(LinkedList<Waiter> one, LinkedList<Waiter> other) =>
        one.First is null || other.First?.Value.SinceMs < one.First.Value.SinceMs ? other.First?.Value : one.First.Value;

    private void FillSlots(long nowMs)
    {
        while (_slots.HasRoom && Older(_requests.Fresh, _calls.Fresh) is { } fresh)
        {
            _turn = (_turn + 1) % 3;
            Admit(_turn == 0 && FindStarvingCall(nowMs) is { } starving ? starving : fresh, nowMs);
        }

        // A request has a shorter timeout than a job's call.
        while (_slots.HasRoomForOverdue && (_requests.Overdue.First ?? _calls.Overdue.First) is { } overdue) Admit(overdue.Value, nowMs);
    }

    // A job with a thousand workers always has fresh calls, so its overdue ones would never get a slot. Unlike the queue of a peak,
    // its queue stays short. A call that has waited for half of its timeout in such a queue gets every third slot.
    private Waiter? FindStarvingCall(long nowMs)
    {
        if (_calls.Overdue.First?.Value is not { } oldest || nowMs - oldest.SinceMs < oldest.TimeoutMs / 2) return null;
        double drainMs = 1000 * _calls.Count / _slots.PerSecond;
        return drainMs <= oldest.TimeoutMs / 4.0 ? oldest : null;
    }

    private void Age(Line line, long nowMs)
    {
        while (line.Fresh.First is { } place && nowMs - place.Value.SinceMs >= FreshMs)
        {
            line.Fresh.Remove(place);
            line.Overdue.AddLast(place);
            line.NextTimeoutMs = Math.Min(line.NextTimeoutMs, place.Value.SinceMs + place.Value.TimeoutMs);
        }

        bool isHopeless = line == _requests && nowMs < _refusesRequestsUntilMs && _slots.Shortage != Shortage.None;
        if (isHopeless || _slots.Shortage == Shortage.Memory)
        {
            while (line.Overdue.First is { } place) Refuse(place.Value, _slots.Shortage, nowMs);
        }

        if (line.NextTimeoutMs <= nowMs) Expire(line, nowMs);
    }

    // Each grain method may have its own timeout, so the queue is not in the order of the deadlines.
    private void Expire(Line line, long nowMs)
    {
        long nextMs = long.MaxValue;
        for (LinkedListNode<Waiter>? place = line.Overdue.First; place is not null;)
        {
            Waiter waiter = place.Value;
            place = place.Next;
            long deadlineMs = waiter.SinceMs + waiter.TimeoutMs;
            if (deadlineMs > nowMs) nextMs = Math.Min(nextMs, deadlineMs);
            else if (_slots.Shortage == Shortage.None) Admit(waiter, nowMs);
            else Refuse(waiter, _slots.Shortage, nowMs);
        }

        // In a long peak, some waiter expires in each millisecond. The pause keeps the passes over the queue rare.
        line.NextTimeoutMs = Math.Max(nextMs, nowMs + FreshMs);
    }

    private void Admit(Waiter waiter, long nowMs)
    {
        bool isOverdue = waiter.Place!.List == _requests.Overdue || waiter.Place.List == _calls.Overdue;
        Decide(waiter, new Verdict(_slots.Take(nowMs, waiter.Door, isOverdue)));
    }

    private void Refuse(Waiter waiter, Shortage cause, long nowMs)
    {
        if (waiter.Door == Door.Http) _refusesRequestsUntilMs = nowMs + RefusingMs;
        Decide(waiter, new Verdict(default, cause));
    }

    private void Decide(Waiter waiter, Verdict verdict)
    {
        _ = Cancel(waiter);
        waiter.Verdict = verdict;
        Decided.Add(waiter);
    }

    /// <summary>The waiters of one door, each list in the order of their arrival.</summary>
    private sealed class Line(long capacity)
    {
        public int Capacity { get; } = (int)Math.Clamp(capacity, 1000, 100_000);

        public LinkedList<Waiter> Fresh { get; } = [];

        public LinkedList<Waiter> Overdue { get; } = [];

        public int Count => Fresh.Count + Overdue.Count;

        public long NextTimeoutMs { get; set; } = long.MaxValue;
    }
}
