namespace Quorleans.Client;

/// <summary>Reuses the last command's connection if the next command has the same options.</summary>
internal sealed class SharedConnector(IClusterConnector connector) : IClusterConnector, IAsyncDisposable
{
    private ConnectOptions? _options;
    private ICluster? _cluster;

    /// <inheritdoc/>
    public async Task<ICluster> ConnectAsync(ConnectOptions options, CancellationToken cancellationToken)
    {
        if (_cluster is null || _options != options)
        {
            await DisposeAsync();
            _cluster = await connector.ConnectAsync(options, cancellationToken);
            _options = options;
        }

        return new Lease(_cluster);
    }

    /// <inheritdoc/>
    public Task<bool> UsesFallbackAsync(ConnectOptions options, CancellationToken cancellationToken) =>
        connector.UsesFallbackAsync(options, cancellationToken);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        ICluster? cluster = _cluster;
        _cluster = null;
        if (cluster is not null) await cluster.DisposeAsync();
    }

    private sealed class Lease(ICluster cluster) : ICluster
    {
        public Clerk.IClerk Clerk => cluster.Clerk;

        public int MaxValueBytes => cluster.MaxValueBytes;

        public Clerk.ClusterLayout? Layout => cluster.Layout;

        public KeyValue.ShardFunction ShardFunction => cluster.ShardFunction;

        public Task<KeyValue.ShardMap?> FindMapAsync(CancellationToken cancellationToken) => cluster.FindMapAsync(cancellationToken);

        public Task<string?> FindOutageAsync(CancellationToken cancellationToken) => cluster.FindOutageAsync(cancellationToken);

        public Task<Clerk.OperatorReply> OperateAsync(
            string node, Func<Clerk.IOperatorGrain, Task<Clerk.OperatorReply>> call, TimeSpan timeout,
            CancellationToken cancellationToken) => cluster.OperateAsync(node, call, timeout, cancellationToken);

        public Clerk.IGroupAdministrator Members => cluster.Members;

        public Clerk.IJobs Jobs => cluster.Jobs;

        public Clerk.IShardController Shards => cluster.Shards;

        public Task<IReadOnlyList<GrainInterfaces.ShardReport>?> GetShardsAsync(string group, string node, CancellationToken cancellationToken) =>
            cluster.GetShardsAsync(group, node, cancellationToken);

        public Task<Clerk.GetResult> GetFromAsync(string node, byte[] key, CancellationToken cancellationToken) => cluster.GetFromAsync(node, key, cancellationToken);

        public Task<TimeSpan?> GetTimeToLiveAsync(Clerk.ScanItem item, CancellationToken cancellationToken) =>
            cluster.GetTimeToLiveAsync(item, cancellationToken);

        public Task<IReadOnlyList<ReplicaReport>> GetReplicasAsync(CancellationToken cancellationToken) =>
            cluster.GetReplicasAsync(cancellationToken);

        public Task<Hosting.ClusterReports> SurveyAsync(CancellationToken cancellationToken) => cluster.SurveyAsync(cancellationToken);

        public Task<Hosting.ClusterReports> SurveyAsync(TimeSpan answerTimeout, CancellationToken cancellationToken) =>
            cluster.SurveyAsync(answerTimeout, cancellationToken);

        public Hosting.JournalReader OpenJournals(Hosting.ClusterOverview overview) => cluster.OpenJournals(overview);

        public Task<string?> TransferLeadershipAsync(string group, string node, CancellationToken cancellationToken) =>
            cluster.TransferLeadershipAsync(group, node, cancellationToken);

        public Task RequireOperatorAsync(CancellationToken cancellationToken) => cluster.RequireOperatorAsync(cancellationToken);

        public Task<T> AskAutopilotAsync<T>(string node, Func<GrainInterfaces.IAutopilotGrain, Task<T>> call,
            CancellationToken cancellationToken) =>
            cluster.AskAutopilotAsync(node, call, cancellationToken);

        public Task<IStoreReader> CaptureAsync(TimeSpan timeout, CancellationToken cancellationToken) => cluster.CaptureAsync(timeout, cancellationToken);

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
