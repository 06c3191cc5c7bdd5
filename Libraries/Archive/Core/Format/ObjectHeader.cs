using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>The description at the start of each object: docs/internals/on-disk-archive.md.</summary>
internal sealed record ObjectHeader
{
    /// <summary>The id of the cluster that wrote it.</summary>
    public Guid Cluster { get; init; }

    /// <summary>The random id of the writer, which changes with each takeover.</summary>
    public Guid Writer { get; init; }

    /// <summary>The random id of a series of changes without a gap; empty before a cluster's first one.</summary>
    public Guid Run { get; init; }

    /// <summary>The revision of each shard before the object's changes. In a base: revisions that its items are not older than.</summary>
    public long[] From { get; init; } = [];

    /// <summary>The revision of each shard after the object's changes.</summary>
    public long[] To { get; init; } = [];

    /// <summary>The numbers of its segments that are takeovers.</summary>
    public long[] Takeovers { get; init; } = [];

    /// <summary>The number of the run's newest cut so far; 0 if it has none. A base is valid from this cut on.</summary>
    public long LastCut { get; init; }

    /// <summary>The time of that cut.</summary>
    public long LastCutMs { get; init; }

    /// <summary>The revisions of that cut; null from a program before 0.8.</summary>
    public long[]? LastCutRevisions { get; init; }

    /// <summary>
    /// The chain of each shard's tail at <see cref="To"/>, which the next writer must find again. An object with this list has format 2;
    /// it is empty in the parts of a base.
    /// </summary>
    public ulong[]? Chains { get; init; }

    /// <summary>The bytes of all values that the run's patches have made so far. A replay makes them again.</summary>
    public long PatchedBytes { get; init; }

    /// <summary>The reason why the run does not continue the one before it; null if it is unknown.</summary>
    public string? Gap { get; init; }

    /// <summary>Whether the run has stored changes that are later than that cut.</summary>
    public bool HasLaterChanges { get; init; }

    /// <summary>The times that its cuts cover.</summary>
    public TimeRange[] Times { get; init; } = [];

    /// <summary>
    /// The areas of all keys that its run has changed so far; in a base also those of its keys. See <see cref="KeyRules"/>.
    /// </summary>
    public string[] Areas { get; init; } = [];

    /// <summary>The blocks that follow.</summary>
    public BlockInfo[] Blocks { get; init; } = [];

    /// <summary>The content of a base; null in other objects.</summary>
    public BaseInfo? Base { get; init; }
}

/// <summary>A block of an object, or a part of a base.</summary>
/// <param name="FirstShard">The shard of its first change; <see cref="OfCuts"/> if it has cuts instead.</param>
/// <param name="LastShard">The shard of its last change.</param>
/// <param name="Length">Its stored bytes.</param>
/// <param name="FirstKey">In a base: its first key.</param>
internal sealed record BlockInfo(int FirstShard, int LastShard, int Length, byte[]? FirstKey = null)
{
    public const int OfCuts = -1;

    /// <summary>Finds the blocks that may have keys of a range.</summary>
    /// <returns>Their positions.</returns>
    public static IEnumerable<int> Find(BlockInfo[] blocks, int shard, KeyRange range) =>
        Enumerable.Range(0, blocks.Length).Where(i => blocks[i].FirstShard <= shard && shard <= blocks[i].LastShard
            && !(range.To.Length > 0 && blocks[i].Compare(shard, range.To) >= 0)
            && !(i + 1 < blocks.Length && blocks[i + 1].Compare(shard, range.From) <= 0));

    private int? Compare(int shard, ReadOnlyMemory<byte> key) =>
        FirstShard == shard && FirstKey is not null ? FirstKey.AsSpan().SequenceCompareTo(key.Span) : null;
}

/// <summary>A copy of all keys.</summary>
/// <param name="Data">The beginning of the names of its parts.</param>
/// <param name="Parts">Its parts, in the order of shards and keys.</param>
/// <param name="Keys">The number of its keys.</param>
/// <param name="Bytes">The bytes of its keys and values.</param>
/// <param name="ShardFunction">The name of the cluster's shard function.</param>
/// <param name="Limits">The cluster's limits.</param>
internal sealed record BaseInfo(string Data, BlockInfo[] Parts, long Keys, long Bytes, string ShardFunction, KeyValueLimits Limits)
{
    /// <summary>Each shard's <see cref="TailOrigin.Digest"/>; null if the run had no tails yet.</summary>
    public ulong[]? Origins { get; init; }

    /// <summary>The size of its parts.</summary>
    internal long StoredBytes => Parts.Sum(static part => (long)part.Length);
}

/// <summary>The time from one moment to another, both included, in milliseconds since 1970.</summary>
internal readonly record struct TimeRange(long FromMs, long ToMs)
{
    /// <summary>Joins each range with the previous one if it begins where that ends.</summary>
    public static TimeRange[] Join(IEnumerable<TimeRange> ranges)
    {
        List<TimeRange> joined = [];
        foreach (TimeRange range in ranges)
        {
            if (joined is [.., var last] && last.FromMs <= range.FromMs && range.FromMs <= last.ToMs)
                joined[^1] = last with { ToMs = Math.Max(last.ToMs, range.ToMs) };
            else joined.Add(range);
        }

        return [.. joined];
    }

    /// <summary>Writes a time as people read it.</summary>
    public static string Format(long timeMs) =>
        FormattableString.Invariant($"{DateTimeOffset.FromUnixTimeMilliseconds(timeMs):yyyy-MM-dd HH:mm:ss} UTC");

    /// <summary>Writes a time exactly, as a command takes it.</summary>
    public static string FormatExactly(long timeMs) =>
        FormattableString.Invariant($"{DateTimeOffset.FromUnixTimeMilliseconds(timeMs):yyyy-MM-dd'T'HH:mm:ss.fff'Z'}");

    /// <summary>Names its first and last whole second, so that a restore accepts both.</summary>
    public override string ToString() => $"{Format(FromMs + 999)} to {Format(Math.Max(FromMs + 999, ToMs))}";
}
