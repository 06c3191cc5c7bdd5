using System.Security.Cryptography;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>Drives the <see cref="WatchHub"/> of a Clerk with grain calls and a timer. Thread-safe.</summary>
internal sealed class WatchDriver : ISleeper, IDisposable
{
    private readonly Lock _lock = new();
    private readonly TimeProvider _time;
    private readonly WakeUps _wakeUps;
    private readonly WatchHub _hub;
    private readonly Route _own;
    private readonly INodeGateways? _gateways;
    private readonly List<Route> _toNodes = [];
    private readonly List<(ConnectionWatch Watch, Action Handler)> _watched = [];
    private readonly Dictionary<string, int> _failures = new(StringComparer.Ordinal);
    private readonly long _start;
    private long _wakesAtMs = long.MaxValue, _wakesAt;
    private bool _isDisposed;

    /// <param name="shards">The cluster's shard function.</param>
    /// <param name="nodes">The nodes to ask first.</param>
    /// <param name="timeout">The time after which a watch without an answer ends.</param>
    /// <param name="own">The client's own connections.</param>
    /// <param name="gateways">Connections to single nodes, or null.</param>
    /// <param name="time">The clock.</param>
    public WatchDriver(ShardFunction shards, IReadOnlyList<string> nodes, TimeSpan timeout, Route own, INodeGateways? gateways, TimeProvider time)
    {
        (_own, _gateways, _time, _start) = (own, gateways, time, time.GetTimestamp());
        _wakeUps = WakeUps.Of(time);
        _hub = new WatchHub(shards, nodes, (int)timeout.TotalMilliseconds, BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long))) >> 1);
        Follow(own);
    }

    /// <summary>Begins a watch.</summary>
    public WatchMember Add(ClerkWatch watch)
    {
        WatchMember? member = null;
        Do(nowMs =>
        {
            member = _hub.Add(watch.Request, watch.ShowsSystemKeys, nowMs);
            member.Tag = watch;
            if (_isDisposed) _hub.Close();
        });
        return member!;
    }

    /// <summary>Ends a watch.</summary>
    public void Remove(WatchMember member) => Do(_ => _hub.Remove(member));

    /// <summary>Takes the next events of a watch.</summary>
    /// <returns>Null if there are none yet; the consumer is woken by <see cref="ClerkWatch.Wake"/>.</returns>
    /// <exception cref="ClerkException">The watch has ended.</exception>
    public WatchBatch? TryTake(WatchMember member)
    {
        lock (_lock)
        {
            if (member.TryTake(out WatchBatch? batch)) return batch;
            if (member.Error is { } error) throw new ClerkException(error, OperationOutcome.DidNotHappen, member.ErrorMessage!);
        }

        Do(nowMs => _hub.Drained(member, nowMs));
        return null;
    }

    /// <summary>The token of the position that a watch has reached.</summary>
    public string? ContinuationOf(WatchMember member)
    {
        lock (_lock) return _hub.ContinuationOf(member);
    }

    /// <inheritdoc/>
    public void OnWake(long at)
    {
        lock (_lock)
        {
            if (at != _wakesAt || _isDisposed) return;
            _wakesAtMs = long.MaxValue;
        }

        Do(static _ => { });
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_lock)
        {
            if (_isDisposed) return;
            _isDisposed = true;
        }

        foreach ((ConnectionWatch watch, Action handler) in _watched) watch.Lost -= handler;
        Do(_ => _hub.Close());
        _wakeUps.Dispose();
    }

    private long NowMs() => (long)_time.GetElapsedTime(_start).TotalMilliseconds;

    /// <summary>Runs an action on the hub, and executes the hub's requests.</summary>
    private void Do(Action<long> action)
    {
        WatchPoll[] sends;
        WatchMember[] news;
        lock (_lock)
        {
            long nowMs = NowMs();
            action(nowMs);
            if (!_isDisposed) _hub.Advance(nowMs);
            (sends, news) = ([.. _hub.Sends], [.. _hub.News]);
            _hub.Sends.Clear();
            _hub.News.Clear();
            foreach (WatchPoll poll in sends) poll.Route = RouteTo(poll.Node);
            if (!_isDisposed && _hub.NextWakeMs < _wakesAtMs)
            {
                _wakesAtMs = _hub.NextWakeMs;
                _wakesAt = _start + (long)(_wakesAtMs * (_time.TimestampFrequency / 1000.0));
                _wakeUps.Ask(this, _wakesAt);
            }
        }

        // On another thread, so that no call inherits a consumer's request context or grain.
        if (sends.Length > 0) ThreadPool.UnsafeQueueUserWorkItem(static state => state.Driver.Send(state.Polls), (Driver: this, Polls: sends), preferLocal: false);
        foreach (WatchMember member in news) ((ClerkWatch?)member.Tag)?.Wake();
    }

    private void Send(WatchPoll[] polls)
    {
        foreach (WatchPoll poll in polls)
            if (poll.IsLive) _ = SendAsync(poll);
    }

    private async Task SendAsync(WatchPoll poll)
    {
        WatchReply? reply = null;
        string problem = "";
        try
        {
            reply = await ((Route)poll.Route!).WatchAsync(poll.Node, poll.Channel, poll.WaitMs, poll.Request).ConfigureAwait(false);
        }
        catch (UnauthorizedAccessException e)
        {
            Do(_ => _hub.OnRefused(poll, e.Message));
            return;
        }
#pragma warning disable CA1031 // Any exception means that the node gave no answer. Another one is asked.
        catch (Exception e)
#pragma warning restore CA1031
        {
            problem = CallFailure.Describe(e);
        }

        if (reply?.Error is { } error) (reply, problem) = (null, error);
        Do(nowMs =>
        {
            if (reply is not null) _failures.Remove(poll.Node);
            else if (poll.IsLive) _failures[poll.Node] = _failures.GetValueOrDefault(poll.Node) + 1;
            if (reply is not null) _hub.OnAnswer(poll, reply.Answer, reply.History, reply.ClusterVersion, nowMs);
            else _hub.OnFailed(poll, problem, nowMs);
        });
    }

    // The node's own gateway; after a failure the others in turn.
    private Route RouteTo(string node)
    {
        for (int i = _toNodes.Count; i < (_gateways?.Open.Count ?? 0); i++)
        {
            NodeGateway gateway = _gateways!.Open[i];
            _toNodes.Add(new Route(gateway.Node, gateway.Grains, gateway.Connections));
            Follow(_toNodes[i]);
        }

        int failures = _failures.GetValueOrDefault(node), direct = _toNodes.FindIndex(route => route.Node == node);
        if (direct >= 0 && failures == 0) return _toNodes[direct];
        int next = (direct + 1 + failures) % (_toNodes.Count + 1);
        return next == 0 ? _own : _toNodes[next - 1];
    }

    private void Follow(Route route)
    {
        if (route.Connections is not { } connections) return;
        // Not on the thread that is handling the interruption.
        void Handler() => ThreadPool.UnsafeQueueUserWorkItem(static state => state.Driver.OnConnectionLost(state.Route), (Driver: this, Route: route), preferLocal: false);
        connections.Lost += Handler;
        _watched.Add((connections, Handler));
    }

    private void OnConnectionLost(Route route) => Do(nowMs => _hub.OnConnectionLost(route, nowMs));
}
