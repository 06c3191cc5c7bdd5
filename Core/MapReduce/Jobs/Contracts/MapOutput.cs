using System.ComponentModel;

namespace Quorleans.MapReduce.Jobs;

/// <summary>The runs of a map task.</summary>
/// <param name="Map">The map task's index.</param>
/// <param name="Attempt">The successful attempt.</param>
/// <param name="Tracker">The node that has them.</param>
/// <param name="Incarnation">The tracker's incarnation. After a restart it has none of the earlier outputs.</param>
/// <param name="Machine">The tracker's machine. Tasks on the same one read the files directly.</param>
/// <param name="Endpoint">The address for other machines, such as <c>http://10.0.0.1:8081</c>; empty if only the same machine can read them.</param>
/// <param name="Index">The path of the runs' index on the tracker's machine.</param>
/// <param name="Bytes">The size of the runs.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MapOutput(int Map, AttemptId Attempt, string Tracker, string Incarnation, string Machine, string Endpoint, string Index, long Bytes);
