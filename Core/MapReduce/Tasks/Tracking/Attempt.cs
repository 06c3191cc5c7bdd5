using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Tasks;

/// <summary>An attempt that runs on a tracker.</summary>
internal sealed class Attempt(TaskOrder order) : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private volatile string? _why;
    private volatile bool _hasLostLease;

    /// <summary>The reason for stopping an attempt whose lease has ended.</summary>
    public const string LostLease = "the lease ended: the coordinator of jobs could not be reached";

    public TaskOrder Order { get; } = order;

    public TaskProgress Progress { get; } = new(order.Key);

    public CancellationToken Stopped => _stop.Token;

    /// <summary>The reason for stopping it; null if it may run.</summary>
    public string? Why => _why;

    /// <summary>Whether its lease ended while it ran. Its output must not be used.</summary>
    public bool HasLostLease => _hasLostLease;

    /// <summary>Ends when the attempt has.</summary>
    public Task Ended { get; set; } = Task.CompletedTask;

    /// <summary>Stops it. The first reason counts.</summary>
    public void Stop(string why)
    {
        _why ??= why;

        // Callbacks must not run here, under the tracker's lock.
        _ = _stop.CancelAsync();
    }

    /// <summary>Stops it, because its lease has ended.</summary>
    public void LoseLease()
    {
        _hasLostLease = true;
        Stop(LostLease);
    }

    public void Dispose() => _stop.Dispose();
}
