using System.ComponentModel;

namespace Quorleans.MapReduce.Engine;

/// <summary>
/// Called for each record before the mapper gets it. If user code ends its process, others learn from it at which record. The
/// attempt's thread calls it once for each record, so it must be very fast. An attempt without calls for a long time makes no progress.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IRecordWatch
{
    /// <summary>The records of a file follow.</summary>
    void Open(string path);

    /// <summary>The mapper gets a record.</summary>
    /// <param name="position">The offset in bytes at which it begins.</param>
    void Begin(long position);

    /// <summary>The mapper has no record: the split is done, or a run is written. Combiners and the order of keys then get pairs of many records.</summary>
    void Close();

    /// <summary>A reduce task took a value.</summary>
    void Step();
}
