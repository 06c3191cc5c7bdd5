using System.ComponentModel;

namespace Quorleans.Clerk;

/// <summary>Events that were read together. Watches of the same keys share the batch.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WatchBatch
{
    private const int EventBytes = 64;

    internal WatchBatch(WatchEvent[] events, long[]? before, long history)
    {
        (Items, Before, History) = (events, before, history);
        foreach (WatchEvent next in events) Bytes += EventBytes + next.Key.Length + next.Value.Length;
    }

    /// <summary>The events, in order.</summary>
    public IReadOnlyList<WatchEvent> Events => Items;

    internal WatchEvent[] Items { get; }

    /// <summary>The memory that the batch uses.</summary>
    internal long Bytes { get; }

    /// <summary>The revisions before the first event: of all shards, or of the only watched one. Null if no watch can begin there.</summary>
    internal long[]? Before { get; }

    /// <summary>The history that tokens of these revisions name; 0 for none.</summary>
    internal long History { get; }
}
