using System.Diagnostics.CodeAnalysis;

namespace Quorleans.Raft.Node;

/// <summary>
/// Requests of other members that the core has not answered yet, oldest first. While a disk hangs, the leader repeats its requests. Above the limits
/// the oldest request is refused, which Raft treats like a lost message.
/// </summary>
internal sealed class InboundRequests
{
    /// <summary>
    /// The maximum number of requests. It is below the number of answers that the core keeps, so that each request gets its own answer.
    /// </summary>
    internal const int Maximum = 1024;

    /// <summary>The maximum bytes of their entries and chunks. A single request may have more.</summary>
    internal const long MaximumBytes = 16 << 20;

    private const string Superseded = "Too many newer requests are waiting for this node's disk.";
    private readonly Dictionary<long, InboundRequest> _requests = [];
    private InboundRequest? _oldest;
    private InboundRequest? _newest;

    /// <summary>The number of waiting requests.</summary>
    internal int Count => _requests.Count;

    /// <summary>The bytes of entries and chunks in them.</summary>
    internal long Bytes { get; private set; }

    /// <summary>Adds a request, and refuses the oldest ones if a limit is exceeded.</summary>
    internal void Add(long context, InboundRequest request)
    {
        _requests.Add(context, request);
        (request.Context, request.Older) = (context, _newest);
        if (_newest is null) _oldest = request;
        else _newest.Newer = request;
        _newest = request;
        Bytes += request.Bytes;
        while (_oldest != request && (Count > Maximum || Bytes > MaximumBytes) && TryRemove(_oldest!.Context, out InboundRequest? oldest)) oldest.Abandon(Superseded);
    }

    /// <summary>Removes a request, if it still waits.</summary>
    internal bool TryRemove(long context, [NotNullWhen(true)] out InboundRequest? request)
    {
        if (!_requests.Remove(context, out request)) return false;
        if (request.Older is null) _oldest = request.Newer;
        else request.Older.Newer = request.Newer;
        if (request.Newer is null) _newest = request.Older;
        else request.Newer.Older = request.Older;
        request.Older = request.Newer = null;
        Bytes -= request.Bytes;
        return true;
    }

    /// <summary>Refuses all requests.</summary>
    internal void RefuseAll(string reason)
    {
        while (_oldest is { } oldest && TryRemove(oldest.Context, out InboundRequest? request)) request.Abandon(reason);
    }
}
