using System.ComponentModel;

namespace Quorleans.MapReduce.Jobs;

/// <summary>
/// The coordinator that may write a job's journal, and the journal's length. Each append replaces it, in the same transaction and only if it is the one that
/// the writer expects. So of two coordinators one fails at its next append, and an append whose outcome is unknown can be repeated until it is known.
/// </summary>
/// <param name="Generation">Counts the job's coordinators, from 1.</param>
/// <param name="Writer">The unique name of the coordinator's activation.</param>
/// <param name="Records">The number of records in the journal.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record JobOwner(int Generation, string Writer, long Records);
