using System.Net;
using System.Text;
using Microsoft.Extensions.Hosting;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;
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
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly SharedConnector _connector = new(new OrleansConnector());
    private readonly int _port = Ports.FindRun(6);
    private readonly string _secret = Convert.ToBase64String(System.Security.Cryptography.RandomNumberGenerator.GetBytes(32));
    private readonly MemoryStream _out = new();
    private readonly StringWriter _error = new();
    private readonly ClientOutput _output;
    private readonly ClientApplication _cli;
    private Func<Task> _stop = static () => Task.CompletedTask;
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

    public string Folder => _folder.Path;

    public string Gateway => FormattableString.Invariant($"127.0.0.1:{_port}");

    public string Secret => _secret;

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
        await File.WriteAllTextAsync(secretFile, _secret, cancel);
        _options = ["--gateway", Gateway, "--timeout", "120"];
        if (host != Hosts.Application) _options = [.. _options, "--secret-file", secretFile];
        ArchiveOptions? archive = HasArchive ? new(Path.Combine(Folder, "archive")) : null;
        BackupOptions backup = new() { Folder = Path.Combine(Folder, "backups") };
        if (host == Hosts.Application)
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ContentRootPath = Folder });
            builder.Configuration["Orleans:Quorleans:Backup:Folder"] = "backups";
            if (archive is not null) builder.Configuration["Orleans:Quorleans:Archive"] = archive.Location;
            builder.UseOrleans(silo => silo.ConfigureEndpoints(IPAddress.Loopback, _port + 2, _port)
                .UseQuorleans(options => (options.MapReduce, options.Port) = (RunsTasks ? new MapReduceOptions() : null, _port + 3)));
            IHost application = builder.Build();
            await application.StartAsync(cancel);
            Task running = application.WaitForShutdownAsync(CancellationToken.None);
            _stop = async () =>
            {
                ((IHostApplicationLifetime)application.Services.GetService(typeof(IHostApplicationLifetime))!).StopApplication();
                await running;
                await ((IAsyncDisposable)application).DisposeAsync();
            };
        }
        else if (host == Hosts.Embedded)
        {
            EmbeddedCluster cluster = new(Change(new EmbeddedClusterOptions
            {
                DataDirectory = Path.Combine(Folder, "data"), Nodes = 2, Replicas = 1, GatewayPort = _port, SiloPort = _port + 2,
                RestartEvictedNodes = false,
                Secret = _secret, Backup = backup, Archive = archive,
            }));
            _stop = () => cluster.DisposeAsync().AsTask();
            await cluster.StartAsync(cancel);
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
            _stop = () => node.DisposeAsync().AsTask();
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
        await _stop();
        _output.Dispose();
        await _error.DisposeAsync();
        await _out.DisposeAsync();
        _folder.Dispose();
    }
}
