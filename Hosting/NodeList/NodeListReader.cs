namespace Quorleans.Hosting;

/// <summary>
/// Keeps the list of nodes up to date in a client, and in a silo without a node. The nodes that such a process learned at its start may all
/// be gone later, and it would not find the membership table again.
/// </summary>
/// <param name="plan">Says whether the process needs it.</param>
/// <param name="peers">Receives the list.</param>
/// <param name="members">Reads the list.</param>
internal sealed class NodeListReader(SiloPlan plan, PeerClient peers, MembersClient members)
    : ILifecycleParticipant<ISiloLifecycle>, ILifecycleParticipant<IClusterClientLifecycle>, IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);
    private readonly CancellationTokenSource _stopping = new();
    private Task _reading = Task.CompletedTask;

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle) => Subscribe(lifecycle);

    /// <inheritdoc/>
    public void Participate(IClusterClientLifecycle lifecycle) => Subscribe(lifecycle);

    /// <inheritdoc/>
    public void Dispose()
    {
        // A host may be disposed without being stopped.
        if (!_stopping.IsCancellationRequested) _stopping.Cancel();
        _stopping.Dispose();
    }

    private void Subscribe(ILifecycleObservable lifecycle)
    {
        if (plan.HostsNode || plan.Connection is not null) return;
        lifecycle.Subscribe(nameof(NodeListReader), ServiceLifecycleStage.Active, _ => BeginAsync(), _ => EndAsync());
    }

    private Task BeginAsync()
    {
        CancellationToken stopping = _stopping.Token;
        _reading = Task.Run(() => ReadAsync(stopping), CancellationToken.None);
        return Task.CompletedTask;
    }

    private async Task EndAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task ReadAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await Task.Delay(Pause, TimeProvider.System, cancellationToken).ConfigureAwait(false);
            try
            {
                peers.Learn(await members.ReadNodesAsync(cancellationToken).ConfigureAwait(false));
            }
            catch (ClusterException)
            {
                // The group has no majority. Keep the known list.
            }
        }
    }
}
