using System.ComponentModel;
using System.Security.Cryptography;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.Raft.Node;

namespace Quorleans.Clerk;

/// <summary>
/// A Clerk over Orleans: drives a <see cref="ClerkCore"/> with grain calls and a timer. Thread-safe.
/// <code>
/// caller: lock, submit, request a flush ─▶ pool: lock, send waiting operations ─▶ INodeLink ─▶ lock, results ─▶ callers
/// </code>
/// A flush is a work item that is queued after existing ones. Callers that the same answer has just woken therefore submit their next operations
/// first and share a batch. No grain call inherits a caller's request context or grain.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class OrleansClerk : IClerk, ISystemKeyClerk, ICapturingClerk, IAsyncDisposable, IDisposable, IThreadPoolWorkItem, ISleeper
{
    private const int MaximumCallBytes = 2 << 20;
    private readonly Lock _lock = new();
    private readonly TimeProvider _time;
    private readonly Routes _routes;
    private readonly List<(ConnectionWatch Watch, Action Handler)> _watched = [];
    private readonly ClerkCore _core;
    // A shard that moves must be waited for.
    private static readonly TimeSpan CaptureTimeout = TimeSpan.FromSeconds(30);
    private readonly ShardFunction _shards;
    private readonly WakeUps _wakeUps;
    private readonly long _start;
    private readonly Lazy<WatchDriver> _watches;
    private readonly IGrainFactory _grains;
    private readonly INodeGateways? _gateways;
    private ClerkEffects? _spare = new();
    private long _wakesAtMs = long.MaxValue, _wakesAt;
    private readonly bool _hasLinks;
    private readonly IHomeNode? _home;
    private bool _flushQueued;
    private bool _disposed;

    /// <summary>Creates a Clerk with a new client id.</summary>
    /// <param name="grains">A connected Orleans client, or a silo's grain factory.</param>
    /// <param name="options">The options, read only here; null for the defaults.</param>
    /// <param name="time">For deadlines and pauses; null for the system's clock.</param>
    /// <param name="connections">The client's connections, to detect interruptions; null inside a silo.</param>
    /// <param name="gateways">Connections to single nodes, if the client has any.</param>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public OrleansClerk(IGrainFactory grains, ClerkOptions? options = null, TimeProvider? time = null, ConnectionWatch? connections = null, INodeGateways? gateways = null)
        : this(grains, options, time, connections, gateways, home: null, links: null)
    {
    }

    /// <summary>Creates a Clerk that calls nodes directly: the one in its own silo, and those with links.</summary>
    internal OrleansClerk(
        IGrainFactory grains, ClerkOptions? options, TimeProvider? time, ConnectionWatch? connections, INodeGateways? gateways,
        IHomeNode? home, INodeLinks? links, ClerkOwner? owner = null)
    {
        ArgumentNullException.ThrowIfNull(grains);
        (_grains, _gateways, _time) = (grains, gateways, time ?? TimeProvider.System);
        _start = _time.GetTimestamp();
        Span<byte> random = stackalloc byte[ClientId.Size + sizeof(ulong)];
        RandomNumberGenerator.Fill(random);
        owner?.Id().CopyTo(random);
        options ??= new ClerkOptions();
        _shards = options.Shards;
        Unrestricted = new AllKeys(this);
        _core = new ClerkCore(options, ClientId.Read(random), BitConverter.ToUInt64(random[ClientId.Size..]));
        _wakeUps = WakeUps.Of(_time);
        (_hasLinks, _home) = (links is not null, home);
        // A client's own connections are for the time when the routes to single nodes are silent.
        Route own = new(node: null, grains, connections, home, gateways is null ? links : null);
        _routes = new Routes(own, gateways, links) { Opened = Watch };
        (IReadOnlyList<string> nodes, TimeSpan timeout) = ([.. options.Nodes], options.OperationTimeout);
        _watches = new Lazy<WatchDriver>(() => new WatchDriver(_shards, nodes, timeout, own, gateways, _time));
        Watch(own);
    }

    /// <summary>Lets a Clerk with these options search for the shard controller on nodes that join later.</summary>
    internal static void FollowNodes(ClerkOptions options, Func<IReadOnlyList<string>> live) => options.LiveNodes = live;

    /// <summary>The Clerk's id in the replicas' session tables.</summary>
    public ClientId Client => _core.Client;

    /// <inheritdoc/>
    public IClerk Unrestricted { get; }

    /// <inheritdoc/>
    public ShardFunction Shards => _shards;

    /// <summary>Queues flushes and effects on the thread pool. Tests replace it to know when the Clerk is idle.</summary>
    internal Action<IThreadPoolWorkItem> Queue { private get; init; } = static flush => ThreadPool.UnsafeQueueUserWorkItem(flush, preferLocal: false);

    /// <inheritdoc/>
    public Task<GetResult> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        Start(new PendingGet(key.ToArray()), cancellationToken);

    /// <inheritdoc/>
    public Task<long> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        SystemKeys.Contains(key.Span) ? Refused<long>(key) : Unrestricted.PutAsync(key.ToArray(), value.ToArray(), cancellationToken);

    /// <inheritdoc/>
    public Task<long> AppendAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        SystemKeys.Contains(key.Span) ? Refused<long>(key) : Unrestricted.AppendAsync(key.ToArray(), value.ToArray(), cancellationToken);

    /// <inheritdoc/>
    public Task<bool> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        SystemKeys.Contains(key.Span) ? Refused<bool>(key) : Unrestricted.DeleteAsync(key.ToArray(), cancellationToken);

    /// <inheritdoc/>
    public Task<CompareAndSetResult> CompareAndSetAsync(
        ReadOnlyMemory<byte> key, long expectedVersion, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        SystemKeys.Contains(key.Span)
            ? Refused<CompareAndSetResult>(key)
            : Unrestricted.CompareAndSetAsync(key.ToArray(), expectedVersion, value.ToArray(), cancellationToken);

    /// <inheritdoc/>
    public Task<TxnStepResult> ExecuteAsync(TransactionStep operation, CancellationToken cancellationToken = default) =>
        operation.Kind != OperationKind.Get && SystemKeys.Contains(operation.Key.Span) ? Refused<TxnStepResult>(operation.Key) : Unrestricted.ExecuteAsync(operation, cancellationToken);

    /// <inheritdoc/>
    public Task<TxnResult> TransactAsync(Txn transaction, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        return SystemKeys.FirstWritten(transaction) is { IsEmpty: false } key ? Refused<TxnResult>(key) : Unrestricted.TransactAsync(transaction, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        while (true)
        {
            ScanPage page = await Unrestricted.ScanAsync(request, cancellationToken).ConfigureAwait(false);
            if (SystemKeys.IsAskedFor(request)) return page;
            page = SystemKeys.Hide(request, page);
            if (page.Items.Count > 0 || page.Continuation is null) return page;
            request = request with { Continuation = page.Continuation };
        }
    }

    /// <inheritdoc/>
    public IWatch Watch(WatchRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        return new ClerkWatch(OpenWatches, request, showsSystemKeys: false);
    }

    /// <inheritdoc/>
    public Task<StoreCapture> CaptureAsync(CancellationToken cancellationToken = default) =>
        OperationTelemetry.ObserveAsync("capture", mayBeRoot: true, cancellationToken, OpenCaptureAsync);

    private async Task<StoreCapture> OpenCaptureAsync(CancellationToken cancellationToken)
    {
        using ShardController controller = new(_grains, _gateways, _time);
        return await StoreCapture.OpenAsync(_grains, controller, _gateways, CaptureTimeout, _time, cancellationToken).ConfigureAwait(false);
    }

    private WatchDriver OpenWatches()
    {
        lock (_lock)
            return !_disposed ? _watches.Value : throw new ClerkException(ClerkError.Disposed, OperationOutcome.DidNotHappen, "The Clerk was disposed; create another one.");
    }

    private static Task<T> Refused<T>(ReadOnlyMemory<byte> key) => Task.FromException<T>(SystemKeys.Refuse(key.Span));

    /// <summary>Ends all outstanding operations with <see cref="ClerkError.Disposed"/>. Grain calls in progress end by themselves; their answers are ignored.</summary>
    public void Dispose()
    {
        ClerkEffects effects;
        lock (_lock)
        {
            if (_disposed) return;
            _disposed = true;
            _core.Close();
            effects = _core.SwapEffects(new ClerkEffects());
        }

        foreach ((ConnectionWatch watch, Action handler) in _watched) watch.Lost -= handler;
        if (_watches.IsValueCreated) _watches.Value.Dispose();
        _wakeUps.Dispose();
        foreach (ClerkOperation operation in effects.Completions) ((PendingOperation)operation).Finish();
    }

    /// <inheritdoc cref="Dispose"/>
    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>Runs the queued flush.</summary>
    void IThreadPoolWorkItem.Execute()
    {
        ClerkEffects? effects;
        lock (_lock)
        {
            _flushQueued = false;
            effects = Advance();
        }

        CarryOut(effects);
    }

    /// <summary>Handles timeouts. Answers are far more frequent than timeouts, so usually there is nothing to do yet.</summary>
    void ISleeper.OnWake(long at)
    {
        lock (_lock)
        {
            // An earlier time has been requested since.
            if (at != _wakesAt) return;
            _wakesAtMs = long.MaxValue;
            if (_disposed) return;
            if (_core.NextWakeMs > NowMs())
            {
                AskToWake();
                return;
            }

            // The flag may be set although no flush is queued yet, because a caller's code blocks the thread that queues it. A second flush does no harm.
            _flushQueued = true;
        }

        Queue(this);
    }

    /// <summary>The node that led the group of a key at its last response; null if none is known.</summary>
    internal string? LeaderOf(ReadOnlySpan<byte> key) => LeaderOf(_shards.Of(key));

    /// <summary>The same for a shard.</summary>
    internal string? LeaderOf(ShardId shard)
    {
        lock (_lock) return _core.LeaderOf(shard);
    }

    /// <inheritdoc cref="ClerkCore.LongestWaitMs"/>
    internal long LongestWaitMs
    {
        get
        {
            lock (_lock) return _core.LongestWaitMs;
        }
    }

    /// <summary>Removes an operation whose caller cancelled the wait.</summary>
    internal void Forget(PendingOperation operation)
    {
        bool flush = false;
        lock (_lock)
        {
            _core.Cancel(operation);
            // A cancelled transaction over several shards unlocks its keys.
            if (operation.Transaction is not null && !_disposed) (flush, _flushQueued) = (!_flushQueued, true);
        }

        if (flush) Queue(this);
    }

    private Task<T> Start<T>(PendingOperation<T> operation, CancellationToken cancellationToken) => OperationTelemetry.IsObserved
        ? OperationTelemetry.ObserveAsync(
            operation, (Clerk: this, operation, cancellationToken),
            static call => call.Clerk.Submit(call.operation, call.cancellationToken))
        : Submit(operation, cancellationToken);

    private Task<T> Submit<T>(PendingOperation<T> operation, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested) return Task.FromCanceled<T>(cancellationToken);
        operation.CancelBy(this, cancellationToken);
        operation.ContinuesWrite = StartedWrite.IsCurrent;
        bool flush = false;
        ClerkEffects? effects = null;
        lock (_lock)
        {
            if (_disposed)
            {
                return Task.FromException<T>(
                    new ClerkException(ClerkError.Disposed, OperationOutcome.DidNotHappen, "The Clerk was disposed; create another one."));
            }

            // The token was cancelled between the two lines above, and nothing was submitted.
            if (operation.Task.IsCompleted) return operation.Task;
            _core.CongestionMs = _home?.CongestionMs ?? 0;
            _core.Submit(operation, NowMs());
            // A single operation has no others to wait for.
            if (_hasLinks && _core.Outstanding == 1 && !_flushQueued) effects = Advance();
            else (flush, _flushQueued) = (!_flushQueued, true);
        }

        if (flush) Queue(this);
        else if (effects is not null) SendAtOnce(effects, operation is PendingGet { MayEndAtOnce: true });
        return operation.Task;
    }

    /// <summary>Sends a single batch on the caller's thread, which is faster than waking another one. Grain calls need that other one, because they would inherit the caller's grain.</summary>
    private void SendAtOnce(ClerkEffects effects, bool mayEndAtOnce)
    {
        if (effects is not { Sends: [var attempt], Completions.Count: 0 } || ((Route)attempt.Route!).DirectTo(attempt.Node, attempt.Payload.Length) is not { } direct)
        {
            Queue(new QueuedEffects(this, effects));
            return;
        }

        effects.Clear();
        lock (_lock) _spare = effects;
        bool flows = !ExecutionContext.IsFlowSuppressed();
        AsyncFlowControl control = flows ? ExecutionContext.SuppressFlow() : default;
        try
        {
            _ = SendAsync([attempt], direct, mayEndAtOnce);
        }
        finally
        {
            if (flows) control.Undo();
        }
    }

    private void Watch(Route route)
    {
        if (route.Connections is not { } connections) return;
        void Handler() => OnConnectionLost(route);
        connections.Lost += Handler;
        _watched.Add((connections, Handler));
    }

    private void OnConnectionLost(Route route)
    {
        ClerkEffects? effects;
        lock (_lock)
        {
            if (_disposed) return;
            long nowMs = NowMs();
            _routes.Lost(route, nowMs);
            _core.OnConnectionLost(route, nowMs);
            effects = Advance();
        }

        // Not on this thread, which is handling the interruption.
        if (effects is not null) Queue(new QueuedEffects(this, effects));
    }

    private TimeSpan Elapsed => _time.GetElapsedTime(_start);

    private long NowMs() => (long)Elapsed.TotalMilliseconds;

    /// <summary>Advances the core, requests the next wake-up, and takes the effects. The caller holds the lock.</summary>
    private ClerkEffects? Advance()
    {
        if (_disposed) return null;
        _core.CongestionMs = _home?.CongestionMs ?? 0;
        _core.ExtensionMs = _home?.ExtensionMs ?? 0;
        _core.Advance(NowMs());
        AskToWake();
        return TakeEffects();
    }

    private void AskToWake()
    {
        if (_core.NextWakeMs >= _wakesAtMs) return;
        _wakesAtMs = _core.NextWakeMs;
        _wakesAt = _start + (long)(_wakesAtMs * (_time.TimestampFrequency / 1000.0));
        _wakeUps.Ask(this, _wakesAt);
    }

    private ClerkEffects? TakeEffects()
    {
        if (_core.Effects.IsEmpty) return null;
        ChooseRoutes(_core.Effects.Sends);
        ClerkEffects empty = _spare ?? new ClerkEffects();
        _spare = null;
        return _core.SwapEffects(empty);
    }

    // All attempts in a batch use the same route.
    private void ChooseRoutes(List<ClerkAttempt> sends)
    {
        long nowMs = NowMs();
        foreach (ClerkAttempt attempt in sends)
        {
            object? together = attempt.Call is { } call && call.Attempts[0] != attempt ? call.Attempts[0].Route : null;
            attempt.Route = together is Route route ? _routes.Take(attempt.Node, route, nowMs) : _routes.Take(attempt.Node, nowMs);
        }
    }

    /// <summary>Executes effects without the lock. Sends first, because that takes longest.</summary>
    private void CarryOut(ClerkEffects? effects)
    {
        if (effects is null) return;
        foreach (ClerkAttempt attempt in effects.Sends)
        {
            if (attempt.Call is not { Attempts.Count: > 1 } call) _ = SendAsync([attempt]);
            else if (call.Attempts[0] == attempt) SendInParts(call.Attempts);
        }

        foreach (ClerkOperation operation in effects.Completions) ((PendingOperation)operation).Finish();

        // Report metrics last, so that an exception in a listener does not affect callers.
        foreach (ClerkOperation operation in effects.Completions)
            if (operation is { MovingSinceMs: { } since, Error: null }) ClerkMetrics.Waited(_shards.Of(operation.Key.Span), Elapsed.TotalMilliseconds - since);
        effects.Clear();
        lock (_lock) _spare = effects;
    }

    // A batch may be as large as a message. Batches that do not fit go into another call.
    private void SendInParts(IReadOnlyList<ClerkAttempt> attempts)
    {
        int first = 0, bytes = 0;
        for (int i = 0; i < attempts.Count; i++)
        {
            int size = attempts[i].Payload.Length;
            if (i > first && (bytes + size > MaximumCallBytes || i - first == SubmitRequests.Maximum))
            {
                _ = SendAsync([.. attempts.Skip(first).Take(i - first)]);
                (first, bytes) = (i, 0);
            }

            bytes += size;
        }

        _ = SendAsync([.. attempts.Skip(first)]);
    }

    /// <summary>Sends one batch or many in one call. All have the same node and route.</summary>
    /// <param name="attempts">The batches.</param>
    /// <param name="direct">The result of <see cref="Route.DirectTo"/> if this runs on a caller's thread; otherwise null.</param>
    /// <param name="mayEndAtOnce">Whether the silo's own node may complete the operation on that caller's thread.</param>
    private async Task SendAsync(ClerkAttempt[] attempts, INodeLink? direct = null, bool mayEndAtOnce = false)
    {
        (string node, Route route) = (attempts[0].Node, (Route)attempts[0].Route!);
        ClerkMetrics.Sent(attempts.Length, route.Node != node);
        int changes = route.Changes;
        Task<SubmitReply>[] replies;
        bool isNested = true;
        try
        {
            SubmitRequests request = new(
                Array.ConvertAll(attempts, static attempt => attempt.GroupName),
                Array.ConvertAll(attempts, route.RequestFor));
            INodeLink link = direct ?? route.To(node, attempts.Sum(static attempt => attempt.Payload.Length));
            Task<Task<SubmitReply>[]> call = link.SubmitAsync(request);
            isNested = link is IHomeNode && call.IsCompleted && (direct is null || mayEndAtOnce);
            // The next attempt must not nest. It may also be a grain call, which must not inherit the caller's grain.
            bool leavesThread = !isNested && (direct is not null || link is IHomeNode);
            replies = await call.ConfigureAwait(leavesThread ? ConfigureAwaitOptions.ForceYielding : ConfigureAwaitOptions.None);
        }
#pragma warning disable CA1031 // Any exception means that the attempts failed. The operations' callers learn of it at their deadlines.
        catch (Exception e)
#pragma warning restore CA1031
        {
            AttemptFailure failure = e is NodeUnavailableException ? AttemptFailure.NotDelivered : AttemptFailure.Unknown;
            End(attempts, [], changes, isNested, failure, CallFailure.Describe(e));
            return;
        }

        int ready = 0;
        for (int i = 0; i < attempts.Length; i++)
        {
            if (!replies[i].IsCompletedSuccessfully)
            {
                _ = EndLateAsync(attempts[i], replies[i], changes);
                continue;
            }

            (attempts[ready], replies[ready]) = (attempts[i], replies[i]);
            ready++;
        }

        End(attempts.AsSpan(0, ready), replies.AsSpan(0, ready), changes, isNested);
    }

    /// <summary>Waits for a reply that was pending when the others in its call arrived.</summary>
    private async Task EndLateAsync(ClerkAttempt attempt, Task<SubmitReply> reply, int changes)
    {
        string? problem = null;
        try
        {
            await reply.ConfigureAwait(false);
        }
#pragma warning disable CA1031 // As above. A failure to reach the node at this point says nothing about the earlier call.
        catch (Exception e)
#pragma warning restore CA1031
        {
            problem = CallFailure.Describe(e);
        }

        // The event loop of the silo's own node may have completed the reply, and must not run callers' code.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        if (problem is null) End([attempt], [reply], changes, isNested: false);
        else End([attempt], [], changes, isNested: false, AttemptFailure.Unknown, problem);
    }

    /// <summary>
    /// Reports outcomes to the core: the replies, or the failure if there are none. After an answer to several callers, a queued flush sends the next call.
    /// These callers run before the flush. The call therefore contains their next operations, too, which reduces the number of calls.
    /// </summary>
    /// <remarks>A nested call runs inside the sender, perhaps in a grain. It leaves further attempts to the pool.</remarks>
    private void End(
        ReadOnlySpan<ClerkAttempt> attempts, ReadOnlySpan<Task<SubmitReply>> replies, int changes, bool isNested,
        AttemptFailure failure = AttemptFailure.Unknown, string problem = "")
    {
        ClerkEffects? effects;
        bool flush = false;
        lock (_lock)
        {
            if (_disposed) return;
            long nowMs = NowMs();
            bool isAnswered = !replies.IsEmpty || failure == AttemptFailure.NotDelivered;
            for (int i = 0; i < attempts.Length; i++)
            {
                Route route = (Route)attempts[i].Route!;
                _routes.End(attempts[i].Node, route, attempts[i].SentMs, isAnswered, nowMs);
                bool certain = attempts[i].Kind != AttemptKind.Write || route.Changes == changes;
                if (!replies.IsEmpty) _core.OnReply(attempts[i], Translate(replies[i].Result, certain), nowMs);
                else _core.OnFailed(attempts[i], certain ? failure : AttemptFailure.Unknown, problem, nowMs);
            }

            if (_core.Effects.Completions.Count > 1)
            {
                flush = !_flushQueued;
                _flushQueued = true;
                effects = TakeEffects();
            }
            else
            {
                effects = Advance();
            }
        }

        try
        {
            if (isNested && effects is { Sends.Count: > 0 }) Queue(new QueuedEffects(this, effects));
            else CarryOut(effects);
        }
        finally
        {
            // Queue the flush even if a listener of the metrics throws. Otherwise it would stay marked as queued and never run.
            if (flush) Queue(this);
        }
    }

    private static ClerkReply Translate(SubmitReply reply, bool certain)
    {
        OutcomeStatus status = reply.Status;
        if (!certain && status is not (OutcomeStatus.Ok or OutcomeStatus.Invalid)) status = OutcomeStatus.Unknown;
        if (reply.Status == OutcomeStatus.Busy) ClerkMetrics.Refused();
        return new ClerkReply(status, reply.Result, reply.LeaderHint, reply.LogTimeMs, reply.Error, MayBeCopy: !certain, reply.RetryAfterMs)
        {
            IsForbidden = reply.IsForbidden, HasOnePhase = reply.HasOnePhase,
        };
    }

    private sealed class QueuedEffects(OrleansClerk clerk, ClerkEffects effects) : IThreadPoolWorkItem
    {
        public void Execute() => clerk.CarryOut(effects);
    }
}
