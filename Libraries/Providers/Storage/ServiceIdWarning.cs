using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration.Overrides;
using Quorleans.Clerk;

namespace Quorleans.Providers.Storage;

/// <summary>
/// Warns if the store has grain states, but none for this silo's service id. The id is part of each key, so all states seem lost after it
/// has changed. The check reads the first key of two ranges, and does not delay the start.
/// </summary>
/// <param name="services">The silo's services.</param>
/// <param name="logger">Receives the warning.</param>
internal sealed partial class ServiceIdWarning(IServiceProvider services, ILogger<ServiceIdWarning> logger)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private const int Attempts = 6;
    private readonly CancellationTokenSource _stopping = new();
    private Task _checking = Task.CompletedTask;

    /// <summary>Adds the check of a grain storage provider.</summary>
    public static void Add(IServiceCollection services, string provider)
    {
        if (!services.Any(static service => service.ServiceType == typeof(Provider)))
            services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, ServiceIdWarning>();
        services.AddSingleton(new Provider(provider));
    }

    /// <summary>Finds a service id with states, if the given one has none.</summary>
    /// <param name="clerk">The store.</param>
    /// <param name="keys">The keys of the own service.</param>
    /// <param name="cancellationToken">Cancels the reads.</param>
    /// <returns>The other id, or null.</returns>
    public static async Task<string?> FindOtherAsync(IClerk clerk, StateKeys keys, CancellationToken cancellationToken)
    {
        ReadOnlyMemory<byte> own = keys.ServicePrefix, all = own[..(own.Span.IndexOf((byte)'{') + 1)];
        if (await FindFirstAsync(own).ConfigureAwait(false) is not null) return null;
        // A grain of this service may have written its first state since.
        if (await FindFirstAsync(all).ConfigureAwait(false) is not { } key || key.Span.StartsWith(own.Span)) return null;
        return Uri.UnescapeDataString(Encoding.ASCII.GetString(key.Span[all.Length..]).Split('/')[0]);

        async Task<ReadOnlyMemory<byte>?> FindFirstAsync(ReadOnlyMemory<byte> prefix)
        {
            ScanPage page = new([], null);
            do
            {
                ScanRequest request = new() { Prefix = prefix, Limit = 1, Continuation = page.Continuation };
                page = await clerk.ScanAsync(request, cancellationToken).ConfigureAwait(false);
                if (page.Items.Count > 0) return page.Items[0].Key;
            }
            while (page.Continuation is not null);
            return null;
        }
    }

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(ServiceIdWarning), ServiceLifecycleStage.Active, _ => BeginAsync(), _ => EndAsync());

    /// <inheritdoc/>
    public void Dispose()
    {
        // A host may be disposed without being stopped.
        if (!_stopping.IsCancellationRequested) _stopping.Cancel();
        _stopping.Dispose();
    }

    // The first read is queued before the start goes on. So it usually precedes the application's first state, which hides the problem.
    private Task BeginAsync()
    {
        IOptionsMonitor<QuorleansGrainStorageOptions> all = services.GetRequiredService<IOptionsMonitor<QuorleansGrainStorageOptions>>();
        _checking = Task.WhenAll(services.GetServices<Provider>()
            .Select(provider => (all.Get(provider.Name).ClerkKey, all.Get(provider.Name).KeyPrefix,
                services.GetProviderClusterOptions(provider.Name).Value.ServiceId))
            .Distinct().Select(one => CheckAsync(services.GetClerk(one.ClerkKey), one.ServiceId, one.KeyPrefix, _stopping.Token)));
        return Task.CompletedTask;
    }

    private async Task EndAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _checking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task CheckAsync(IClerk clerk, string serviceId, string keyPrefix, CancellationToken cancellationToken)
    {
        for (int attempt = 0; attempt < Attempts; attempt++)
        {
            try
            {
                string? other = await FindOtherAsync(clerk, new StateKeys(serviceId, keyPrefix), cancellationToken).ConfigureAwait(false);
                if (other is not null) LogOtherService(logger, serviceId, other);
                return;
            }
            catch (ClerkException)
            {
                // The store does not serve yet. The attempt has waited for the Clerk's timeout.
            }
        }
    }

    [LoggerMessage(236, LogLevel.Warning, "The store has no grain states for the ServiceId '{ServiceId}', but has some for '{Other}'. "
        + "If they belong to this application, set Orleans:ServiceId to that value; its grains begin empty otherwise.")]
    private static partial void LogOtherService(ILogger logger, string serviceId, string other);

    private sealed record Provider(string Name);
}
