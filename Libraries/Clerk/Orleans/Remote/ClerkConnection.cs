using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Quorleans.Hosting;

namespace Quorleans.Clerk;

/// <summary>
/// A Clerk for an application that has no Orleans client, or whose own Orleans is another cluster. It connects in the background at its
/// first use, and again whenever the connection is lost.
/// </summary>
internal sealed class ClerkConnection : IAsyncDisposable, IDisposable
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(2);
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _connected = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ClusterConnector _connector;
    private readonly Lazy<Task<IClerk>> _opened;
    private IHost? _host;
    private int _isDisposed;

    /// <summary>Prepares the connection.</summary>
    /// <param name="options">The options.</param>
    /// <param name="time">The Clerk's clock.</param>
    /// <param name="loggers">The application's logs, or null.</param>
    /// <param name="inherited">The application's secret, for options with neither a secret nor certificate files.</param>
    /// <param name="clerk">The Clerk's options, if they differ from those in <paramref name="options"/>.</param>
    /// <exception cref="ArgumentException">An address is wrong.</exception>
    /// <exception cref="ClusterException">The secret or a certificate is wrong.</exception>
    public ClerkConnection(
        ClerkConnectionOptions options, TimeProvider time, ILoggerFactory? loggers,
        (ClusterSecret? Secret, TlsMode Mode) inherited = default, ClerkOptions? clerk = null)
    {
        clerk ??= options.Clerk;
        GatewayAddresses gateways = new(options.Gateways);
        ClientSecurity security = options.OpenSecurity(inherited);
        Directory = new LearnedDirectory(gateways, security);
        _connector = new ClusterConnector(gateways, security, client =>
        {
            client.Services.AddSingleton(time);
            if (loggers is not null) client.Services.AddSingleton(loggers);
            if (Owner is { } owner) client.Services.AddSingleton(owner);
            client.Configure<ClusterOptions>(ids => (ids.ClusterId, ids.ServiceId) = (options.ClusterId, options.ServiceId));
            client.UseCluster(_ => Directory, security.NeedsLogin);
        })
        {
            TlsRemedy = $"Set the connection's option {nameof(options.Secret)} or {nameof(options.Tls)}",
        };
        _opened = new Lazy<Task<IClerk>>(() => Task.Run(() => OpenAsync(clerk.Copy())));
        Clerk = new DeferredClerk(_opened, clerk.OperationTimeout, time, () => Explain(options));
    }

    /// <summary>The silo whose eviction ends the Clerk's writes; null if there is none.</summary>
    public ClerkOwner? Owner { get; init; }

    /// <summary>The Clerk. Its operations wait for the connection.</summary>
    public IClerk Clerk { get; }

    /// <summary>The client's knowledge of the cluster.</summary>
    public LearnedDirectory Directory { get; }

    /// <summary>The services of the Orleans client; null until it is connected.</summary>
    public IServiceProvider? Services => _host?.Services;

    /// <summary>Completes when <see cref="Services"/> is set. It does not open the connection.</summary>
    public Task Connected => _connected.Task;

    /// <summary>Why the attempts to connect have failed, or null while that is unknown.</summary>
    public string? Cause => _connector.Cause;

    /// <summary>Begins to connect, unless an operation has done that.</summary>
    public void Open() => _ = _opened.Value;

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0) return;
        await _stopping.CancelAsync().ConfigureAwait(false);
        if (_opened.IsValueCreated) await ((Task)_opened.Value).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_host is not { } host) return;
        using CancellationTokenSource limit = new(StopTimeout);
        await host.StopAsync(limit.Token).ConfigureAwait(false);
        await ((IAsyncDisposable)host).DisposeAsync().ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public void Dispose() => Task.Run(async () => await DisposeAsync().ConfigureAwait(false)).GetAwaiter().GetResult();

    private string Explain(ClerkConnectionOptions options) =>
        $"No silo could be reached through {string.Join(", ", options.Gateways)} with the ClusterId '{options.ClusterId}'"
        + (Cause is { } cause ? $": {cause}" : "") + ". Check the addresses, the ClusterId, and whether the silos run.";

    private async Task<IClerk> OpenAsync(ClerkOptions options)
    {
        // The client's loops outlive the request whose operation opens it.
        Activity.Current = null;
        _host = await _connector.ConnectAsync(TimeSpan.MaxValue, _stopping.Token).ConfigureAwait(false);
        options.Controller ??= KeyValue.GroupNames.Controller;
        Directory.Complete(options);
        _connected.SetResult();
        return _host.Services.CreateQuorleansClerk(options);
    }
}
