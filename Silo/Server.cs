using System.Diagnostics;
using System.Net;
using Orleans.Dashboard;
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
            return await RunAsync(builder, options, stop);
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
        await using INodeControl nodes = options.Config is null
            ? CreateCluster(builder, options)
            : await CreateNodeAsync(builder, options, stop);
        NodeProcess? process = nodes as NodeProcess;
        if (process?.Node is { } at) LoopbackPorts.RequireFree(at.Address, at.Http, $"The HTTP server of node '{at.Name}'");
        else LoopbackPorts.RequireFree(IPAddress.Loopback, options.Http, "The HTTP server (--http)");

        // While a single node waits for others, its pages name them. The pages of a whole cluster have a client, which needs a gateway.
        Task starting = process is null ? Task.CompletedTask : Task.Run(() => nodes.StartAsync(stop), CancellationToken.None);
        await using WebApplication app = ServerWeb.Build(builder, options, nodes);
        if (process is null) await nodes.StartAsync(stop);
        await app.StartAsync(stop);
        // The disk may fail while the node waits.
        if (process is not null && await Task.WhenAny(starting, process.Ended) != starting) return await NodeExit.EndAsync(process);
        await starting;
        await Console.Out.WriteLineAsync(Banner.Of(nodes, options, Stopwatch.GetElapsedTime(start)), CancellationToken.None);

        if (process is not null) return await NodeExit.WaitAsync(process, app, stop);
        await app.WaitForShutdownAsync(stop);
        using var timeout = new CancellationTokenSource(StopTimeout);
        await app.StopAsync(timeout.Token);
        await nodes.StopAsync(timeout.Token);
        return await StoppedAsync();
    }

    private static EmbeddedCluster CreateCluster(WebApplicationBuilder builder, ServerOptions options) => new(new EmbeddedClusterOptions
    {
        DataDirectory = Path.GetFullPath(options.Data),
        Nodes = options.Nodes,
        Replicas = options.Replicas,
        SiloPort = options.SiloPort,
        GatewayPort = options.GatewayPort,
        MemoryBudgetBytes = options.MemoryBudgetBytes,
        MapReduce = options.MapReduce,
        Backup = options.Backup, Archive = options.ReadArchive(),
        ConfigureNode = options.Configure,
        ConfigureLogging = NodeLogging(builder, options),
        ConfigureSilo = (_, silo) =>
        {
            if (options.Dashboard) silo.AddDashboard();
        },
    });

    /// <summary>Creates the node of <c>--config</c> and <c>--node</c>, without starting it.</summary>
    /// <exception cref="ClusterException">The configuration is wrong.</exception>
    public static async Task<NodeProcess> CreateNodeAsync(WebApplicationBuilder builder, ServerOptions options, CancellationToken stop) =>
        new(new NodeProcessOptions
        {
            Configuration = await NodeRegistry.FindAsync(ClusterConfigurationFile.Read(options.Config!), options.Node!, stop),
            Node = options.Node!,
            MapReduce = options.MapReduce,
            Backup = options.Backup, Archive = options.ReadArchive(),
            AllowsInsecure = options.Insecure, StopWait = options.StopWait,
            ConfigureNode = options.Configure,
            ConfigureLogging = NodeLogging(builder, options),
            ConfigureSilo = silo =>
            {
                // An idle node would spend more time on these statistics than on its own work.
                if (options.Dashboard) silo.AddDashboard(static dashboard => dashboard.CounterUpdateIntervalMs = 5000);
                // This silo hosts the dashboard, which would otherwise get each of its messages twice.
                silo.ConfigureLogging(static logging => logging.AddFilter<DashboardLogRelay>(category: null, LogLevel.None));
            },
        });

    private static Action<ILoggingBuilder> NodeLogging(WebApplicationBuilder builder, ServerOptions options)
    {
        DashboardLogRelay relay = new();
        builder.Services.AddSingleton(relay);
        return logging =>
        {
            ServerLogging.Configure(logging, builder.Configuration, options.Verbose);
            logging.AddProvider(relay);
        };
    }

    /// <summary>Prints the last message.</summary>
    public static async Task<int> StoppedAsync()
    {
        await Console.Out.WriteLineAsync("Stopped.");
        return ExitStatus.Stopped;
    }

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
}
