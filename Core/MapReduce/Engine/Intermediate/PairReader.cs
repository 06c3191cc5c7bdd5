namespace Quorleans.MapReduce.Engine;

/// <summary>Reads one partition's sorted pairs of a run.</summary>
internal abstract class PairReader : IDisposable
{
    public abstract ReadOnlySpan<byte> Key { get; }

    public abstract ReadOnlySpan<byte> Value { get; }

    /// <summary>The key's first eight bytes as a number that is ordered as they are.</summary>
    public ulong Prefix { get; protected set; }

    /// <summary>Whether the key is known to equal the one before.</summary>
    public bool SameKey { get; protected set; }

    /// <summary>Opens a run.</summary>
    /// <param name="run">The run.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="withPrefix">Whether <see cref="Prefix"/> is needed.</param>
    /// <param name="bufferBytes">The number of bytes that are read at a time, unless a block is longer.</param>
    public static PairReader Open(Run run, int partition, bool withPrefix, int bufferBytes) =>
        run.Held is null ? new RunReader(run, partition, withPrefix, bufferBytes) : new HeldRunReader(run, partition);

    public abstract bool MoveNext();

    public abstract void Dispose();
}
