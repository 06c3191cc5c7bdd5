using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quorleans.Grains;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>Checks a silo's readiness for <see cref="ReadinessLog"/>, in every kind of host, whether or not a probe asks for it.</summary>
/// <param name="services">The silo's services.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Receives the messages.</param>
internal sealed class ReadinessMonitor(
    IServiceProvider services, [FromKeyedServices(StoreClock.Key)] TimeProvider time, ILogger<ReadinessMonitor> logger)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(10);
    private readonly CancellationTokenSource _stopping = new();
    private Task _running = Task.CompletedTask;
    private volatile bool _hasJoined;

    /// <summary>Whether the silo starts, runs or stops.</summary>
    public NodeState State => _stopping.IsCancellationRequested ? NodeState.Stopping : _hasJoined ? NodeState.Running : NodeState.Starting;

    /// <summary>Checks the silo now, in any state.</summary>
    public Task<Readiness> CheckAsync(CancellationToken cancellationToken) => State switch
    {
        NodeState.Running => ReadinessSurvey.CheckAsync(services, judgesNode: true, cancellationToken),
        NodeState.Starting => ReadinessSurvey.CheckStartingAsync(services.GetRequiredService<NodeHost>().Service),
        _ => Task.FromResult(new Readiness([], ["the silo is stopping"])),
    };

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle)
    {
        // Before this stage, NodeHost logs what the start waits for.
        lifecycle.Subscribe("Quorleans readiness", ServiceLifecycleStage.RuntimeInitialize, _ => BeginAsync(), _ => EndAsync());
        // The last stage stops first. A silo that stops is not ready, and that is no problem.
        lifecycle.Subscribe("Quorleans readiness", ServiceLifecycleStage.Last, _ => Task.FromResult(_hasJoined = true), _ => EndAsync());
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        // A host may be disposed without being stopped.
        if (!_stopping.IsCancellationRequested) _stopping.Cancel();
        _stopping.Dispose();
    }

    private Task BeginAsync()
    {
        NodeService? node = services.GetRequiredService<NodeHost>().Service;
        CancellationToken stopping = _stopping.Token;
        // Runs outside of Orleans' schedulers, because it waits for the node's event loop.
        _running = Task.Run(() => RunAsync(node, stopping), CancellationToken.None);
        return Task.CompletedTask;
    }

    private async Task EndAsync()
    {
        if (!_stopping.IsCancellationRequested) await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RunAsync(NodeService? node, CancellationToken stopping)
    {
        ReadinessLog log = new(node is null ? "This silo" : $"Node {node.Node}", time, logger);
        while (true)
        {
            await Task.Delay(Pause, time, stopping).ConfigureAwait(false);
            log.Record(await TryCheckAsync(stopping).ConfigureAwait(false));
        }
    }

    private async Task<Readiness> TryCheckAsync(CancellationToken stopping)
    {
        try
        {
            // Only the questions to the node's own event loop have no timeout.
            Readiness readiness = await CheckAsync(stopping).WaitAsync(Pause, time, stopping).ConfigureAwait(false);
            stopping.ThrowIfCancellationRequested();
            return readiness;
        }
        catch (Exception e) when (!stopping.IsCancellationRequested)
        {
            return new Readiness([], [$"the check itself fails: {FailedCall.Shorten(e.Message)}"]);
        }
    }
}
