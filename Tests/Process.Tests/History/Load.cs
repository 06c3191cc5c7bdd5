using Quorleans.Clerk;
using Quorleans.Client.Workload;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests.History;

/// <summary>The client's workload, run by the tests' process. It pauses between operations, because it would take the processors from the nodes that start.</summary>
internal sealed class Load : IAsyncDisposable
{
    private const int Clients = 8, Some = 200;
    private static readonly TimeSpan BetweenOperations = TimeSpan.FromMilliseconds(40);
    private readonly CancellationTokenSource _stop = new();
    private readonly HistoryWriter _history;
    private readonly Task<WorkloadSummary> _running;

    private Load(IClerk clerk, string history, int keys, string mix)
    {
        if (!OperationMix.TryParse(mix, out OperationMix? parsed, out string? problem)) throw new ArgumentException(problem, nameof(mix));
        (History, _history) = (history, HistoryWriter.Create(history));
        WorkloadOptions options = new() { Clients = Clients, Keys = keys, Duration = TimeSpan.FromHours(12), Mix = parsed, Seed = Random.Shared.Next(), Pause = BetweenOperations };
        _running = Task.Run(() => new WorkloadRun(clerk, _history, new MonotonicClock(TimeProvider.System), options).RunAsync(_stop.Token));
    }

    /// <summary>The file with the history.</summary>
    public string History { get; }

    /// <summary>Starts appends and a few reads, whose history <see cref="AppendComparer"/> compares with the end state.</summary>
    public static Load OfAppends(IClerk clerk, string folder) => new(clerk, Path.Combine(folder, "history.jsonl"), keys: 60, "append=95,get=5");

    /// <summary>Starts operations of every kind, whose history <c>check-history</c> examines.</summary>
    public static Load OfEveryKind(IClerk clerk, string folder) => new(clerk, Path.Combine(folder, "history.jsonl"), keys: 40, OperationMix.Default);

    /// <summary>Waits until some more operations have ended.</summary>
    public async Task FlowsAsync()
    {
        long before = _history.Recorded;
        await Eventually.Holds("operations end", () => _running.IsCompleted ? throw new InvalidOperationException("The workload ended early.", _running.Exception) : _history.Recorded > before + Some);
    }

    /// <summary>Ends it when each client has its answer, and completes the history.</summary>
    public async Task<WorkloadSummary> StopAsync()
    {
        await _stop.CancelAsync();
        WorkloadSummary summary = await _running;
        await _history.FinishAsync();
        return summary;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await ((Task)_running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _history.DisposeAsync();
        _stop.Dispose();
    }
}
