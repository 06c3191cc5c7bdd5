using System.ComponentModel;
using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// The store as a replicated state machine. It applies batches of writes exactly once, and answers batches of reads from the current state (formats:
/// <see cref="KeyValueCodec"/>). It is deterministic: its only clock is the entries' log time.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class KeyValueStateMachine : IStateMachine, IVersionedMachine
{
    private readonly ShardFunction _shardFunction;
    private readonly KeyValueLimits _limits;
    private readonly ResultBatchBuilder _results = new();
    private readonly ShardScan _scan;
    private StoreState _state;
    private GroupCommit? _group;

    /// <summary>Creates the empty store of a replica group.</summary>
    /// <param name="shardFunction">The cluster's shard function.</param>
    /// <param name="limits">The cluster's limits.</param>
    /// <param name="self">The group.</param>
    /// <param name="ownsAll">Whether it owns all shards at epoch 1, like a new cluster's first group. All other groups start without shards.</param>
    /// <param name="handoff">The maximum sizes of hand-off steps.</param>
    /// <exception cref="ArgumentException">The limits contradict each other.</exception>
    public KeyValueStateMachine(
        ShardFunction shardFunction, KeyValueLimits limits, GroupRef self, bool ownsAll, HandoffLimits? handoff = null)
    {
        ArgumentNullException.ThrowIfNull(shardFunction);
        ArgumentNullException.ThrowIfNull(limits);
        if (limits.Problem() is { } problem) throw new ArgumentException(problem, nameof(limits));
        _shardFunction = shardFunction;
        _limits = limits;
        _scan = new ShardScan(limits);
        _handoff = new ShardHandoff(self, shardFunction, limits, handoff ?? HandoffLimits.Default);
        _state = new StoreState(shardFunction.ShardCount, ownsAll);
        _described = new ShardStatus[shardFunction.ShardCount];
        _operations = new long[shardFunction.ShardCount];
    }

    /// <summary>Creates the empty store of a new cluster's first group.</summary>
    /// <param name="shardFunction">The cluster's shard function.</param>
    /// <param name="limits">The cluster's limits.</param>
    /// <exception cref="ArgumentException">The limits contradict each other.</exception>
    public KeyValueStateMachine(ShardFunction shardFunction, KeyValueLimits limits)
        : this(shardFunction, limits, new GroupRef(1, 1), ownsAll: true)
    {
    }

    /// <summary>Creates an empty store with the default shard function and limits.</summary>
    public KeyValueStateMachine()
        : this(ShardFunction.Default, KeyValueLimits.Default)
    {
    }

    /// <summary>The size of the store. Cheap. On another thread the values may be slightly old, or read between two operations.</summary>
    public KeyValueStatistics Statistics
    {
        get
        {
            long keys = 0, bytes = 0, sessions = 0, results = 0;
            StoreState state = _state;
            foreach (Shard shard in state.Shards)
            {
                if (!state.Serves(shard.Id.Value)) continue;
                keys += shard.VisibleKeys;
                bytes += shard.VisibleBytes;
                sessions += shard.Sessions.Count - shard.Sessions.Fences;
                results += shard.Sessions.Results;
            }

            return new KeyValueStatistics(keys, bytes, sessions, results);
        }
    }

    /// <summary>
    /// A digest of everything that reads and retries can observe. It is equal on all replicas that applied the same entries, from the log or from a
    /// snapshot. Each write updates it; reading it only adds the shards' digests.
    /// </summary>
    public UInt128 Digest
    {
        get
        {
            UInt128 sum = 0;
            foreach (Shard shard in _state.Shards) sum += shard.Seal;
            return sum + _state.HandoffDigest();
        }
    }

    /// <inheritdoc/>
    /// <exception cref="InvariantViolationException"><see cref="Validate"/> would refuse the entry, or log time decreased.</exception>
    public ReadOnlyMemory<byte> Apply(in LogEntry entry, bool wantResult)
    {
        BeginChanges(entry.Payload);
        ReadOnlyMemory<byte> result = ApplyEntry(entry, wantResult);
        EndChanges();
        return result;
    }

    private ReadOnlyMemory<byte> ApplyEntry(in LogEntry entry, bool wantResult)
    {
        long now = entry.Time.Milliseconds;
        Invariant.Check(now >= _state.TimeMs, $"log time went back from {_state.TimeMs} to {now} ms at index {entry.Index}");
        _state.TimeMs = now;
        _view = null;

        ReadOnlySpan<byte> payload = entry.Payload.Span;
        // Stop at an entry that other replicas may understand. Skipping it would make the states differ.
        Invariant.Check(VersionNeededBy(payload) <= Formats.Highest, $"the committed entry {entry.Index} has a newer format than this program supports. Upgrade it");
        if (TailCommand.Is(payload)) return ApplyTails(entry);
        if (KeyValueCodec.IsInternal(payload)) return RaiseVersion.Is(payload) ? ApplyVersion(entry) : TimePassed.Is(payload) ? ApplyTime(entry) : ApplyHandoff(entry, wantResult);
        var batch = new WriteBatchReader(payload);
        if (wantResult) _results.Begin(batch.Count);
        long bodies = 0;
        int admitted = CountAdmitted(payload, batch.Count, isQuery: false);
        GroupCommit? group = GroupTransaction.MayBeIn(payload) ? _group ??= new GroupCommit(_shardFunction, _limits) : null;
        group?.Begin(_state, payload, admitted, now);
        for (int i = 0; batch.TryRead(out WriteOperationView operation); i++)
        {
            if (admitted-- <= 0)
            {
                if (wantResult) _results.Add(OperationStatus.Busy, 0);
                continue;
            }

            // The entry's position in the log decides who owns the shard, not the time at which the operation arrived.
            int shard = _shardFunction.Of(operation.Key).Value;
            if (_state.Phases[shard] != ShardPhase.Serving && !_state.Serves(shard))
            {
                if (wantResult) _handoff.Refuse(_state, shard, _results);
                continue;
            }

            // Refuse before anything is changed, and only by the content of the entry and the state. All replicas must decide the same, including
            // those that need no result.
            if (bodies > 0 && MaxResultBytes(operation.Kind) is > 0 and var most && bodies + most > _limits.MaxReplyBytes)
            {
                if (wantResult) _results.Add(OperationStatus.Busy, 0);
                continue;
            }

            if (_state.Phases[shard] != ShardPhase.Serving) RecordForExport(shard, now, batch.Client, batch.Encoded, operation);
            CachedResult result = _state.Shards[shard].Apply(batch.Client, operation, now, _limits, _state.Version, group?.At(i, shard));
            bodies += result.BodyBytes;
            CountOperation(shard);
            if (!wantResult) continue;
            if (result.Body is null) _results.Add(result.Status, result.Version);
            else _results.AddBody(result.Status, result.Version, result.Body);
        }

        group?.End();
        Invariant.Check(!batch.Error.IsError, $"the committed entry {entry.Index} cannot be applied: {batch.Error}");
        _state.Sweep(batch.Count, _limits.ResultRetentionMs);
        return wantResult ? _results.Build() : default;
    }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> request)
    {
        if (KeyValueCodec.IsInternal(request.Span)) return AnswerHandoff(request);
        var batch = new ReadBatchReader(request.Span);
        _results.Begin(batch.Count);
        bool first = true;
        int admitted = CountAdmitted(request.Span, batch.Count, isQuery: true);
        while (batch.TryRead(out ReadOperationView operation))
        {
            // Always answer the first read, so that a client that repeats the others makes progress.
            int room = first ? int.MaxValue : _limits.MaxReplyBytes - _results.Length;
            if (admitted-- <= 0) _results.Add(OperationStatus.Busy, 0);
            else if (operation.Kind == OperationKind.Get) Get(operation.Key, room);
            else if (operation.Kind == OperationKind.ReadTransaction) ReadTransaction(operation.Key, operation.Body, room);
            else if (room <= 0) _results.Add(OperationStatus.Busy, 0);
            else _scan.Run(_state, operation, _results, room);
            first = false;
        }

        if (batch.Error.IsError) throw new ArgumentException(batch.Error.Message, nameof(request));
        return _results.Build();
    }

    /// <inheritdoc/>
    public string? Validate(ReadOnlyMemory<byte> payload, bool isQuery)
    {
        if (!isQuery && TimePassed.Is(payload.Span)) return "Only a group's leader can advance its time.";
        if (!isQuery && RaiseVersion.Is(payload.Span)) return RaiseVersion.Read(payload.Span, Formats, out _).Message;
        if (!isQuery && TailCommand.Is(payload.Span)) return ValidateTails(payload.Span);
        if (KeyValueCodec.IsInternal(payload.Span)) return ValidateHandoff(payload, isQuery);
        ValidationError error = isQuery
            ? BatchValidator.CheckReads(payload.Span, _limits, _shardFunction)
            : BatchValidator.CheckWrites(payload.Span, _limits, _shardFunction);
        return error.Message ?? (isQuery ? null : ClusterFormats.Refusal(VersionNeededBy(payload.Span), ClusterVersion));
    }

    /// <inheritdoc/>
    public ISnapshotView Capture() => new StoreSnapshotView(_state.Clone(), _shardFunction.Name, Self, Pin());

    /// <inheritdoc/>
    public object Load(Stream source, CancellationToken cancellationToken)
    {
        StoreState state = ReadSnapshot(source, out byte[]? catalog, cancellationToken);
        if (catalog is null) return state;
        if (Files is null) throw new InvalidDataException("The key/value snapshot names files, which only a Quorleans node can read.");
        Files.Open(state, catalog);
        return state;
    }

    /// <inheritdoc/>
    /// <exception cref="ArgumentException">The object was not returned by <see cref="Load"/>.</exception>
    public void Install(object loaded)
    {
        if (loaded is not StoreState state) throw new ArgumentException("Only a result of Load can be installed.", nameof(loaded));
        _state.Files?.Dispose();
        (_state, _view) = (state, null);
        _hasTold = false;
        _handoff.Reset();
    }

    private long MaxResultBytes(OperationKind kind)
    {
        OperationInfo info = OperationTable.Of(kind);
        bool hasResults = kind is OperationKind.Transaction or OperationKind.CommitStep or OperationKind.GroupTransaction;
        return hasResults || info.ReturnsValue ? info.ResultBytes ?? _limits.MaxTransactionResultBytes : 0;
    }

    private bool IsElsewhere(ReadOnlySpan<byte> key, out int shard)
    {
        shard = _shardFunction.Of(key).Value;
        CountOperation(shard);
        if (_state.Phases[shard] == ShardPhase.Serving || _state.Serves(shard)) return false;
        _handoff.Refuse(_state, shard, _results);
        return true;
    }

    private void ReadTransaction(ReadOnlySpan<byte> key, ReadOnlySpan<byte> body, int room)
    {
        if (IsElsewhere(key, out int shard)) return;
        CachedResult result = new TransactionExecutor(_state.Shards[shard].KeySpace, _limits).Read(body);
        if (result.Body is null) _results.Add(result.Status, 0);
        else if (result.Status != OperationStatus.Busy && result.Body.Length > room) _results.Add(OperationStatus.Busy, 0);
        else _results.AddBody(result.Status, result.Version, result.Body);
    }

    private void Get(ReadOnlySpan<byte> key, int room)
    {
        if (IsElsewhere(key, out int shard)) return;

        if (_state.Shards[shard].KeySpace.Locks.FindLock(key) is { } held)
        {
            _results.AddBody(OperationStatus.Busy, held);
            return;
        }

        long version = _state.Shards[shard].KeySpace.Read(key, out ReadOnlySpan<byte> value);
        if (version == 0) _results.Add(OperationStatus.NotFound, 0);
        else if (value.Length > room) _results.Add(OperationStatus.Busy, 0);
        else _results.AddValue(value, version);
    }
}
