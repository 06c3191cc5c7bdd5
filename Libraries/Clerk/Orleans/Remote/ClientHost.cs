using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace Quorleans.Clerk;

/// <summary>The host of an Orleans client that only serves the store. Its start repeats its attempts until it is cancelled.</summary>
/// <param name="configure">Configures the client.</param>
internal sealed class ClientHost(Action<IClientBuilder> configure) : IHost, IAsyncDisposable
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100), LongestPause = TimeSpan.FromSeconds(1);
    private readonly Lock _lock = new();
    private ServiceProvider? _services;
    private bool _isDisposed;

    /// <summary>The start waits for this task before it creates anything.</summary>
    public Task Due { get; init; } = Task.CompletedTask;

    /// <summary>Receives the failure of each attempt.</summary>
    public Action<Exception>? Failed { get; init; }

    /// <inheritdoc/>
    public IServiceProvider Services
    {
        get
        {
            lock (_lock)
            {
                ObjectDisposedException.ThrowIf(_isDisposed && _services is null, this);
                return _services ??= Build();
            }
        }
    }

    /// <inheritdoc/>
    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        await Due.WaitAsync(cancellationToken).ConfigureAwait(false);
        // Orleans ignores the token while it waits for the cluster's manifest.
        foreach (IHostedService service in Services.GetServices<IHostedService>())
            await service.StartAsync(cancellationToken).WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    /// <remarks>It ignores errors: a client cannot disconnect from a node that is down, and gateways detect its end in any case.</remarks>
    public async Task StopAsync(CancellationToken cancellationToken = default)
    {
        foreach (IHostedService service in Services.GetServices<IHostedService>().Reverse())
            await service.StopAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        lock (_lock) _isDisposed = true;
        return _services?.DisposeAsync() ?? ValueTask.CompletedTask;
    }

    /// <inheritdoc/>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    private ServiceProvider Build()
    {
        ServiceCollection services = new();
        services.AddLogging();
        services.AddSingleton<ConnectionWatch>();
        services.AddSingleton<IClusterConnectionStatusObserver, ConnectionWatch>(
            static provider => provider.GetRequiredService<ConnectionWatch>());
        TimeSpan pause = TimeSpan.Zero;
        services.AddOrleansClient(client =>
        {
            // Orleans' defaults take a minute to use a gateway that has returned.
            client.Configure<GatewayOptions>(static options => options.GatewayListRefreshPeriod = GatewayAddresses.Staleness);
            client.Configure<ConnectionOptions>(static options =>
            {
                options.OpenConnectionTimeout = TimeSpan.FromSeconds(2);
                options.ConnectionRetryDelay = TimeSpan.FromMilliseconds(200);
            });
            client.UseConnectionRetryFilter(async (failure, cancellationToken) =>
            {
                Failed?.Invoke(failure);
                if (pause < LongestPause) pause += FirstPause;
                await Task.Delay(pause, cancellationToken).ConfigureAwait(false);
                return true;
            });
            configure(client);
        });
        return services.BuildServiceProvider();
    }
}
