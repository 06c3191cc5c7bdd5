namespace Quorleans.KeyValue.Engine;

/// <summary>The work of all stores of a node since its start, for metrics. Thread-safe.</summary>
internal sealed class EngineCounters
{
    /// <summary>Checks of a batch that found all its keys in memory.</summary>
    public Counter Hits { get; } = new();

    /// <summary>Checks of a batch that found keys which are only on disk.</summary>
    public Counter Misses { get; } = new();

    /// <summary>The keys of these batches.</summary>
    public Counter ColdKeys { get; } = new();

    public Counter Checkpoints { get; } = new();

    public Counter Merges { get; } = new();

    /// <summary>The bytes that merges have written.</summary>
    public Counter MergedBytes { get; } = new();

    /// <summary>The bytes of runs from leaders.</summary>
    public Counter ReceivedBytes { get; } = new();

    public Counter ScrubbedBytes { get; } = new();

    /// <summary>The shards that have passed the scrub.</summary>
    public Counter ScrubbedShards { get; } = new();

    /// <summary>The reads that met damage.</summary>
    public Counter DamagedReads { get; } = new();

    /// <summary>The damaged shards that were written again from good copies.</summary>
    public Counter Repairs { get; } = new();

    internal sealed class Counter
    {
        private long _value;

        public long Value => Volatile.Read(ref _value);

        public void Add(long amount) => Interlocked.Add(ref _value, amount);
    }
}
