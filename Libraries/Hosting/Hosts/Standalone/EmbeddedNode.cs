using System.Runtime.ExceptionServices;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>The status of one node of an embedded cluster over all runs of its silo. Its steps run one after the other.</summary>
/// <param name="node">The node.</param>
/// <param name="create">Creates a run, with the action for its end.</param>
/// <param name="evicted">Called after an evicted silo has stopped.</param>
internal sealed class EmbeddedNode(ConfiguredNode node, Func<Action<NodeEnd>, StandaloneSilo> create, Func<EmbeddedNode, Task> evicted)
    : IAsyncDisposable
{
    private readonly SemaphoreSlim _one = new(1, 1);
    private volatile StandaloneSilo? _silo;
    private volatile NodeStatus _status = new(node.Name, NodeState.Stopped, node.GatewayEndPoint, node.Silo, node.Data, null);

    public string Name => node.Name;

    public NodeStatus Status => _status;

    /// <summary>The current run, from the beginning of its start to the end of its stop.</summary>
    public StandaloneSilo? Silo => _silo;

    /// <summary>The current run, if its silo is a member of the cluster.</summary>
    public StandaloneSilo? Running => _status.State == NodeState.Running ? _silo : null;

    /// <summary>Its log and replicas while it runs.</summary>
    public NodeService? Service => Running?.Node.Service;

    /// <summary>Creates a run that opens only the node.</summary>
    public StandaloneSilo CreateWithoutSilo() => create(static _ => { });

    /// <summary>The first step of a start, where most errors occur: takes the ports and the data directory, and reads the log.</summary>
    public async Task OpenAsync(CancellationToken cancellationToken)
    {
        await _one.WaitAsync(cancellationToken);
        try
        {
            if (_silo is not null) throw WrongState("started", "it is running already");
            StandaloneSilo? silo = null;
            // A node whose disk has failed stays, and its replicas report the reason.
            _silo = silo = create(end => _ = end.State == NodeState.Evicted ? Task.Run(() => EvictAsync(silo!, end.Reason)) : null);
            SetState(NodeState.Starting);
        }
        finally
        {
            _one.Release();
        }

        await ContinueAsync(silo => silo.OpenAsync(cancellationToken));
    }

    /// <summary>The last step: the silo joins the cluster.</summary>
    public Task JoinAsync(CancellationToken cancellationToken) => ContinueAsync(async silo =>
    {
        await silo.JoinAsync(cancellationToken);
        SetState(NodeState.Running);
    });

    /// <summary>Runs a step of the start. If it fails, the run ends, and the status has the reason.</summary>
    public async Task ContinueAsync(Func<StandaloneSilo, Task> step)
    {
        await _one.WaitAsync();
        try
        {
            await step(_status.State == NodeState.Starting ? _silo! : throw WrongState("started", "it was stopped while it started"));
        }
        catch (Exception cause) when (_status.State == NodeState.Starting)
        {
            await EndAsync(_silo!, abrupt: true, CancellationToken.None);
            SetState(NodeState.Failed, cause.Message);
            throw;
        }
        finally
        {
            _one.Release();
        }
    }

    public async Task StopAsync(bool abrupt, CancellationToken cancellationToken)
    {
        // Before waiting for a turn: an abrupt stop must not wait for a graceful one that hangs.
        if (abrupt) _silo?.Kill();
        await _one.WaitAsync(cancellationToken);
        try
        {
            if (_status.State is NodeState.Stopped) throw WrongState("stopped", "it is not running");
            SetState(NodeState.Stopping);
            Exception? error = _silo is { } silo ? await EndAsync(silo, abrupt, cancellationToken) : null;
            SetState(NodeState.Stopped);
            if (!abrupt && error is not (null or OperationCanceledException)) ExceptionDispatchInfo.Throw(error);
        }
        finally
        {
            _one.Release();
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_silo is not null) await StopAsync(abrupt: true, CancellationToken.None);
        _one.Dispose();
    }

    private async Task EvictAsync(StandaloneSilo silo, string reason)
    {
        await _one.WaitAsync();
        try
        {
            if (!ReferenceEquals(_silo, silo)) return;
            await EndAsync(silo, abrupt: true, CancellationToken.None);
            SetState(NodeState.Evicted, reason);
        }
        finally
        {
            _one.Release();
        }

        await evicted(this);
    }

    private async Task<Exception?> EndAsync(StandaloneSilo silo, bool abrupt, CancellationToken cancellationToken)
    {
        if (abrupt) silo.Kill();
        Exception? error = await silo.StopAsync(abrupt ? new CancellationToken(canceled: true) : cancellationToken);
        _silo = null;
        await silo.DisposeAsync();
        return error;
    }

    private void SetState(NodeState state, string? detail = null) => _status = _status with { State = state, Detail = detail };

    private ClusterException WrongState(string wish, string why) => new(ClusterError.WrongState, $"Node '{Name}' cannot be {wish}: {why}.");
}
