using System.ComponentModel;

namespace Quorleans.KeyValue.Store;

/// <summary>A request that waits for changes. Identical requests share an instance.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WaitingRequest
{
    internal WaitingRequest(ChangesRequest request, ShardPosition[] positions) => (Request, Positions) = (request, positions);

    /// <summary>Data of the desk's owner, such as the callers.</summary>
    public object? Tag { get; set; }

    /// <summary>Whether the wait has ended.</summary>
    public bool IsOver { get; internal set; }

    internal ChangesRequest Request { get; }

    /// <summary>The positions up to which there was no matching change.</summary>
    internal ShardPosition[] Positions { get; }
}
