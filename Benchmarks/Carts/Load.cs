namespace Quorleans.Benchmarks.Carts;

/// <summary>The effect of one call of a cart.</summary>
public enum Work
{
    /// <summary>It changes a quantity and the time, and writes its state.</summary>
    Write,

    /// <summary>It appends a line, and writes its state.</summary>
    AppendLine,

    /// <summary>It removes the first line, and writes its state.</summary>
    RemoveFirstLine,

    /// <summary>It replaces each line with one of other values, and writes its state.</summary>
    ReplaceLines,

    /// <summary>It reads its state from the storage.</summary>
    Read,

    /// <summary>It changes and writes its state, and deactivates.</summary>
    WriteAndLeave,

    /// <summary>It only checks that its activation has read a state.</summary>
    Activate,

    /// <summary>It sends an event by the streams of its storage.</summary>
    Send,

    /// <summary>It sends an event by Orleans' memory streams.</summary>
    SendInMemory,

    /// <summary>It writes its state with an event in the outbox.</summary>
    WriteWithOutbox,

    /// <summary>It writes its state, and then sends an event.</summary>
    WriteThenSend,

    /// <summary>No cart is called. The caller moves an amount between two keys of different shards, in a transaction.</summary>
    Transfer,

    /// <summary>It checks that its activation has read a state, and deactivates.</summary>
    ActivateAndLeave,
}

/// <summary>The choice of the next cart, in a load with too many carts to keep their references.</summary>
internal enum Visits
{
    /// <summary>A cart that has no state yet.</summary>
    New,

    /// <summary>Each of the <see cref="Load.ColdCarts"/> once. The provider writes its first state, without an activation.</summary>
    Each,

    /// <summary>Any of the <see cref="Load.ColdCarts"/>, for the load's duration.</summary>
    Random,
}

/// <summary>The calls that one process makes.</summary>
/// <param name="Work">The effect of each.</param>
/// <param name="Callers">The number of calls at a time.</param>
/// <param name="Time">The duration.</param>
/// <param name="IsBesideLeader">Whether the carts have the placement beside their data. Only those of this process are called.</param>
/// <param name="ColdCarts">The number of carts that are called once each, however long that takes; 0 for a load with a duration.</param>
/// <param name="Lines">The number of lines in a cart.</param>
internal sealed record Load(Work Work, int Callers, TimeSpan Time = default, bool IsBesideLeader = false, int ColdCarts = 0, int Lines = 5)
{
    /// <summary>Whether the states are orders, which have the member types of ordinary applications.</summary>
    public bool IsOrdinary { get; init; }

    /// <summary>The number of orders that a load of lists writes, or reads pages of; 0 for a load of carts.</summary>
    public int Orders { get; init; }

    /// <summary>Null if the callers keep a list of their carts.</summary>
    public Visits? Visits { get; init; }
}

/// <summary>The result of a <see cref="Load"/>.</summary>
/// <param name="Seconds">The time until the last answer.</param>
/// <param name="Histogram">The numbers of calls by their latency. Each bucket is 2 % wider than the one before.</param>
/// <param name="Compiled">The number of methods compiled since the last load, in the process with the most.</param>
internal sealed record Latencies(double Seconds, int[] Histogram, long Compiled)
{
    public const int Buckets = 1000;
    private const double Growth = 1.02;

    public static int BucketOf(TimeSpan latency) => Math.Min((int)Math.Log(latency.TotalMicroseconds + 1, Growth), Buckets - 1);

    /// <summary>Combines loads that ran at the same time.</summary>
    public static Latencies Sum(Latencies[] all) => new(
        all.Max(static one => one.Seconds), [.. Enumerable.Range(0, Buckets).Select(i => all.Sum(one => one.Histogram[i]))],
        all.Max(static one => one.Compiled));

    public int Calls() => Histogram.Sum();

    public double Rate() => Calls() / Seconds;

    public double P99Milliseconds()
    {
        int bucket = Buckets - 1;
        for (int slower = Calls() / 100; bucket > 0 && (slower -= Histogram[bucket]) >= 0;) bucket--;
        return Math.Pow(Growth, bucket + 1) / 1000;
    }
}
