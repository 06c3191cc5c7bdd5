using Quorleans.GrainInterfaces;
using Quorleans.Hosting.Shedding;

namespace Quorleans.HostingParts.Tests.Shedding;

/// <summary>A request or a call in <see cref="ModelProcess"/>.</summary>
/// <param name="outsideMs">The time that it waits for something else after its work, as a long poll does.</param>
internal sealed class ModelCall(Door door, long arrivedMs, int outsideMs)
    : Waiter(door, door == Door.Http ? SheddingCore.RequestTimeoutMs : ModelProcess.ResponseTimeoutMs)
{
    public long ArrivedMs => arrivedMs;

    public int OutsideMs => outsideMs;

    /// <summary>The admitted request that waits for this call; null for none.</summary>
    public ModelCall? Request { get; init; }

    /// <summary>The number of calls without its context that a request has still to make.</summary>
    public int CallsLeft { get; set; }

    public long? DecidedMs { get; set; }

    public long? EndedMs { get; set; }

    public bool IsRefused => DecidedMs is not null && !Verdict.IsAdmitted;

    public long LatencyMs => (EndedMs ?? long.MaxValue) - ArrivedMs;
}

/// <summary>
/// A process in virtual time, behind a <see cref="SheddingCore"/>. One resource does the calls' work in their order. Like a real process,
/// it becomes slower when more than five seconds of work are waiting.
/// </summary>
/// <param name="seed">Chooses the capacity, the resource, and the arrivals.</param>
internal sealed class ModelProcess(int seed)
{
    public const int ResponseTimeoutMs = 30_000;
    private const int StepMs = 5;

    private readonly Queue<ModelCall> _working = [];
    private readonly PriorityQueue<ModelCall, long> _outside = new();
    private readonly int _hops = 2 + (seed % 19);
    private double _credit;
    private bool _isSampling;

    public Random Random { get; } = new(seed);

    public SheddingCore Core { get; } = new(heapBytes: 1L << 30);

    /// <summary>Calls a second.</summary>
    public int Capacity { get; init; } = 200 + (seed * 379 % 1800);

    public Shortage Resource { get; } = seed % 3 == 0 ? Shortage.Disk : Shortage.Cpu;

    /// <summary>The share of its capacity that it has at present. With 0 it waits for a leader, which no sample shows.</summary>
    public double Speed { get; set; } = 1;

    /// <summary>The share of the samples that show a wait for the thread pool, whatever the load is.</summary>
    public double PausedShare { get; init; }

    /// <summary>The number of calls that each request makes one after the other, and that meet the door. They do its work.</summary>
    public int CallsOfARequest { get; init; }

    public bool IsHeapFull { get; set; }

    public long NowMs { get; private set; }

    public List<ModelCall> Calls { get; } = [];

    /// <summary>Lets calls arrive at random times, and returns them.</summary>
    /// <param name="load">Their rate, as a share of the capacity.</param>
    /// <param name="outsideMs">Chooses each call's <see cref="ModelCall.OutsideMs"/>; null for none.</param>
    public List<ModelCall> Run(double seconds, double load, Door door, Func<int>? outsideMs = null)
    {
        int first = Calls.Count;
        double nextMs = NowMs;
        for (long endMs = NowMs + (long)(seconds * 1000); NowMs < endMs; Step())
        {
            for (; load > 0 && nextMs <= NowMs; nextMs -= Math.Log(1 - Random.NextDouble()) * 1000 / (load * Capacity))
                Arrive(door, outsideMs?.Invoke() ?? 0);
        }

        return Calls[first..];
    }

    public List<ModelCall> Burst(int count, Door door) => [.. Enumerable.Range(0, count).Select(_ => Arrive(door, outsideMs: 0))];

    /// <summary>Lets each worker make one call after the other.</summary>
    public void RunWorkers(double seconds, int workers)
    {
        List<ModelCall> open = Burst(workers, Door.Call);
        for (long endMs = NowMs + (long)(seconds * 1000); NowMs < endMs; Step())
            open.AddRange(Burst(open.RemoveAll(static call => call.IsRefused || call.EndedMs is not null), Door.Call));
    }

    public void Drain() => Run(seconds: 100, load: 0, Door.Call);

    private ModelCall Arrive(Door door, int outsideMs, ModelCall? request = null)
    {
        ModelCall call = new(door, NowMs, outsideMs) { Request = request, CallsLeft = door == Door.Http ? CallsOfARequest : 0 };
        Calls.Add(call);
        if (!_isSampling && Core.NeedsSamples) Core.Resume(NowMs);
        _isSampling |= Core.NeedsSamples;
        if (Core.TryEnter(door, NowMs, out Slot slot)) Decide(call, new Verdict(slot));
        else if (door == Door.Client) Decide(call, Core.DecideAtOnce(NowMs));
        else Core.Wait(call, NowMs);
        TakeDecided();
        return call;
    }

    private void Step()
    {
        NowMs += StepMs;
        double backlogMs = 1000.0 * _working.Count / Capacity;
        _credit += Speed * Capacity * StepMs / 1000 / Math.Max(1, backlogMs / 5000);
        for (; _credit >= 1 && _working.TryDequeue(out ModelCall? call); _credit--) _outside.Enqueue(call, NowMs + call.OutsideMs);
        _credit = Math.Min(_credit, 1);
        while (_outside.TryPeek(out ModelCall? call, out long endMs) && endMs <= NowMs)
        {
            _outside.Dequeue();
            call.EndedMs = NowMs;
            Core.Leave(call.Verdict.Slot, NowMs);
            if (call.Request is { } request) Continue(request);
        }

        if (_isSampling && NowMs % SheddingCore.SampleIntervalMs == 0)
        {
            LoadSample sample = Measure(Speed == 0 ? 0 : (long)(backlogMs / Speed));
            Core.Observe(Random.NextDouble() < PausedShare ? sample with { PoolWaitMs = 50 } : sample, NowMs);
            _isSampling = Core.NeedsSamples;
        }

        TakeDecided();
    }

    // A call passes the thread pool several times, and the store once.
    private LoadSample Measure(long backlogMs) => Resource == Shortage.Cpu
        ? new LoadSample(backlogMs / _hops, IsHeapFull: IsHeapFull)
        : new LoadSample(0, StoreWaitMs: backlogMs, IsHeapFull: IsHeapFull);

    private void TakeDecided()
    {
        Waiter[] decided = [.. Core.Decided];
        Core.Decided.Clear();
        foreach (Waiter waiter in decided) Decide((ModelCall)waiter, waiter.Verdict);
    }

    private void Decide(ModelCall call, Verdict verdict)
    {
        Assert.Null(call.DecidedMs);
        (call.Verdict, call.DecidedMs) = (verdict, NowMs);
        if (!verdict.IsAdmitted) return;
        if (call.CallsLeft > 0) Continue(call);
        else _working.Enqueue(call);
    }

    private void Continue(ModelCall request)
    {
        if (request.CallsLeft-- > 0) Arrive(Door.Call, outsideMs: 0, request);
        else _outside.Enqueue(request, NowMs);
    }
}
