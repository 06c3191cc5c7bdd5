using System.Net;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Client.Tests;

/// <summary>The kinds of hosts that the CLI may find behind a gateway.</summary>
[Flags]
public enum Hosts
{
    None = 0,

    /// <summary>An application with one node and without TLS.</summary>
    Application = 1,

    /// <summary>An embedded cluster with a secret. Its second node has no replicas.</summary>
    Embedded = 2,

    /// <summary>A cluster of processes with one node, a secret and users.</summary>
    Process = 4,

    All = Application | Embedded | Process,
}

/// <summary>A real cluster with scheduled backups, and a CLI that knows one gateway of it and has no way to call an HTTP port.</summary>
internal sealed class GatewayCluster : IClusterConnector, IAsyncDisposable
{
    private readonly ApplicationSilos _silos = new(1);
    private readonly SharedConnector _connector = new(new OrleansConnector());
    private readonly int _port = Ports.FindRun(6);
    private readonly MemoryStream _out = new();
    private readonly StringWriter _error = new();
    private readonly ClientOutput _output;
    private readonly ClientApplication _cli;
    private IAsyncDisposable? _nodes;
    private Task _stopping = Task.CompletedTask;
    private string[] _options = [];

    public GatewayCluster()
    {
        _output = new ClientOutput(_out, _error, isTerminal: false);
        _cli = new ClientApplication(new ClientContext
        {
            Output = _output, Connector = this,
            NodeAdmin = static _ => throw new InvalidOperationException("The command calls an HTTP port."),
            DemoCluster = static () => throw new NotSupportedException(),
        });
    }

    public bool HasArchive { get; init; }

    public string Folder => _silos.Folder;

    public string Gateway => FormattableString.Invariant($"127.0.0.1:{_port}");

    public string Secret => _silos.Secret;

    /// <summary>Whether the silo of <see cref="Hosts.Application"/> has the option <c>MapReduce</c>.</summary>
    public bool RunsTasks { get; init; } = true;

    /// <summary>Changes the options of <see cref="Hosts.Embedded"/>.</summary>
    public Func<EmbeddedClusterOptions, EmbeddedClusterOptions> Change { get; init; } = static options => options;

    /// <summary>The user, which the real CLI takes from its environment.</summary>
    public ClusterCredentials? User { get; set; }

    /// <summary>The options of the last connection.</summary>
    public ConnectOptions? Connected { get; private set; }

    public async Task StartAsync(Hosts host, CancellationToken cancel)
    {
        string secretFile = Path.Combine(Folder, "secret");
        await File.WriteAllTextAsync(secretFile, Secret, cancel);
        _options = ["--gateway", Gateway, "--timeout", "120"];
        if (host != Hosts.Application) _options = [.. _options, "--secret-file", secretFile];
        ArchiveOptions? archive = HasArchive ? new(Path.Combine(Folder, "archive")) : null;
        BackupOptions backup = new() { Folder = Path.Combine(Folder, "backups") };
        if (host == Hosts.Application)
        {
            _silos.Settings["Orleans:Quorleans:Backup:Folder"] = "backups";
            if (archive is not null) _silos.Settings["Orleans:Quorleans:Archive"] = archive.Location;
            await _silos.DeployAsync(0, silo => silo.ConfigureEndpoints(IPAddress.Loopback, _port + 2, _port)
                .Configure<ClerkOptions>(static clerk => clerk.OperationTimeout = new ClerkOptions().OperationTimeout)
                .UseQuorleans(options => (options.MapReduce, options.Port) = (RunsTasks ? new MapReduceOptions() : null, _port + 3)));

            // `node stop` only asks the application to end.
            _silos.ServicesOf(0).GetRequiredService<IHostApplicationLifetime>().ApplicationStopping
                .Register(() => _stopping = Task.Run(() => _silos.StopAsync(0), CancellationToken.None));
        }
        else if (host == Hosts.Embedded)
        {
            RunningCluster running = new(options => Change(options with
            {
                DataDirectory = Path.Combine(Folder, "data"), Nodes = 2, Replicas = 1, GatewayPort = _port, SiloPort = _port + 2,
                Secret = Secret, Backup = backup, Archive = archive,
            }));
            _nodes = running;
            await running.Cluster.StartAsync(cancel);
        }
        else
        {
            string config = Path.Combine(Folder, "cluster.json");
            await File.WriteAllTextAsync(config, FormattableString.Invariant($$"""
                { "cluster": "kv", "secretFile": "secret", "users": true,
                  "nodes": [{ "name": "n1", "gateway": {{_port}}, "silo": {{_port + 1}}, "http": {{_port + 2}}, "peer": {{_port + 3}} }] }
                """), cancel);
            NodeProcess node = new(new()
            {
                Configuration = ClusterConfigurationFile.Read(config), Node = "n1", Backup = backup, Archive = archive,
            });
            _nodes = node;
            await node.StartAsync(cancel);
        }
    }

    /// <summary>Runs a command line.</summary>
    /// <returns>Its exit status, and its standard output and error.</returns>
    public async Task<(int Status, string Text)> RunAsync(string line)
    {
        _out.SetLength(0);
        _error.GetStringBuilder().Clear();
        int status = await _cli.RunCommandAsync([.. _options, .. line.Split(' ')], Interrupts.None());
        await _output.Out.FlushAsync();
        return (status, Encoding.UTF8.GetString(_out.ToArray()) + _error);
    }

    /// <summary>Runs a command line that must succeed, and returns its text.</summary>
    public async Task<string> SucceedAsync(string line)
    {
        (int status, string text) = await RunAsync(line);
        Assert.True(status == ExitCode.Ok, $"{line} ended with {status}: {text}");
        return text;
    }

    public Task<ICluster> ConnectAsync(ConnectOptions options, CancellationToken cancellationToken) =>
        _connector.ConnectAsync(Connected = options with { Security = options.Security with { Credentials = User } }, cancellationToken);

    public async ValueTask DisposeAsync()
    {
        await _connector.DisposeAsync();
        if (_nodes is not null) await _nodes.DisposeAsync();
        await _stopping;
        await _silos.DisposeAsync();
        _output.Dispose();
        await _error.DisposeAsync();
        await _out.DisposeAsync();
    }
}
