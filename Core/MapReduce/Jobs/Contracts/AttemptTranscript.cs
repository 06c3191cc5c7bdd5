using System.ComponentModel;

namespace Quorleans.MapReduce.Jobs;

/// <summary>The log of an attempt.</summary>
/// <param name="Key">The attempt.</param>
/// <param name="Tracker">The node where it ran.</param>
/// <param name="StartedMs">The time of its start, in milliseconds since 1970, by the node's clock.</param>
/// <param name="Text">Its start, output, errors and end; shortened if it is long.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record AttemptTranscript(AttemptKey Key, string Tracker, long StartedMs, string Text);
