using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>Makes the agent register a stream, or run its idle cursors. It never reaches a subscriber.</summary>
/// <param name="StreamId">The stream.</param>
/// <param name="Sequence">The sequence number at which new cursors of the stream begin.</param>
/// <param name="Record">The record that was read; null if a cursor only has to continue.</param>
internal sealed record Announcement(StreamId StreamId, long Sequence, StreamRecord? Record = null) : IBatchContainer
{
    /// <inheritdoc/>
    public StreamSequenceToken SequenceToken => new EventSequenceTokenV2(Sequence - 1, StreamCursor.AfterRecord);

    /// <inheritdoc/>
    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>() => [];

    /// <inheritdoc/>
    public bool ImportRequestContext() => false;
}
