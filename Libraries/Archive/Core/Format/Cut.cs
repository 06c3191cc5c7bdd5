using System.Text.Json.Serialization;
using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>A restore point: a revision of each shard, which together are one consistent state of the store.</summary>
/// <param name="Revisions">The revisions, by shard.</param>
/// <param name="Pending">The operations of transactions that were decided, but that their shards had only prepared.</param>
internal sealed record Cut(long[] Revisions, PendingOperations[] Pending)
{
    /// <summary>Its number in its run, from 1.</summary>
    public long Number { get; init; }

    /// <summary>The calendar time at which it was complete, in milliseconds since 1970. It contains no later write.</summary>
    public long TimeMs { get; init; }

    /// <summary>The time of the previous cut, if that one stands for the whole time in between; otherwise its own time.</summary>
    public long SinceMs { get; init; }

    /// <summary>The time for which the previous cut stands, if that ends long before this one.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public TimeRange? Unchanged { get; init; }

    /// <summary>The time for which the previous cut stands.</summary>
    [JsonIgnore]
    public TimeRange Before => Unchanged ?? new(SinceMs, TimeMs);

    /// <summary>Each shard's <see cref="TailCut.Digest"/>, before the pending operations; null without tails.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ulong[]? Digests { get; init; }

    /// <summary>Each shard's own time; null if no key expires.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long[]? Clocks { get; init; }

    /// <summary>Each shard's <see cref="TailCut.Changed"/>; null without tails. It is not stored.</summary>
    [JsonIgnore]
    public long[]? Changed { get; init; }

    /// <summary>Whether a tail had something to trim. It is not stored.</summary>
    [JsonIgnore]
    public bool HasRecords { get; init; }

    /// <summary>Makes the cut of all shards, in their order.</summary>
    public static Cut Of(ShardCut[] shards, PendingOperations[] pending)
    {
        TailCut[]? tails = shards.All(static one => one.Tail is not null) ? [.. shards.Select(static one => one.Tail!.Value)] : null;
        return new([.. shards.Select(static one => one.Revision)], pending)
        {
            Clocks = shards.Any(static one => one.ClockMs > 0) ? [.. shards.Select(static one => one.ClockMs ?? 0)] : null,
            Digests = tails?.Select(static tail => tail.Digest).ToArray(), Changed = tails?.Select(static tail => tail.Changed).ToArray(),
            HasRecords = tails?.Any(static tail => !tail.IsEmpty) == true,
        };
    }
}

/// <summary>One shard's part of a decided transaction.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Transaction">The encoded transaction, whose first branch is to be executed.</param>
internal sealed record PendingOperations(int Shard, byte[] Transaction);
