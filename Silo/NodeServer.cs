using System.Diagnostics;
using Orleans.Dashboard;
using Quorleans.Hosting;

namespace Quorleans.Silo;

/// <summary>Runs one node of a cluster of processes with its web pages until it is told to stop, or Orleans evicts it.</summary>
internal static class NodeServer
{
    // For services that ignore the cancellation at the end of the timeout.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    /// <summary>Runs.</summary>
    /// <param name="builder">The web application's.</param>
    /// <param name="options">The options of the process.</param>
    /// <param name="stop">Ends it gracefully, also while it starts.</param>
    /// <returns>The exit status.</returns>
    /// <exception cref="ClusterException">The configuration is wrong, or the node cannot start.</exception>
    public static async Task<int> RunAsync(WebApplicationBuilder builder, ServerOptions options, CancellationToken stop)
    {
        long start = Stopwatch.GetTimestamp();
        await using NodeProcess node = await CreateAsync(builder, options, stop);
        LoopbackPorts.RequireFree(node.Node.Address, node.Node.Http, $"The HTTP server of node '{node.Node.Name}'");
        // Start both at once: while the node waits for others, its pages name them.
        Task starting = Task.Run(() => node.StartAsync(stop), CancellationToken.None);
        await using WebApplication app = NodeWeb.Build(builder, options, node);
        await app.StartAsync(stop);
        // The disk may fail while the node waits for others.
        if (await Task.WhenAny(starting, node.Ended) != starting) return await EndAsync(node);
        await starting;
        await Console.Out.WriteLineAsync(Greeting(options, node, Stopwatch.GetElapsedTime(start)));

        TaskCompletionSource told = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using (stop.Register(told.SetResult)) await Task.WhenAny(told.Task, node.Ended);
        int status = node.Ended.IsCompletedSuccessfully ? await EndAsync(node) : ExitStatus.Stopped;
        using CancellationTokenSource timeout = new(Server.StopTimeout);
        Task stopping = StopAsync(node, app, timeout.Token);
        // A silo that learns during its stop that the others declared it dead does not stop by itself.
        if (await Task.WhenAny(stopping, node.Ended) != stopping && (await node.Ended).State != NodeState.Stopped) status = await EndAsync(node);
        if (await Task.WhenAny(stopping, Task.Delay(Server.StopTimeout + Grace, CancellationToken.None)) != stopping)
        {
            await Console.Error.WriteLineAsync($"quorleans: node '{node.Node.Name}' did not stop within {Server.StopTimeout.TotalSeconds:F0} s, so the process ends now. All acknowledged writes are on its disk.");
            Environment.Exit(status);
        }

        await stopping;
        return status == ExitStatus.Stopped ? await Server.StoppedAsync() : status;
    }

    /// <summary>Creates the node without starting it.</summary>
    /// <exception cref="ClusterException">The configuration is wrong.</exception>
    internal static async Task<NodeProcess> CreateAsync(WebApplicationBuilder builder, ServerOptions options, CancellationToken stop)
    {
        ClusterConfiguration configuration = await NodeRegistry.FindAsync(ClusterConfigurationFile.Read(options.Config!), options.Node!, stop);
        return new NodeProcess(new NodeProcessOptions
        {
            Configuration = configuration,
            Node = options.Node!,
            MapReduce = options.MapReduce,
            Backup = options.Backup,
            AllowsInsecure = options.Insecure,
            ConfigureNode = options.Configure,
            ConfigureLogging = logging => ServerLogging.Configure(logging, builder.Configuration, options.Verbose),
            ConfigureSilo = silo =>
            {
                // An idle node would spend more time on these statistics than on its own work.
                if (options.Dashboard) silo.AddDashboard(static dashboard => dashboard.CounterUpdateIntervalMs = 5000);
            },
        });
    }

    private static async Task StopAsync(NodeProcess node, WebApplication app, CancellationToken cancellation)
    {
        await node.StopAsync(cancellation);
        await app.StopAsync(cancellation);
    }

    // Exit immediately after an eviction. Waiting would delay the restarted silo.
    private static async Task<int> EndAsync(NodeProcess node)
    {
        NodeEnd end = await node.Ended;
        switch (end.State)
        {
            case NodeState.Evicted:
                await Console.Error.WriteLineAsync($"quorleans: Orleans has evicted the silo of node '{node.Node.Name}': {end.Reason} The process ends with status {ExitStatus.Evicted} (evicted); start it again.");
                Environment.Exit(ExitStatus.Evicted);
                break;
            case NodeState.Failed when end.EndsProcess:
                await Console.Error.WriteLineAsync($"quorleans: {end.Reason}");
                Environment.Exit(ExitStatus.Failed);
                break;
            case NodeState.Failed:
                await Console.Error.WriteLineAsync($"quorleans: {end.Reason} The process ends with status {ExitStatus.DiskFailed} (disk failed). Look at the disk; then start it again, or give the node an empty directory and replace its members: node replace {node.Node.Name}");
                Environment.Exit(ExitStatus.DiskFailed);
                break;
            case NodeState.Removed:
                await Console.Error.WriteLineAsync($"quorleans: {end.Reason} The process ends with status {ExitStatus.Removed} (removed).");
                return ExitStatus.Removed;
            default: break;
        }

        return ExitStatus.Stopped;
    }

    private static string Greeting(ServerOptions options, NodeProcess node, TimeSpan took)
    {
        string trust = node.Certificates is { AcceptsPlain: false } || System.Net.IPAddress.IsLoopback(node.Node.Address) ? "" : FormattableString.Invariant($"\n  caution    its ports at {node.Node.Address} have no TLS and no passwords: use them in a trusted network only");
        string dashboard = options.Dashboard ? $"{node.Node.HttpUri}dashboard" : "off";
        return FormattableString.Invariant($"""
            Quorleans node {node.Node.Name} is up in {took.TotalSeconds:F1} s.
              clients    {node.Node.GatewayEndPoint}
              dashboard  {dashboard}
              health     {node.Node.HttpUri}readyz
              data       {Server.DescribeData(node.Node.Data, [node.Service])}{trust}
            Stop with Ctrl+C.
            """);
    }
}
