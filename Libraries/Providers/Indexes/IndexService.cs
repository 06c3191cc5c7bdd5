using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;

namespace Quorleans.Providers.Indexes;

/// <summary>Says that a silo has a Quorleans storage provider.</summary>
/// <param name="Name">The provider's name.</param>
internal sealed record IndexedProvider(string Name);

/// <summary>Says that a storage provider declares an index.</summary>
/// <param name="Provider">The provider's name.</param>
/// <param name="Index">The index.</param>
internal sealed record IndexRegistration(string Provider, GrainIndex Index);

/// <summary>Runs the background work of all providers' indexes while the silo is active.</summary>
internal sealed class IndexService(IServiceProvider services) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan KeepEvery = TimeSpan.FromSeconds(2), CleanEvery = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan MaxStartDelay = TimeSpan.FromSeconds(3);
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _loops = [];
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe("Quorleans indexes", ServiceLifecycleStage.Active, StartAsync, StopAsync);

    /// <inheritdoc/>
    public void Dispose() => _stop.Cancel();

    /// <summary>Runs the background work of a provider that is not registered, from the silo's start on.</summary>
    /// <param name="end">Ends the work. The silo's stop cancels it, too.</param>
    public async Task KeepAsync(StateIndexes indexes, CancellationTokenSource end)
    {
        using CancellationTokenRegistration link = _stop.Token.Register(end.Cancel);
        await _started.Task.WaitAsync(end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (end.IsCancellationRequested) return;
        Begin(indexes, end.Token);
        await Task.Delay(Timeout.Infinite, end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <returns>The ends of the first steps.</returns>
    private Task[] Begin(StateIndexes indexes, CancellationToken end)
    {
        Task[] first = [.. indexes.CreateKeepers().Select(one => Repeat(one.StepAsync, KeepEvery, one.Definition, indexes.Logger, end))];
        _ = Repeat(new IndexCleaner(indexes).StepAsync, CleanEvery, "removed indexes", indexes.Logger, end);
        return first;
    }

    private async Task StartAsync(CancellationToken cancellationToken)
    {
        List<Task> firstSteps = [];
        foreach (IndexedProvider provider in services.GetServices<IndexedProvider>().Distinct())
            firstSteps.AddRange(Begin(services.GetRequiredKeyedService<StateIndexes>(provider.Name), _stop.Token));
        _started.TrySetResult();

        // The indexes of a new application are then ready before its first request.
        await Task.WhenAll(firstSteps).WaitAsync(MaxStartDelay, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task StopAsync(CancellationToken cancellationToken)
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        Task all;
        lock (_loops) all = Task.WhenAll(_loops);
        await all.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <returns>The end of the first step.</returns>
    private Task Repeat(Func<CancellationToken, Task> step, TimeSpan pause, object subject, ILogger logger, CancellationToken end)
    {
        TaskCompletionSource first = new(TaskCreationOptions.RunContinuationsAsynchronously);
        BackgroundLoop loop = new($"the upkeep of {subject}", StepAsync, TimeProvider.System, logger)
        {
            RetryPause = pause, HasLongSteps = true,
            LogError = e => logger.LogFailed(subject, e.Message, e is ClerkException or QuorleansStorageException ? null : e),
        };
        Task running = loop.RunAsync(services.GetService<BackgroundLoops>(), end);
        lock (_loops)
        {
            _loops.RemoveAll(static one => one.IsCompleted);
            _loops.Add(running);
        }

        return first.Task;

        async Task<TimeSpan> StepAsync(CancellationToken stop)
        {
            try
            {
                await step(stop).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                // The silo stops, or the step has lost its lock.
            }
            finally
            {
                first.TrySetResult();
            }

            return pause;
        }
    }
}
