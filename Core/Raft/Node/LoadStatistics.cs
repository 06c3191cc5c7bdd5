using System.ComponentModel;

namespace Quorleans.Raft.Node;

/// <summary>Clients' pending and rejected requests on a node. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LoadStatistics
{
    private readonly Admission _admission;

    internal LoadStatistics(Admission admission) => _admission = admission;

    /// <summary>The number of clients' batches that wait for the event loop or for their outcome.</summary>
    public int Submissions => _admission.Count;

    /// <summary>Their bytes.</summary>
    public long SubmissionBytes => _admission.Bytes;

    /// <summary>The number of batches refused as busy since the node started.</summary>
    public long Refused => _admission.Refused;
}
