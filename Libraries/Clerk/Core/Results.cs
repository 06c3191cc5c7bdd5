using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>The result of a read.</summary>
/// <param name="Found">Whether the key has a value.</param>
/// <param name="Value">The value; empty if not found.</param>
/// <param name="Version">The value's version; 0 if not found.</param>
public readonly record struct GetResult(bool Found, ReadOnlyMemory<byte> Value, long Version);

/// <summary>The result of a compare-and-set.</summary>
/// <param name="Succeeded">Whether the version matched and the value was set.</param>
/// <param name="Version">The key's current version; 0 if it has no value.</param>
public readonly record struct CompareAndSetResult(bool Succeeded, long Version);

/// <summary>One key of a scan.</summary>
public readonly record struct ScanItem(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long Version);

/// <summary>The keys to read in a scan.</summary>
public sealed record ScanRequest
{
    /// <summary>Only keys with this prefix; empty for all.</summary>
    public ReadOnlyMemory<byte> Prefix { get; init => field = value.ToArray(); }

    /// <summary>The first key, inclusive; empty for no lower bound.</summary>
    public ReadOnlyMemory<byte> From { get; init => field = value.ToArray(); }

    /// <summary>The end, exclusive; empty for no upper bound.</summary>
    public ReadOnlyMemory<byte> To { get; init => field = value.ToArray(); }

    /// <summary>
    /// The maximum number of keys in a page, 1 to 10,000. A page may contain fewer, because its bytes are limited, too. Default: 1,000.
    /// </summary>
    public int Limit { get; init; } = 1000;

    /// <summary>The token of the previous page; null for the first page.</summary>
    public string? Continuation { get; init; }

    /// <summary>The shards to read; null for all. The scan then does not depend on the groups of other shards.</summary>
    internal IReadOnlyList<ShardId>? Shards { get; init; }
}

/// <summary>One page of a scan.</summary>
/// <param name="Items">The keys, in byte order.</param>
/// <param name="Continuation">The token for the next page, or null after the last one.</param>
public sealed record ScanPage(IReadOnlyList<ScanItem> Items, string? Continuation);
