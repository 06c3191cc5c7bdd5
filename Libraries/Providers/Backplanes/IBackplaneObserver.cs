namespace Quorleans.Providers.Backplanes;

/// <summary>The Orleans observer by which a process receives the messages of the others.</summary>
[Alias("quorleans.IBackplaneObserver")]
internal interface IBackplaneObserver : IGrainObserver
{
    /// <summary>Delivers those messages of a batch that are new. Orleans runs the calls of one observer one after another.</summary>
    /// <returns>The highest number that this process has received from the sender.</returns>
    [Alias("Deliver")]
    Task<long> Deliver(Batch batch);
}

/// <summary>Consecutive messages from one process to another. A batch without messages shows that the sender runs.</summary>
/// <param name="Sender">The address of the sender's observer.</param>
/// <param name="First">The number of the first message, or of the next one if there is none.</param>
/// <param name="Messages">The messages.</param>
/// <param name="IsLast">Whether the sender stops, and sends nothing after this batch.</param>
[GenerateSerializer, Immutable, SuppressReferenceTracking, Alias("quorleans.BackplaneBatch")]
internal sealed record Batch([property: Id(0)] string Sender, [property: Id(1)] long First, [property: Id(2)] byte[][] Messages,
    [property: Id(3)] bool IsLast)
{
    /// <summary>The process to which the receiver shall bring this last batch; null if the batch is for the receiver.</summary>
    [Id(4)]
    public string? RelayTo { get; init; }
}
