namespace Quorleans.Raft.Node;

/// <summary>The result of a batch on a transport that implements only <see cref="IRaftTransport.SendAsync"/>.</summary>
internal sealed class NoBatchesException(Type transport)
    : NotSupportedException($"{transport} does not implement {nameof(IRaftTransport.SendBatchAsync)}.");
