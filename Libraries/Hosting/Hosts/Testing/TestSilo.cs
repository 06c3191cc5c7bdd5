using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>
/// A silo of one of Orleans' test clusters (docs/internals/decisions/0058-test-clusters.md). It gets its node from <see cref="TestNodes"/>,
/// and lets <see cref="TestVoters"/> work at the end of its start and before its graceful stop.
/// </summary>
internal sealed partial class TestSilo(IServiceProvider services, ILogger<TestSilo> logger) : IHostedLifecycleService, IDisposable
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(60), StopTimeout = TimeSpan.FromSeconds(15);
    private volatile NodeHost? _host;
    private volatile bool _isRunning, _isCutOff;
    private int? _port;

    /// <summary>The nodes of its cluster; null if the silo is in no test cluster, or its settings name the nodes.</summary>
    public TestNodes? Cluster { get; private set; }

    /// <summary>Its node, if it has a <see cref="Cluster"/>.</summary>
    public TestNode Node { get; private set; } = null!;

    /// <summary>Its services.</summary>
    public IServiceProvider Services => services;

    /// <summary>The host of its node, once the silo has begun to start.</summary>
    public NodeHost Host => _host ?? throw new InvalidOperationException("The silo has not begun to start.");

    /// <summary>Whether its node's log and replicas are open.</summary>
    public bool IsOpen => _host?.Service is not null;

    /// <summary>Whether a test has isolated or crashed it.</summary>
    public bool IsCutOff { get => _isCutOff; set => _isCutOff = value; }

    /// <summary>Whether it has started, does not stop, and reaches the others.</summary>
    public bool IsConnected => _isRunning && !_isCutOff && !Host.HasEnded;

    /// <summary>The map of shards in its replica of the controller; null if it has none.</summary>
    public ShardMap? Map => Host.Service?.LocalMap;

    /// <summary>Registers it, and the services of the package Quorleans.Testing. A process without TestingHost gets nothing.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (!AppDomain.CurrentDomain.GetAssemblies().Any(static one => one.GetName().Name == OrleansPrivates.TestingHost)) return;
        services.AddSingleton<TestSilo>();
        // A request for a single hosted service gets the last one, which must stay that of the application.
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(static provider => provider.GetRequiredService<TestSilo>()));
        Type.GetType("Quorleans.Testing.SiloFaults, Quorleans.Testing")?.GetMethod(nameof(AddTo))!.Invoke(null, [services]);
    }

    /// <summary>Sets the node and its port. Each <c>IOptionsMonitor</c> repeats the call, and gets the same values.</summary>
    /// <param name="isTemporary">Whether the test has left the choice of the data directory to us.</param>
    public void Configure(QuorleansOptions options, bool isTemporary)
    {
        if (Cluster is null && !TryClaim(options)) return;
        if (isTemporary && !options.Sets.Port) options.Port = _port ??= Cluster!.ClaimPort(Node);
        else options.SharesPort = options.Node is null;
        options.Node = Node.Name;
        if (isTemporary) UseSmallSegments(options);
    }

    /// <inheritdoc/>
    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        _host = services.GetRequiredService<NodeHost>();
        if (Cluster is not { InitialSilos: > 0 } cluster || Node.Number == 0) return;
        if (services.GetRequiredService<NodeFolders>().HasData(Node.Name)) return;

        // Whichever node opens first creates the store. That must be the first silo's.
        await RunAsync("the first silo has opened the store", StartTimeout, WaitForStoreAsync, cancellationToken).ConfigureAwait(false);

        async Task WaitForStoreAsync(CancellationToken limit)
        {
            while (!cluster.Silos.Any(static silo => silo.IsOpen)) await Task.Delay(TestVoters.Pause, limit).ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    public Task StartedAsync(CancellationToken cancellationToken)
    {
        if (Cluster is not { } cluster) return Task.CompletedTask;
        cluster.History[services.GetRequiredService<ILocalSiloDetails>().SiloAddress] = Node;
        _isRunning = true;
        return RunAsync("the first nodes have their votes", StartTimeout, new TestVoters(cluster, this).GrowAsync, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        // Orleans kills a silo by stopping it with a cancelled token.
        if (IsConnected && !cancellationToken.IsCancellationRequested)
        {
            TestVoters voters = new(Cluster!, this);
            await RunAsync("the store can spare it", StopTimeout, voters.HandOverAsync, cancellationToken).ConfigureAwait(false);
        }

        MarkStopping();
    }

    /// <summary>Keeps other silos from counting on this one's vote.</summary>
    public void MarkStopping() => _isRunning = false;

    /// <inheritdoc/>
    public Task StoppedAsync(CancellationToken cancellationToken)
    {
        Dispose();
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        MarkStopping();
        Cluster?.Release(this);
    }

    Task IHostedService.StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    Task IHostedService.StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // A node allocates two segments of its log at once, and temporary folders stay until the process ends. With the default size, a
    // hundred tests of three silos would fill 10 GB.
    private static void UseSmallSegments(QuorleansOptions options)
    {
        var ofTest = options.ConfigureNode ?? (static node => node);
        options.ConfigureNode = node => ofTest(node with { LogSegmentBytes = 1 << 20 });
    }

    private bool TryClaim(QuorleansOptions options)
    {
        if (TestClusterInfo.Find(services) is not { } info) return false;
        using NodeFolders folders = ApplicationPlan.MakeFolders(options, services.GetService<IHostEnvironment>());
        if (TestNodes.Open(info, folders) is not { } cluster) return false;
        Cluster = cluster;
        Node = cluster.Claim(this, info.SiloNumber, options.Node);
        return true;
    }

    // A test may have broken its cluster on purpose, so a timeout fails neither the start nor the stop.
    private async Task RunAsync(string goal, TimeSpan timeout, Func<CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(timeout);
        try
        {
            await work(limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            LogGaveUp(logger, Node.Name, goal);
        }
    }

    [LoggerMessage(430, LogLevel.Warning, "Node {Node} of a test cluster has given up waiting until {Goal}.")]
    private static partial void LogGaveUp(ILogger logger, string node, string goal);
}
