using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;

namespace Quorleans.Client;

/// <summary>A cluster that the client is connected to.</summary>
internal interface ICluster : IAsyncDisposable
{
    /// <summary>The store.</summary>
    IClerk Clerk { get; }

    /// <summary>The largest value that the cluster takes, in bytes.</summary>
    int MaxValueBytes => KeyValue.KeyValueLimits.Default.MaxValueBytes;

    /// <summary>The nodes' addresses, from a silo; null with a configuration file, and for silos of earlier releases.</summary>
    ClusterLayout? Layout => null;

    /// <summary>Maps keys to shards.</summary>
    KeyValue.ShardFunction ShardFunction { get; }

    /// <summary>The map of shards; null if the controller does not answer within <see cref="ConnectOptions.AnswerTimeout"/>.</summary>
    Task<KeyValue.ShardMap?> FindMapAsync(CancellationToken cancellationToken);

    /// <summary>Returns an error message if no gateway accepts a connection any more; otherwise null.</summary>
    Task<string?> FindOutageAsync(CancellationToken cancellationToken);

    /// <summary>Lets a node change the nodes or users.</summary>
    /// <exception cref="ClientException">The node does not answer, or its program is too old.</exception>
    Task<OperatorReply> OperateAsync(
        string node, Func<IOperatorGrain, Task<OperatorReply>> call, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>Changes the nodes on which groups have their replicas.</summary>
    IGroupAdministrator Members { get; }

    /// <summary>Reads a key from the replica of one node, leader or follower. The read is linearizable.</summary>
    /// <param name="node">The node, or <c>follower</c> for any that follows.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    Task<GetResult> GetFromAsync(string node, byte[] key, CancellationToken cancellationToken);

    /// <summary>The time that a key has left; null if it does not expire, or if no node could tell.</summary>
    Task<TimeSpan?> GetTimeToLiveAsync(ScanItem item, CancellationToken cancellationToken);

    /// <summary>MapReduce jobs.</summary>
    IJobs Jobs { get; }

    /// <summary>The shard controller: the groups, and the shards that each one owns.</summary>
    IShardController Shards { get; }

    /// <summary>The shards of a group, from one of its replicas.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="node">The replica's node.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>Null when the replica does not answer.</returns>
    Task<IReadOnlyList<ShardReport>?> GetShardsAsync(string group, string node, CancellationToken cancellationToken);

    /// <summary>Asks every replica of every group for its state. A replica that does not answer in time is reported as such.</summary>
    /// <returns>The reports, by group and node.</returns>
    Task<IReadOnlyList<ReplicaReport>> GetReplicasAsync(CancellationToken cancellationToken);

    /// <summary>Collects the reports of all nodes, for <see cref="ClusterAssessment"/>.</summary>
    Task<ClusterReports> SurveyAsync(CancellationToken cancellationToken);

    /// <summary>The same with another time for each answer than <see cref="ConnectOptions.AnswerTimeout"/>.</summary>
    Task<ClusterReports> SurveyAsync(TimeSpan answerTimeout, CancellationToken cancellationToken) => SurveyAsync(cancellationToken);

    /// <summary>Returns a reader of the events of the nodes in an overview.</summary>
    JournalReader OpenJournals(ClusterOverview overview);

    /// <summary>Transfers a group's leadership to a node.</summary>
    /// <returns>Null if the node leads now; otherwise the error message.</returns>
    Task<string?> TransferLeadershipAsync(string group, string node, CancellationToken cancellationToken);

    /// <summary>Asks the cluster whether this user has the role operate. A cluster without users says yes.</summary>
    /// <exception cref="UnauthorizedAccessException">The user has another role.</exception>
    Task RequireOperatorAsync(CancellationToken cancellationToken);

    /// <summary>Calls the autopilot on a node. The call may arrive twice.</summary>
    /// <exception cref="ClientException">The node does not answer.</exception>
    Task<T> AskAutopilotAsync<T>(string node, Func<IAutopilotGrain, Task<T>> call, CancellationToken cancellationToken);

    /// <summary>Captures a consistent snapshot of all keys and values.</summary>
    /// <param name="timeout">The time to wait for groups without a leader and for moving shards, unless the user has set one.</param>
    /// <param name="cancellationToken">Gives up.</param>
    Task<IStoreReader> CaptureAsync(TimeSpan timeout, CancellationToken cancellationToken);
}
