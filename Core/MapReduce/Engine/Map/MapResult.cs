using System.ComponentModel;

namespace Quorleans.MapReduce.Engine;

/// <summary>The result of a map task's attempt.</summary>
/// <param name="Runs">The runs with sorted pairs, in the order in which they were written.</param>
/// <param name="Records">The number of records read, without skipped ones.</param>
/// <param name="Pairs">The number of pairs that the mapper emitted.</param>
/// <param name="Counters">The counters of user code.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MapResult(IReadOnlyList<Run> Runs, long Records, long Pairs, IReadOnlyDictionary<string, long> Counters);
