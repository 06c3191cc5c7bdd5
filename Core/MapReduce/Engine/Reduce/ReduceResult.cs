using System.ComponentModel;

namespace Quorleans.MapReduce.Engine;

/// <summary>The result of a reduce task's attempt.</summary>
/// <param name="Path">The output file.</param>
/// <param name="Groups">The number of different keys.</param>
/// <param name="Records">The number of records written.</param>
/// <param name="Bytes">The output's size.</param>
/// <param name="Counters">The counters of user code.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReduceResult(string Path, long Groups, long Records, long Bytes, IReadOnlyDictionary<string, long> Counters);
