using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>One watch in a <see cref="WatchHub"/>. Its events wait here for their consumer.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WatchMember
{
    private readonly Queue<WatchBatch> _batches = new();
    private readonly ShardFunction _shards;
    private readonly int _only;

    internal WatchMember(ShardFunction shards, WatchRequest request, bool showsSystemKeys)
    {
        (_shards, Request, Range, ShowsSystemKeys) = (shards, request, request.Range, showsSystemKeys || request.AsksForSystemKeys);
        _only = Range.TryGetShard(shards, out ShardId only) ? only.Value : -1;
    }

    /// <summary>The reason why the watch ended; null while it runs.</summary>
    public ClerkError? Error { get; private set; }

    /// <summary>The error message.</summary>
    public string? ErrorMessage { get; private set; }

    /// <summary>Data of the driver, such as the consumer.</summary>
    public object? Tag { get; set; }

    /// <summary>Whether no events are waiting.</summary>
    public bool IsEmpty => _batches.Count == 0;

    internal WatchRequest Request { get; }

    internal KeyRange Range { get; }

    internal bool ShowsSystemKeys { get; }

    internal MemberState State { get; set; }

    /// <summary>The memory of the waiting events in bytes.</summary>
    internal long QueuedBytes { get; private set; }

    /// <summary>The number of watched shards: one or all.</summary>
    internal int Slots => _only >= 0 ? 1 : _shards.ShardCount;

    /// <summary>In state <see cref="MemberState.Apart"/>: the cursor that reads only for this watch.</summary>
    internal WatchCursor? Own { get; set; }

    /// <summary>Events that were read, but are not in a batch yet.</summary>
    internal List<WatchEvent> Pending { get; } = [];

    /// <summary>
    /// For each watched shard, the revision up to which events were delivered. In state <see cref="MemberState.Common"/> it is null as soon as the
    /// watch has reached the others.
    /// </summary>
    internal long[]? Floor { get; set; }

    /// <summary>The history to which its revisions belong; 0 while it is unknown.</summary>
    internal long History { get; set; }

    internal WatchTopic? Topic { get; set; }

    /// <summary>Whether <see cref="WatchEventKind.Ready"/> was delivered.</summary>
    internal bool WasReady { get; set; }

    /// <summary>The time at which the watch ends if no node has answered.</summary>
    internal long DeadlineMs { get; set; }

    /// <summary>Takes the next events, in order.</summary>
    public bool TryTake([NotNullWhen(true)] out WatchBatch? batch)
    {
        if (!_batches.TryDequeue(out batch)) return false;
        QueuedBytes -= batch.Bytes;
        return true;
    }

    internal ShardId ShardAt(int slot) => new(_only >= 0 ? _only : slot);

    /// <summary>The slot of a shard; -1 if the shard is not watched.</summary>
    internal int SlotOf(ShardId shard) => _only < 0 ? shard.Value : shard.Value == _only ? 0 : -1;

    internal int SlotOf(ReadOnlySpan<byte> key) => _only >= 0 ? 0 : _shards.Of(key).Value;

    /// <summary>Converts the revisions of a batch to slots.</summary>
    internal long[] ToSlots(long[] before) => _only >= 0 && before.Length > 1 ? [before[_only]] : [.. before];

    internal void Post(WatchBatch batch)
    {
        _batches.Enqueue(batch);
        QueuedBytes += batch.Bytes;
    }

    internal void Fail(ClerkError error, string message) => (State, Error, ErrorMessage) = (MemberState.Over, error, message);
}

/// <summary>The states of a watch in its hub.</summary>
internal enum MemberState
{
    /// <summary>Reads with its own cursor: at the beginning, and to catch up.</summary>
    Apart,

    /// <summary>Has caught up, and waits to join the common cursor.</summary>
    Joining,

    /// <summary>Shares the common cursor with other watches.</summary>
    Common,

    /// <summary>Its consumer is slow. Nothing is read for it until the consumer has taken its events.</summary>
    Resting,

    /// <summary>Has ended.</summary>
    Over,
}
