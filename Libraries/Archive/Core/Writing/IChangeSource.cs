using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>
/// One way to read the store's changes: <see cref="TailSource"/> or <see cref="WindowSource"/>. A source encodes requests, adds the changes
/// in the answers to the run's <see cref="CollectedChanges"/>, and supplies the parts of a segment that depend on its format.
/// </summary>
internal interface IChangeSource
{
    /// <summary>The size after which a node ends an answer of this round. A larger answer means that the node has more.</summary>
    int AnswerLimit { get; }

    /// <summary>The revision of each shard up to which this source has read. A cut within these revisions is complete.</summary>
    long[] ReadThrough { get; }

    /// <summary>Whether the store counts as the one that the run has followed so far. Nothing is stored until it does.</summary>
    bool IsProven { get; }

    /// <summary>The shards for the next round of requests, the most urgent one first.</summary>
    IEnumerable<int> ShardsToAsk();

    /// <summary>Begins a round, and sets its <see cref="AnswerLimit"/>.</summary>
    /// <param name="requests">The number of its requests.</param>
    /// <param name="roundBytes">The wanted size of a round with one answer.</param>
    void BeginRound(int requests, int roundBytes);

    /// <summary>Encodes this round's request to one node.</summary>
    byte[] EncodeRequest(int[] shards);

    /// <summary>Collects the changes of an answer.</summary>
    /// <param name="answer">The encoded answer, which is not empty.</param>
    /// <param name="askedMs">The calendar time before the request.</param>
    /// <returns>The progress of each shard that the answer names.</returns>
    Dictionary<int, ShardProgress> Read(ReadOnlyMemory<byte> answer, long askedMs);

    /// <summary>Checks a new cut of the writer, and returns it in the form in which it waits for its changes.</summary>
    Cut Admit(Cut cut);

    /// <summary>Encodes the cuts of a segment.</summary>
    Block EncodeCuts(List<Cut> complete);

    /// <summary>The <see cref="ObjectHeader.Chains"/> of a segment that ends at the run's positions.</summary>
    ulong[]? CopyChains();

    /// <summary>The <see cref="Batch.Trim"/> of a segment with these cuts.</summary>
    long[]? TrimAfter(List<Cut> complete);
}

/// <summary>The result of one answer for one shard.</summary>
/// <param name="End">The shard's status on the node that has answered.</param>
/// <param name="HasAdvanced">Whether the answer was of use, so that there is no reason to ask another node.</param>
internal readonly record struct ShardProgress(ChangesEnd End, bool HasAdvanced)
{
    /// <summary>Whether the node has sent all changes that it has of the shard.</summary>
    public bool IsAtEnd => End is { Status: ChangesStatus.Ok, HasMore: false };
}
