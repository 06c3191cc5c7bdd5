using Orleans.Concurrency;

namespace Quorleans.Clerk;

/// <summary>Changes nodes and users for a CLI that knows only gateways. The key is the node that executes the call.</summary>
[Alias("Quorleans.IOperatorGrain")]
internal interface IOperatorGrain : IGrainWithStringKey
{
    /// <summary>Begins to stop the grain's node, and returns before it is down.</summary>
    [AlwaysInterleave, Alias("StopNode")]
    Task<OperatorReply> StopNode(bool abrupt);

    /// <summary>Starts another node of an embedded cluster, and returns when it is up.</summary>
    [AlwaysInterleave, ResponseTimeout("00:02:00"), Alias("StartNode")]
    Task<OperatorReply> StartNode(string node);

    /// <summary>Adds a node to the cluster's list.</summary>
    [AlwaysInterleave, Alias("AddNode")]
    Task<OperatorReply> AddNode(string node, string address, int siloPort, int gateway, int http, int peer);

    /// <summary>Answers whether a node was removed. A name that the cluster never had is an error.</summary>
    [AlwaysInterleave, Alias("IsRemoved")]
    Task<OperatorReply> IsRemoved(string node);

    /// <summary>Removes a node from the cluster's list.</summary>
    [AlwaysInterleave, Alias("RemoveNode")]
    Task<OperatorReply> RemoveNode(string node);

    /// <summary>Drops the keys that a group's only replica cannot read. Answers null until that is done, then their ranges.</summary>
    [AlwaysInterleave, Alias("AcceptLoss")]
    Task<OperatorReply> AcceptLoss(string group);

    /// <summary>Answers the users.</summary>
    [AlwaysInterleave, Alias("ListUsers")]
    Task<OperatorReply> ListUsers();

    /// <summary>Adds or changes a user, and answers it.</summary>
    [AlwaysInterleave, Alias("PutUser")]
    Task<OperatorReply> PutUser(string name, string role, string password);

    /// <summary>Removes a user, and answers it.</summary>
    [AlwaysInterleave, Alias("RemoveUser")]
    Task<OperatorReply> RemoveUser(string name);

    /// <summary>Deactivates those of some grains that are active, so that they read their states again.</summary>
    /// <returns>The number of active ones; -1 if the cluster runs no application, whose grains it could reach.</returns>
    [AlwaysInterleave, Alias("Deactivate")]
    Task<OperatorReply> Deactivate(GrainId[] grains);

    /// <summary>Answers the milliseconds that each key has left: 0 if it does not expire, null if the node cannot tell.</summary>
    /// <param name="groups">The groups whose replicas on this node are asked.</param>
    /// <param name="keys">Up to 100 keys.</param>
    /// <param name="versions">The version of each that the caller has read.</param>
    [AlwaysInterleave, Alias("ReadTimesToLive")]
    Task<OperatorReply> ReadTimesToLive(string[] groups, byte[][] keys, long[] versions);
}

/// <summary>The result of an <see cref="IOperatorGrain"/>.</summary>
/// <param name="Json">The answer, in the JSON of the HTTP API; <c>true</c> for a call that has none.</param>
/// <param name="Error">The reason for a refusal; null if the call has succeeded.</param>
[GenerateSerializer, Immutable, Alias("Quorleans.OperatorReply")]
internal sealed record OperatorReply(string Json, string? Error);
