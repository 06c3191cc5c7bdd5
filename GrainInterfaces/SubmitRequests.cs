using System.ComponentModel;

namespace Quorleans.GrainInterfaces;

/// <summary>Batches of writes for several groups that one node leads. The sender must not change the bytes.</summary>
/// <param name="groups">Each batch's group.</param>
/// <param name="batches">The batches, one for each element of <paramref name="groups"/>.</param>
[GenerateSerializer, Immutable, SuppressReferenceTracking, Alias("Quorleans.SubmitRequests")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SubmitRequests(string[] groups, SubmitRequest[] batches)
{
    /// <summary>The maximum number of batches in one call.</summary>
    public const int Maximum = 256;

    /// <summary>Each batch's group.</summary>
    [Id(0)]
    public string[] Groups { get; } = groups;

    /// <summary>The batches.</summary>
    [Id(1)]
    public SubmitRequest[] Batches { get; } = batches;
}

/// <summary>The answers to <see cref="SubmitRequests"/>.</summary>
/// <param name="replies">One for each batch; null for a batch without an outcome yet, so that the others need not wait for it.</param>
/// <param name="tickets">For each batch without an outcome, a ticket by which to ask for it, in their order.</param>
[GenerateSerializer, Immutable, SuppressReferenceTracking, Alias("Quorleans.SubmitReplies")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SubmitReplies(SubmitReply?[] replies, long[] tickets)
{
    /// <summary>One for each batch; null for a batch without an outcome yet.</summary>
    [Id(0)]
    public SubmitReply?[] Replies { get; } = replies;

    /// <summary>For each null in <see cref="Replies"/>, the argument of <see cref="INodeGrain.Await"/>.</summary>
    [Id(1)]
    public long[] Tickets { get; } = tickets;
}
