using Quorleans.GrainInterfaces;

namespace Quorleans.Clerk;

/// <summary>Direct connections to nodes, which carry the Clerk's reads and writes without Orleans.</summary>
internal interface INodeLinks
{
    /// <summary>Returns the connection to a node; null if there is none now. Calls then go through Orleans.</summary>
    /// <param name="node">The node's name.</param>
    /// <param name="bytes">The size of the request.</param>
    INodeLink? Find(string node, int bytes);
}

/// <summary>Carries the Clerk's reads and writes to one node: by a direct connection, by grain calls, or inside the silo.</summary>
internal interface INodeLink
{
    /// <summary>Submits one batch or many in one call.</summary>
    /// <param name="request">The batches.</param>
    /// <returns>
    /// A reply for each batch. The reply to a single batch is complete. With several batches, those of slow groups may be pending. If a
    /// pending reply fails, the outcome of its batch is unknown.
    /// </returns>
    /// <exception cref="NodeUnavailableException">The call was not delivered. After other exceptions the outcomes are unknown.</exception>
    Task<Task<SubmitReply>[]> SubmitAsync(SubmitRequests request);
}
