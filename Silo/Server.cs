using System.Diagnostics;
using System.Net;
using Orleans.Dashboard;
using Quorleans.Grains.Raft;
using Quorleans.Hosting;
using Quorleans.Raft.Storage;

namespace Quorleans.Silo;

/// <summary>Runs an embedded cluster, or one node of a cluster of processes, with its web pages until it is told to stop.</summary>
internal static class Server
{
    /// <summary>The timeout of a graceful stop. The rest of the process then ends abruptly.</summary>
    public static TimeSpan StopTimeout { get; } = TimeSpan.FromSeconds(20);

    /// <summary>Runs.</summary>
    /// <param name="commandLine">Applies the command line to the configured options.</param>
    /// <param name="stop">Ends it gracefully, also while it starts.</param>
    /// <param name="error">Receives the reason if it cannot start; null for standard error.</param>
    /// <returns>The exit status.</returns>
    public static async Task<int> RunAsync(Func<ServerOptions, ServerOptions> commandLine, CancellationToken stop, TextWriter? error = null)
    {
        WebApplicationBuilder builder;
        ServerOptions options;
        try
        {
            builder = ServerConfiguration.CreateBuilder();
            options = commandLine(ServerConfiguration.ReadOptions(builder.Configuration));
            if (options.Data.StartsWith('~')) options = options with { Data = HomeFolder.Expand(options.Data, Environment.CurrentDirectory) };
        }
        catch (ClusterException e)
        {
            return await FailAsync(ExitStatus.Usage, e.Message, error);
        }

        if (options.Check() is { } problem) return await FailAsync(ExitStatus.Usage, problem, error);
        ServerLogging.Configure(builder.Logging, builder.Configuration, options.Verbose);
        using IdleMemory memory = new();
        try
        {
            return options.Config is null ? await RunAsync(builder, options, stop) : await NodeServer.RunAsync(builder, options, stop);
        }
        catch (Exception e) when (stop.IsCancellationRequested && IsCancellation(e))
        {
            return await StoppedAsync();
        }
        catch (Exception e) when (Describe(e, options) is { } message)
        {
            return await FailAsync(StatusOf(e), message, error);
        }
    }

    // Orleans throws its own exception for a start that is cancelled between two stages.
    private static bool IsCancellation(Exception error) => error switch
    {
        OperationCanceledException or OrleansLifecycleCanceledException => true,
        ClusterException { InnerException: { } cause } => IsCancellation(cause),
        _ => false,
    };

    private static int StatusOf(Exception error) => (error as ClusterException)?.Error switch
    {
        ClusterError.Configuration or ClusterError.UnknownNode => ExitStatus.Usage,
        ClusterError.Removed => ExitStatus.Removed,
        _ => ExitStatus.Failed,
    };

    private static async Task<int> RunAsync(WebApplicationBuilder builder, ServerOptions options, CancellationToken stop)
    {
        long start = Stopwatch.GetTimestamp();
        await using var cluster = new EmbeddedCluster(new EmbeddedClusterOptions
        {
            DataDirectory = Path.GetFullPath(options.Data),
            Nodes = options.Nodes,
            Replicas = options.Replicas,
            SiloPort = options.SiloPort,
            GatewayPort = options.GatewayPort,
            MemoryBudgetBytes = options.MemoryBudgetBytes,
            MapReduce = options.MapReduce,
            Backup = options.Backup,
            ConfigureNode = options.Configure,
            ConfigureLogging = logging => ServerLogging.Configure(logging, builder.Configuration, options.Verbose),
            ConfigureSilo = (_, silo) =>
            {
                if (options.Dashboard) silo.AddDashboard();
            },
        });
        await using WebApplication app = ServerWeb.Build(builder, options, cluster);
        LoopbackPorts.RequireFree(IPAddress.Loopback, options.Http, "The HTTP server (--http)");
        // Start the cluster first, because the web application's Orleans client needs a gateway.
        await cluster.StartAsync(stop);
        await app.StartAsync(stop);
        await Console.Out.WriteLineAsync(Greeting(options, cluster, Stopwatch.GetElapsedTime(start)));

        await app.WaitForShutdownAsync(stop);
        using var timeout = new CancellationTokenSource(StopTimeout);
        await app.StopAsync(timeout.Token);
        await cluster.StopAsync(timeout.Token);
        return await StoppedAsync();
    }

    /// <summary>Prints the last message.</summary>
    public static async Task<int> StoppedAsync()
    {
        await Console.Out.WriteLineAsync("Stopped.");
        return ExitStatus.Stopped;
    }

    /// <summary>Says where the data is, and whether this start created the store.</summary>
    /// <param name="path">The data directory.</param>
    /// <param name="nodes">The nodes that keep their data in it.</param>
    public static string DescribeData(string path, IReadOnlyList<NodeService?> nodes) =>
        !nodes.All(static node => node is { IsNew: true }) ? $"{path} (opened the existing store)"
        : nodes.Any(static node => node!.IsFounder) ? $"{path} (created a new store)"
        : $"{path} (joined the existing store)";

    private static string? Describe(Exception error, ServerOptions options) => error switch
    {
        ClusterException or NodeDirectoryException or DiskException => error.Message,
        IOException { InnerException: Microsoft.AspNetCore.Connections.AddressInUseException } =>
            options.Config is null ? $"cannot listen on {IPAddress.Loopback}:{options.Http}: the port is in use. Stop the program that uses it, or choose another port with --http." : error.Message,
        _ => null,
    };

    private static async Task<int> FailAsync(int status, string message, TextWriter? error)
    {
        await (error ?? Console.Error).WriteLineAsync($"quorleans: {message}");
        return status;
    }

    private static string Greeting(ServerOptions options, EmbeddedCluster cluster, TimeSpan took)
    {
        string dashboard = options.Dashboard ? $"http://127.0.0.1:{options.Http}/dashboard" : "off";
        IEnumerable<NodeService?> nodes = cluster.Nodes.Select(node => cluster.GetServices(node.Node)?.GetService<NodeService>());
        bool isInCheckout = File.Exists(Path.Combine(AppContext.BaseDirectory, "../../../../Client/Quorleans.Client.csproj"));
        string cli = isInCheckout ? "dotnet run -c Release --project Client --" : "quorleans";
        return FormattableString.Invariant($"""
            Quorleans is up: {cluster.Nodes.Count} nodes in {took.TotalSeconds:F1} s.
              clients    {string.Join(", ", cluster.Gateways)}
              dashboard  {dashboard}
              health     http://127.0.0.1:{options.Http}/readyz
              data       {DescribeData(cluster.Options.DataDirectory, [.. nodes])}
            Try in another terminal:  {cli} put hello world
            Stop with Ctrl+C.
            """);
    }
}
