using Microsoft.Extensions.Logging.Abstractions;

namespace Quorleans.Tests.Shared;

/// <summary>The clocks of the nodes n1, n2 and so on. Their machines compare them when a test says so.</summary>
internal sealed class NodeClocks(TimeProvider right, int count = 3) : INodeClocks
{
    private readonly Dictionary<string, JumpingClock> _clocks =
        Enumerable.Range(1, count).ToDictionary(static node => $"n{node}", _ => new JumpingClock(right));

    public HashSet<string> Silent { get; } = [];

    public List<string> Departed { get; } = [];

    /// <summary>Runs while an answer is on its way.</summary>
    public Action? Answering { get; set; }

    public void Set(TimeSpan error, params string[] nodes)
    {
        foreach (string node in nodes) _clocks[node].Error = error;
    }

    /// <summary>Creates the cluster's clock on a node's machine, and compares once.</summary>
    public async Task<ClusterClock> OpenAsync(string node)
    {
        ClusterClock clock = new(this, _clocks[node], NullLogger.Instance);
        await clock.CompareAsync(default);
        return clock;
    }

    public Task<IReadOnlyList<string>> ListAsync(CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<string>>([.. _clocks.Keys]);

    public Task<DateTimeOffset> ReadAsync(string node, TimeSpan timeout, CancellationToken cancellationToken)
    {
        Answering?.Invoke();
        return Silent.Contains(node) ? throw new TimeoutException() : Task.FromResult(_clocks[node].GetUtcNow());
    }

    public Task<IReadOnlyList<string>> ListDepartedAsync(CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<string>>(Departed);
}
