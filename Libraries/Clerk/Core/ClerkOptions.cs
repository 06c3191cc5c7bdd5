using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>Options of a Clerk. The defaults suit an embedded cluster. A Clerk reads them once, when it is created.</summary>
public sealed class ClerkOptions
{
    /// <summary>
    /// The replica group that owns all shards until the Clerk learns otherwise. Default: <c>g1</c>, the first group of every cluster. Groups with
    /// other numbers have names of the same form.
    /// </summary>
    public string Group { get; set; } = "g1";

    /// <summary>
    /// The group of the shard controller, which knows the owner of each shard: <c>ctl</c>. Null, the default, for a cluster without one; the Clerk then learns owners only
    /// from replicas that refuse an operation.
    /// </summary>
    public string? Controller { get; set; }

    /// <summary>
    /// The maximum age of the map of shards while the Clerk is in use. Default: 30 s. The Clerk also refreshes the map when it cannot find a shard;
    /// a fresh map saves operations a message to the wrong group.
    /// </summary>
    public TimeSpan MapRefresh { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The nodes that the Clerk asks first for the leaders of the group and of the controller. Default: n1, n2, n3. It learns of other nodes from their
    /// answers, so one live node is enough.
    /// </summary>
    public IReadOnlyList<string> Nodes { get; set; } = ["n1", "n2", "n3"];

    /// <summary>Returns the nodes that run now. The controller may move to nodes that have joined after the Clerk's creation.</summary>
    internal Func<IReadOnlyList<string>>? LiveNodes { get; set; }

    /// <summary>
    /// The timeout of an operation over all its attempts. Default: 10 s. The caller then gets
    /// <see cref="ClerkError.DeadlineExceeded"/>, and the cluster refuses attempts that arrive later.
    /// </summary>
    public TimeSpan OperationTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The timeout of one attempt, after which the operation is sent again with the same sequence number. Default: 2 s. A shorter timeout recovers
    /// sooner from a lost call. If it is shorter than the latency of a busy leader, it adds to that leader's load.
    /// </summary>
    public TimeSpan AttemptTimeout { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The time without an answer from the leader, with a call in flight, after which the Clerk asks the other replicas whether one of them leads.
    /// Default: 150 ms. This option decides how fast a fail-over is detected, not <see cref="AttemptTimeout"/>.
    /// </summary>
    public TimeSpan SuspectAfter { get; set; } = TimeSpan.FromMilliseconds(150);

    /// <summary>The first pause before a replica is asked again. It doubles up to <see cref="MaxBackOff"/>, with jitter. Default: 10 ms.</summary>
    public TimeSpan MinBackOff { get; set; } = TimeSpan.FromMilliseconds(10);

    /// <summary>The maximum pause before a replica is asked again. Default: 200 ms.</summary>
    public TimeSpan MaxBackOff { get; set; } = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Whether concurrent operations share grain calls. Default: true. If false, each operation is sent at once in its own call, which is useful only to measure the effect
    /// of batching.
    /// </summary>
    public bool Batching { get; set; } = true;

    /// <summary>
    /// The maximum number of batches of one kind (writes, or reads) in flight to a group. Default: 2. One gives the largest batches; two
    /// keep the leader's disk busy during a round trip. While as many calls are in flight, each further leading node gets one at a time. While
    /// 64 or more operations are in flight, a smaller call also waits until another one is answered, 10 ms at most. So does a call with
    /// fewer than half as many writes as are in flight to its node. With several groups, a busy node gets one call at a time, and the
    /// wait lasts up to 200 ms.
    /// </summary>
    public int MaxBatchesInFlight { get; set; } = 2;

    /// <summary>The maximum number of operations in a batch. Default: 512.</summary>
    public int MaxBatchOperations { get; set; } = 512;

    /// <summary>The maximum bytes of keys and values in a batch; a single operation may be larger. Default: 256 KiB.</summary>
    public int MaxBatchBytes { get; set; } = 256 * 1024;

    /// <summary>The maximum number of outstanding operations; further ones fail with <see cref="ClerkError.Busy"/>. Default: 100,000.</summary>
    public int MaxOutstandingOperations { get; set; } = 100_000;

    /// <summary>The maximum bytes of keys and values of outstanding operations; further ones fail with <see cref="ClerkError.Busy"/>. Default: 256 MiB.</summary>
    public long MaxOutstandingBytes { get; set; } = 256L * 1024 * 1024;

    /// <summary>
    /// The cluster's limits for keys, values and batches, which the Clerk checks before it sends. Default: <see cref="KeyValueLimits.Default"/>. A
    /// cluster with lower limits refuses larger requests with the same kind of error.
    /// </summary>
    public KeyValueLimits Limits { get; set; } = KeyValueLimits.Default;

    /// <summary>The cluster's shard function. Default: <see cref="ShardFunction.Default"/>. Every Clerk must use the same one as its cluster.</summary>
    public ShardFunction Shards { get; set; } = ShardFunction.Default;

    /// <summary>Checks that the options are consistent.</summary>
    /// <exception cref="ArgumentException">An option is invalid; the message names it, its value and the valid values.</exception>
    public void Validate()
    {
        Require(!string.IsNullOrEmpty(Group), nameof(Group), Group, "a group's name, such as g1");
        Require(Nodes is { Count: > 0 }, nameof(Nodes), "none", "at least one node's name");
        foreach (string node in Nodes) Require(!string.IsNullOrWhiteSpace(node), nameof(Nodes), "an empty name", "node names");
        Require(Controller != Group, nameof(Controller), Controller, "another group than the one that holds data, or null");
        RequirePositive(MapRefresh, nameof(MapRefresh));
        RequirePositive(OperationTimeout, nameof(OperationTimeout));
        RequirePositive(AttemptTimeout, nameof(AttemptTimeout));
        RequirePositive(SuspectAfter, nameof(SuspectAfter));
        RequirePositive(MinBackOff, nameof(MinBackOff));
        Require(MaxBackOff >= MinBackOff, nameof(MaxBackOff), MaxBackOff, $"at least {nameof(MinBackOff)}, {MinBackOff}");
        RequirePositive(MaxBatchesInFlight, nameof(MaxBatchesInFlight));
        RequirePositive(MaxBatchOperations, nameof(MaxBatchOperations));
        RequirePositive(MaxBatchBytes, nameof(MaxBatchBytes));
        RequirePositive(MaxOutstandingOperations, nameof(MaxOutstandingOperations));
        RequirePositive(MaxOutstandingBytes, nameof(MaxOutstandingBytes));
        Require(Limits is not null && Limits.Problem() is null, nameof(Limits), Limits?.Problem() ?? "null", "limits that fit together");
        Require(Shards is not null, nameof(Shards), "null", "the cluster's shard function");
    }

    /// <summary>Returns a copy, which can be changed without an effect on the application's options.</summary>
    internal ClerkOptions Copy() => (ClerkOptions)MemberwiseClone();

    private static void RequirePositive(long value, string name) => Require(value > 0, name, value, "1 or more");

    private static void RequirePositive(TimeSpan value, string name) =>
        Require(value >= TimeSpan.FromMilliseconds(1) && value <= TimeSpan.FromDays(1), name, value, "1 ms to 1 day");

    private static void Require(bool condition, string name, object? value, string allowed)
    {
        if (!condition) throw new ArgumentException($"{nameof(ClerkOptions)}.{name} is {value}; allowed: {allowed}.", name);
    }
}
