using System.Text;
using Quorleans.KeyValue;
using Quorleans.Raft.Node;

namespace Quorleans.Clerk.Tests.World;

/// <summary>A Clerk's core and a leader that handles one batch at a time, at a limited rate, in virtual time.</summary>
internal sealed class LimitedGroup
{
    private const int TickMs = 5;
    private readonly ClerkCore _core;
    private readonly Queue<ClerkAttempt> _received = new();
    private readonly ResultBatchBuilder _results = new();
    private readonly byte[] _value;
    private double _credit, _due;

    /// <param name="capacity">The operations that the leader handles in a second.</param>
    /// <param name="valueBytes">The size of each value.</param>
    /// <param name="timeoutMs">The timeout of an operation.</param>
    public LimitedGroup(int capacity, int valueBytes, int timeoutMs = 10_000)
    {
        (Capacity, _value) = (capacity, new byte[valueBytes]);
        _core = new ClerkCore(new ClerkOptions { OperationTimeout = TimeSpan.FromMilliseconds(timeoutMs) }, new ClientId(7), seed: 1);
    }

    public int Capacity { get; }

    /// <summary>The share of its capacity that the leader has; 0 in a stall.</summary>
    public double Speed { get; set; } = 1;

    /// <summary>Whether any replica leads.</summary>
    public bool HasLeader { get; set; } = true;

    /// <summary>Whether the load consists of reads instead of writes.</summary>
    public bool Reads { get; init; }

    public long NowMs { get; private set; }

    public List<Call> Calls { get; } = [];

    /// <summary>The operations that the leader has received.</summary>
    public HashSet<ClerkOperation> Received { get; } = [];

    public Call Submit(Func<byte[], Call>? create = null)
    {
        byte[] key = Encoding.ASCII.GetBytes($"key-{Calls.Count}");
        Call call = create?.Invoke(key) ?? (Reads ? new Call(OperationKind.Get, key) : new Call(OperationKind.Put, key, _value));
        call.BeganMs = NowMs;
        Calls.Add(call);
        _core.Submit(call, NowMs);
        return call;
    }

    public void Burst(int count)
    {
        for (int i = 0; i < count; i++) Submit();
    }

    /// <summary>Lets time pass while operations arrive, whether or not earlier ones have ended.</summary>
    /// <param name="load">Their rate, as a multiple of the capacity.</param>
    /// <param name="milliseconds">The time.</param>
    /// <returns>These operations.</returns>
    public List<Call> Offer(double load, long milliseconds)
    {
        int first = Calls.Count;
        for (long endMs = NowMs + milliseconds; NowMs < endMs; NowMs += TickMs)
        {
            for (_due += load * Capacity * TickMs / 1000; _due >= 1; _due--) Submit();
            Work();
            _core.Advance(NowMs);
            ClerkEffects effects = _core.SwapEffects(new ClerkEffects());
            foreach (Call call in effects.Completions.Cast<Call>()) call.EndedMs = NowMs;
            foreach (ClerkAttempt attempt in effects.Sends) Receive(attempt);
        }

        return Calls[first..];
    }

    private void Receive(ClerkAttempt attempt)
    {
        bool leads = HasLeader && attempt.Node == "n1";
        if (!leads)
        {
            _core.OnReply(attempt, new ClerkReply(OutcomeStatus.NotLeader, default, HasLeader ? "n1" : null, NowMs), NowMs);
        }
        else if (attempt.Kind == AttemptKind.Probe)
        {
            Answer(attempt);
        }
        else
        {
            Received.UnionWith(attempt.Operations);
            _received.Enqueue(attempt);
        }
    }

    private void Work()
    {
        _credit = _received.Count == 0 ? 0 : _credit + (Speed * Capacity * TickMs / 1000);
        while (_received.TryPeek(out ClerkAttempt? attempt) && _credit >= attempt.Count)
        {
            _credit -= attempt.Count;
            Answer(_received.Dequeue());
        }
    }

    private void Answer(ClerkAttempt attempt)
    {
        _results.Begin(attempt.Count);
        for (int i = 0; i < attempt.Count; i++) _results.Add(OperationStatus.Ok, 1);
        _core.OnReply(attempt, new ClerkReply(OutcomeStatus.Ok, _results.Build().ToArray(), null, NowMs), NowMs);
    }

    /// <summary>An operation with its times.</summary>
    internal sealed class Call : ClerkOperation
    {
        public Call(OperationKind kind, byte[] key, byte[]? value = null, long number = 0)
            : base(kind, key, value, number)
        {
        }

        public Call(ScanRequest scan)
            : base(scan)
        {
        }

        public Call(Txn transaction)
            : base(transaction)
        {
        }

        public long BeganMs { get; set; }

        public long EndedMs { get; set; } = -1;

        public long TookMs => EndedMs - BeganMs;

        public bool Succeeded => IsDone && Error is null;
    }
}
