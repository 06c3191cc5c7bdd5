using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using Quorleans.Clerk;

namespace Quorleans.Providers.Streams;

/// <summary>Waits for a provider's stored number of queues, and gives the silo's pulling agents those queues if it has others.</summary>
internal sealed partial class QueueCountFollower(IServiceProvider services, string provider)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private BackgroundLoop? _loop;

    private ILogger Logger => services.GetRequiredService<ILogger<StreamAdapter>>();

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle)
    {
        int agentsStage = services.GetRequiredService<IOptionsMonitor<StreamLifecycleOptions>>().Get(provider).StartStage;
        int stage = Math.Min(agentsStage, ServiceLifecycleStage.Last - 1) + 1;
        lifecycle.Subscribe($"Quorleans queues {provider}", stage, StartAsync, _ => _loop?.StopAsync() ?? Task.CompletedTask);
    }

    /// <inheritdoc/>
    public void Dispose() => _ = _loop?.StopAsync();

    private Task StartAsync(CancellationToken cancellationToken)
    {
        // The queues' readers report a store that does not answer.
        _loop = new($"the number of queues of '{provider}'", FollowAsync, TimeProvider.System, Logger)
        {
            IsExpected = static error => error is ClerkException,
        };
        _ = _loop.RunAsync(host: null, CancellationToken.None);
        return Task.CompletedTask;
    }

    private async Task<TimeSpan> FollowAsync(CancellationToken cancellationToken)
    {
        if (services.GetKeyedService<IQueueAdapterFactory>(provider) is not StreamAdapter adapter) return Timeout.InfiniteTimeSpan;
        adapter.Queues.Adopt(await adapter.Queues.Store.AwaitCountAsync(cancellationToken).ConfigureAwait(false));
        int configured = services.GetRequiredService<IOptionsMonitor<QuorleansStreamOptions>>().Get(provider).Queues;
        int used = adapter.Queues.Store.Queues.Count;
        if (used == configured) return Timeout.InfiniteTimeSpan;

        LogAdopted(Logger, provider, used, configured);
        if (await CommandAsync(PersistentStreamProviderCommand.GetAgentsState) is StreamLifecycleOptions.RunState.AgentsStarted)
        {
            // Orleans runs these in their order, even if the wait for the first one times out.
            Task stop = CommandAsync(PersistentStreamProviderCommand.StopAgents);
            await stop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await CommandAsync(PersistentStreamProviderCommand.StartAgents);
        }

        return Timeout.InfiniteTimeSpan;
    }

    private Task<object?> CommandAsync(PersistentStreamProviderCommand command) =>
        ((IControllable)services.GetRequiredKeyedService<IStreamProvider>(provider)).ExecuteCommand((int)command, null);

    [LoggerMessage(9104, LogLevel.Warning, "The stream provider '{Provider}' keeps the {Stored} queues that its first event has fixed. "
        + "Queues = {Configured} applies only to a new provider.")]
    private static partial void LogAdopted(ILogger logger, string provider, int stored, int configured);
}
