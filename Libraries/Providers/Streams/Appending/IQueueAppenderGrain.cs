using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Appending;

/// <summary>Appends the records of other silos to the queues that a node leads. Its key is the node.</summary>
[Alias("Quorleans.IQueueAppenderGrain")]
internal interface IQueueAppenderGrain : IGrainWithStringKey
{
    /// <summary>Returns the outcome of each batch.</summary>
    /// <param name="provider">The stream provider's name.</param>
    /// <param name="layout">The sender's <see cref="StreamStore.Layout"/>. A silo with another one declines.</param>
    /// <param name="batches">At most one for each queue.</param>
    [Alias("Append")]
    Task<ForwardOutcome[]> Append(string provider, string layout, [Immutable] ForwardedBatch[] batches);
}

/// <summary>Records of one writer, which are appended together or not at all.</summary>
/// <param name="Queue">The queue's number.</param>
/// <param name="Writer">See <see cref="BatchId"/>.</param>
/// <param name="Number">See <see cref="BatchId"/>.</param>
/// <param name="Records">The stored bytes of each record.</param>
[GenerateSerializer, Immutable, Alias("Quorleans.ForwardedBatch")]
internal sealed record ForwardedBatch(int Queue, long Writer, long Number, byte[][] Records);

/// <summary>The outcome of a <see cref="ForwardedBatch"/>.</summary>
[GenerateSerializer, Alias("Quorleans.ForwardOutcome")]
internal enum ForwardOutcome
{
    /// <summary>It may have been appended, or may still be.</summary>
    Unknown,

    /// <summary>It is durable.</summary>
    Appended,

    /// <summary>It was not appended, and will not be.</summary>
    Declined,
}

/// <summary>Finds appenders, in a silo with a node.</summary>
internal interface IAppenderDirectory
{
    /// <summary>The appender on the leader of a key's group; null if that is this silo, is unknown, or runs an earlier version.</summary>
    IQueueAppenderGrain? FindRemote(ReadOnlySpan<byte> key);
}
