using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.Grains;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>Checks a silo's readiness for <see cref="ReadinessLog"/>, in every kind of host, whether or not a probe asks for it.</summary>
/// <param name="services">The silo's services.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Receives the messages.</param>
internal sealed class ReadinessMonitor(
    IServiceProvider services, [FromKeyedServices(StoreClock.Key)] TimeProvider time, ILogger<ReadinessMonitor> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(10);
    private readonly FilterGuard? _filters = services.GetService<FilterGuard>();
    private BackgroundLoop? _loop;
    private volatile bool _hasJoined, _isStopping;

    /// <summary>Whether the silo starts, runs or stops.</summary>
    public NodeState State => _isStopping ? NodeState.Stopping : _hasJoined ? NodeState.Running : NodeState.Starting;

    /// <summary>Checks the silo now, in any state.</summary>
    public async Task<Readiness> CheckAsync(CancellationToken cancellationToken)
    {
        Readiness verdict = State switch
        {
            NodeState.Running => await ReadinessSurvey.CheckAsync(services, judgesNode: true, cancellationToken).ConfigureAwait(false),
            NodeState.Starting => await ReadinessSurvey.CheckStartingAsync(services.GetRequiredService<NodeHost>()).ConfigureAwait(false),
            _ => new Readiness([], ["the silo is stopping"]),
        };
        return _filters?.Problem is { } refusal ? verdict with { Bad = [.. verdict.Bad, refusal] } : verdict;
    }

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle)
    {
        // Before this stage, NodeHost logs what the start waits for.
        lifecycle.Subscribe("Quorleans readiness", ServiceLifecycleStage.RuntimeInitialize, _ => BeginAsync(), _ => EndAsync());
        // The last stage stops first. A silo that stops is not ready, and that is no problem.
        lifecycle.Subscribe("Quorleans readiness", ServiceLifecycleStage.Last, _ => Task.FromResult(_hasJoined = true), _ => EndAsync());
    }

    private Task BeginAsync()
    {
        NodeService? node = services.GetRequiredService<NodeHost>().Service;
        ReadinessLog log = new(node is null ? "This silo" : $"Node {node.Node}", time, logger);
        _loop = new("the check of readiness", StepAsync, time, logger) { FirstPause = Pause };
        _ = _loop.RunAsync(services.GetRequiredService<BackgroundLoops>());
        return Task.CompletedTask;

        async Task<TimeSpan> StepAsync(CancellationToken stopping)
        {
            log.Record(await TryCheckAsync(stopping).ConfigureAwait(false));
            return Pause;
        }
    }

    private Task EndAsync()
    {
        Task ended = _loop?.StopAsync() ?? Task.CompletedTask;
        _isStopping = true;
        return ended;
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
            return new Readiness([], [$"the check itself fails: {CallFailure.Describe(e.Message)}"]);
        }
    }
}
