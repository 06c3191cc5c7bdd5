using System.ComponentModel;

namespace Quorleans.KeyValue.Handoff;

/// <summary>The timing of a group's hand-offs.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record HandoffDriverOptions
{
    /// <summary>The defaults.</summary>
    public static HandoffDriverOptions Default { get; } = new();

    /// <summary>Milliseconds between two steps during moves. Default: 5.</summary>
    public int StepMs { get; init; } = 5;

    /// <summary>Milliseconds between two steps without moves. Default: 250.</summary>
    public int IdleMs { get; init; } = 250;

    /// <summary>The maximum number of concurrent moves between this group and another one, in each direction. A group that does not answer delays only its own moves. Default: 2.</summary>
    public int MovesPerPeer { get; init; } = 2;

    /// <summary>
    /// The maximum number of chunks of a move that are proposed and not yet applied. While clients suffer, it is 1. Default: 4.
    /// </summary>
    public int ChunkWindow { get; init; } = 4;

    /// <summary>
    /// Milliseconds between a chunk and the request for the next one. Default: 0. A longer pause leaves more of the nodes to clients.
    /// Like the other pauses, it applies only while clients suffer.
    /// </summary>
    public int ChunkPauseMs { get; init; }

    /// <summary>
    /// The pause after a chunk, as a multiple of the time from its request to its application, if that is longer than
    /// <see cref="ChunkPauseMs"/>. With 4, a copy works for a fifth of the time at most, also on busy nodes, where a chunk takes longer.
    /// The factor is divided by the growth of a large shard's chunks, down to 1. Default: 0.
    /// </summary>
    public int ChunkRestTimes { get; init; }

    /// <summary>The same after a delta that is more than half full. Smaller ones come at the end, where the copy does not pause. Default: 0.</summary>
    public int DeltaRestTimes { get; init; }

    /// <summary>The maximum length of such a pause in milliseconds, also after a slow disk or an election. Default: 100.</summary>
    public int MaxRestMs { get; init; } = 100;

    /// <summary>The number of failed copies of a move after which the destination raises an alarm and retries slowly. Default: 3.</summary>
    public int MaxFailures { get; init; } = 3;

    /// <summary>Milliseconds between those slow retries. Default: 10,000.</summary>
    public int FailedRetryMs { get; init; } = 10_000;

    /// <summary>Milliseconds until a source without news is asked again. Default: 10.</summary>
    public int PollMs { get; init; } = 10;

    /// <summary>Milliseconds after which an unanswered request is repeated. Default: 500.</summary>
    public int PullTimeoutMs { get; init; } = 500;

    /// <summary>Milliseconds after which a step that was not applied, or a report without effect, is sent again. Default: 500.</summary>
    public int RetryMs { get; init; } = 500;

    /// <summary>The source freezes only if the destination has asked within this time in milliseconds, because it must be up to activate. Default: 200.</summary>
    public int FreshMs { get; init; } = 200;

    /// <summary>Milliseconds between two samples of the lag. Default: 100.</summary>
    public int LagSampleMs { get; init; } = 100;

    /// <summary>
    /// The maximum delay of each write to a shard whose lag does not shrink, in milliseconds. A lag of over 4 MiB allows eight times as
    /// much. Default: 16.
    /// </summary>
    public int MaxSlowMs { get; init; } = 16;

    /// <summary>
    /// Whether the source freezes the shard before the copy instead of after it, so that no group serves it meanwhile. Only to measure the benefit of the live
    /// copy. Default: false.
    /// </summary>
    public bool FreezesBeforeCopy { get; init; }

    /// <summary>The size of the steps, and the condition for the freeze.</summary>
    public HandoffLimits Limits { get; init; } = HandoffLimits.Default;
}
