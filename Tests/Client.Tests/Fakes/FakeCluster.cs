using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;

namespace Quorleans.Client.Tests.Fakes;

internal sealed class FakeCluster : ICluster, IClusterConnector
{
    public ClusterLayout? Layout { get; set; }

    private FakeStoreReader? _capture;

    public FakeClerk Store { get; } = new();

    public IClerk Clerk => Store;

    public FakeAdministrator Administrator { get; } = new();

    public IGroupAdministrator Members => Administrator;

    public Task<OperatorReply> OperateAsync(
        string node, Func<IOperatorGrain, Task<OperatorReply>> call, TimeSpan timeout, CancellationToken cancellationToken) =>
        throw new NotSupportedException("GatewayAloneTests has real nodes for these calls.");

    public FakeJobs JobsOfIt { get; } = new();

    public IJobs Jobs => JobsOfIt;

    public FakeShardController Controller { get; } = new();

    public IShardController Shards => Controller;

    public KeyValue.ShardFunction ShardFunction { get; set; } = KeyValue.ShardFunction.Default;

    public Task<KeyValue.ShardMap?> FindMapAsync(CancellationToken cancellationToken) => Task.FromResult(Controller.Maps.FirstOrDefault());

    public string? Outage { get; set; }

    public Task<string?> FindOutageAsync(CancellationToken cancellationToken) => Task.FromResult(Outage);

    public Dictionary<(string Group, string Node), IReadOnlyList<ShardReport>> ShardReports { get; } = [];

    public Task<IReadOnlyList<ShardReport>?> GetShardsAsync(string group, string node, CancellationToken cancellationToken) =>
        Task.FromResult(ShardReports.GetValueOrDefault((group, node)));

    public IAutopilotGrain? Autopilot { get; set; }

    public Hosting.JournalReader OpenJournals(Hosting.ClusterOverview overview) => new(overview, null, TimeSpan.Zero);

    /// <summary>The autopilot's state in each node's answer to a survey.</summary>
    public AutopilotStatus? Surveyed { get; set; }

    public Task<T> AskAutopilotAsync<T>(string node, Func<IAutopilotGrain, Task<T>> call, CancellationToken cancellationToken) =>
        call(Autopilot ?? throw new ClientException($"the autopilot on {node} does not answer"));

    public List<string> ReadFrom { get; } = [];

    public Task<GetResult> GetFromAsync(string node, byte[] key, CancellationToken cancellationToken)
    {
        ReadFrom.Add(node);
        return Store.GetAsync(key, cancellationToken);
    }

    public Task<TimeSpan?> GetTimeToLiveAsync(ScanItem item, CancellationToken cancellationToken) => Task.FromResult<TimeSpan?>(null);

    public List<ReplicaReport> Replicas { get; } = [];

    public List<ConnectOptions> Connects { get; } = [];

    public Exception? ConnectFailure { get; set; }

    public string? TransferProblem { get; set; }

    public static ReplicaReport Replica(string node, string role, long term = 3, long commit = 40, long applied = 40) => new("g1", node,
        new ReplicaStatus
        {
            Group = "g1", Node = node, State = "Running", Role = role, Term = term, CommitIndex = commit, AppliedIndex = applied, Leader = "n1",
            LastIndex = 41, FirstIndex = 1, Voters = ["n1", "n2", "n3"],
        },
        null);

    public Task<ICluster> ConnectAsync(ConnectOptions options, CancellationToken cancellationToken)
    {
        Connects.Add(options);
        return ConnectFailure is null ? Task.FromResult<ICluster>(this) : Task.FromException<ICluster>(ConnectFailure);
    }

    public Task<IReadOnlyList<ReplicaReport>> GetReplicasAsync(CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<ReplicaReport>>([.. Replicas]);

    // A replica that names no members has the nodes of its group's reports.
    public Task<ClusterReports> SurveyAsync(CancellationToken cancellationToken) => Task.FromResult(new ClusterReports
    {
        Node = "n1",
        Controller = SurveyedController,
        Nodes = [.. Replicas.Select(static one => one.Node).Distinct()
            .Select(node => new NodeOverview(
                node, "Running", null, null, Surveyed is null ? null : new NodeDetails { Node = node, Autopilot = Surveyed }))],
        Replicas = [.. Replicas.Select(static one => one.Status).OfType<ReplicaStatus>().Select(WithMembers)],
        Failures = [.. Replicas.Where(static one => one.Problem is not null)
            .Select(static one => new FailedCall(one.Node, one.Group, one.Problem!))],
    });

    public ControllerReport SurveyedController { get; set; }

    private ReplicaStatus WithMembers(ReplicaStatus status) => status.Members.Count > 0 ? status : status with
    {
        Members = [.. Replicas.Where(one => one.Group == status.Group)
            .Select(static one => new MemberStatus { Id = 1, Node = one.Node, NodeId = Guid.Empty, Kind = "Voter" })],
    };

    public Task<string?> TransferLeadershipAsync(string group, string node, CancellationToken cancellationToken) =>
        Task.FromResult(TransferProblem);

    public bool IsOperator { get; set; } = true;

    public Task RequireOperatorAsync(CancellationToken cancellationToken) =>
        IsOperator ? Task.CompletedTask : throw new UnauthorizedAccessException("this needs the role operate.");

    public int Captures { get; private set; }

    /// <summary>The last capture's <see cref="FakeStoreReader.LifetimesAhead"/>.</summary>
    public int LifetimesAhead => _capture!.LifetimesAhead;

    public FakeStoreReader LastCapture => _capture!;

    /// <summary>If set, the first capture cannot be read, as after a restart of its node.</summary>
    public TaskCompletionSource? FirstCaptureLost { get; set; }

    public Task<IStoreReader> CaptureAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        Captures++;
        return Task.FromResult<IStoreReader>(_capture = new FakeStoreReader(Store) { IsLost = FirstCaptureLost?.TrySetResult() == true });
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
