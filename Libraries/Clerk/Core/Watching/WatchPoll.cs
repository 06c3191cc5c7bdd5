using System.ComponentModel;

namespace Quorleans.Clerk;

/// <summary>
/// A request for changes to one node, which answers when there are changes. The adapter sends it and reports its outcome to the
/// <see cref="WatchHub"/>.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WatchPoll
{
    internal WatchPoll(WatchCursor cursor, string node, byte[] request, List<ShardCursor> shards, int waitMs, long sentMs) =>
        (Cursor, Node, Request, Shards, WaitMs, SentMs) = (cursor, node, request, shards, waitMs, sentMs);

    /// <summary>The node.</summary>
    public string Node { get; }

    /// <summary>The encoded request.</summary>
    public byte[] Request { get; }

    /// <summary>The time in milliseconds after which the node answers even without changes.</summary>
    public int WaitMs { get; }

    /// <summary>The number that all polls of a cursor share. A node ends an earlier poll with the same number.</summary>
    public long Channel => Cursor.Channel;

    /// <summary>The route that the adapter chose; the hub only compares it.</summary>
    public object? Route { get; set; }

    /// <summary>Whether its answer is still needed.</summary>
    public bool IsLive { get; internal set; } = true;

    internal WatchCursor Cursor { get; }

    internal List<ShardCursor> Shards { get; }

    internal long SentMs { get; }
}
