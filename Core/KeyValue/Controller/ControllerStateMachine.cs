using System.Collections.Immutable;
using System.ComponentModel;
using Quorleans.Raft;

namespace Quorleans.KeyValue.Controller;

/// <summary>
/// The shard controller as a replicated state machine. It keeps numbered configurations, the state of each group, and at most one pending move for each shard
/// (encodings: <see cref="ControllerCodec"/>). Pure and deterministic.
/// </summary>
/// <remarks>
/// A configuration names the <b>target</b> of each shard. The <b>owner</b> and its epoch change only when a group reports that its log has committed the move:
/// <code>
/// shard 7: owner g1, epoch 4, target g1
///   Join g2        → target g2, move 90 (g1 → g2, epoch 4 → 5)
///   Leave g2       → target g1; move 90 is pending, and only the source's log knows whether it can be stopped
///   MoveAborted 90 → owner g1, epoch 4: the target; g2 is gone
///   MoveCommitted 90 instead → owner g2, epoch 5, and at once move 97 (g2 → g1, epoch 5 → 6); g2 stays until that is committed
/// </code>
/// See <c>MoveTests.LeaveOfADestination_IsSettledByWhatTheSourcesLogDecided</c>.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ControllerStateMachine : IStateMachine, IVersionedMachine
{
    private readonly ControllerOptions _options;
    private ControllerState _state;
    private KnownDigest? _digest;

    /// <summary>Creates a controller in the initial state of a cluster.</summary>
    /// <param name="options">The cluster's options.</param>
    /// <exception cref="ArgumentException">The options are invalid.</exception>
    public ControllerStateMachine(ControllerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (options.Problem() is { } problem) throw new ArgumentException(problem, nameof(options));
        _options = options;
        _state = ControllerState.Genesis(options);
    }

    /// <summary>The formats that the program supports. Default: <see cref="ClusterFormats.Own"/>.</summary>
    public ClusterFormats Formats { get; init; } = ClusterFormats.Own;

    /// <summary>
    /// The group's cluster version. The initial value is the version with which the cluster begins. Default: <see cref="ClusterFormats.Newest"/>.
    /// </summary>
    public int ClusterVersion
    {
        get => _state.Version;
        init => _state = _state with { Version = value };
    }

    /// <summary>Called on the node's loop when the map has changed. Must be quick.</summary>
    public Action? MapChanged { get; init; }

    /// <summary>The map that this replica has applied, which may be older than the leader's. Immutable and thread-safe.</summary>
    public ShardMap Map => _state.Map;

    /// <summary>The newest configuration that this replica has applied. It may be older than the leader's, like <see cref="Map"/>.</summary>
    public ShardConfiguration Newest => _state.Newest;

    /// <summary>A digest of the whole state. It is equal on all replicas that applied the same entries. After a change of the state, reading it encodes a snapshot.</summary>
    public UInt128 Digest
    {
        get
        {
            ControllerState state = _state;
            if (_digest is { } known && ReferenceEquals(known.State, state)) return known.Digest;
            UInt128 digest = ControllerSnapshot.DigestOf(state, _options);
            _digest = new KnownDigest(state, digest);
            return digest;
        }
    }

    internal ControllerState State => _state;

    /// <inheritdoc/>
    /// <exception cref="InvariantViolationException"><see cref="Validate"/> would refuse the entry, or log time decreased.</exception>
    public ReadOnlyMemory<byte> Apply(in LogEntry entry, bool wantResult)
    {
        long now = entry.Time.Milliseconds;
        Invariant.Check(now >= _state.TimeMs, $"log time went back from {_state.TimeMs} to {now} ms at index {entry.Index}");
        // Stop at an entry that other replicas may understand. Skipping it would make the states differ.
        Invariant.Check(VersionNeededBy(entry.Payload.Span) <= Formats.Highest, $"the committed entry {entry.Index} has a newer format than this program supports. Upgrade it");
        if (RaiseVersion.Is(entry.Payload.Span)) return ApplyVersion(entry);
        ValidationError error = ControllerCodec.TryRead(entry.Payload.Span, out CommandSession session, out ControllerCommand? command);
        Invariant.Check(!error.IsError, $"the committed entry {entry.Index} cannot be applied: {error}");

        ControllerState state = _state with { TimeMs = now };
        ControllerResult result = session.IsNone ? Execute(ref state, command!, entry.Index) : ExecuteOnce(ref state, session, command!, entry.Index);
        bool isNewMap = state.Map.Revision != _state.Map.Revision;
        _state = Sweep(state);
        if (isNewMap) MapChanged?.Invoke();
        return wantResult ? ControllerCodec.Encode(result) : default;
    }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> request)
    {
        ValidationError error = ControllerCodec.TryRead(request.Span, out ControllerQuery? query);
        if (error.IsError) throw new ArgumentException(error.Message, nameof(request));
        return ControllerCodec.Encode(query switch
        {
            ConfigurationQuery configuration => Answer(configuration.Number),
            MapQuery map => new MapAnswer(_state.Map.Revision, map.KnownRevision == _state.Map.Revision ? null : _state.Map),
            PlanQuery plan => Plan(plan.Command),
            _ => throw new ArgumentException("The request is not a query.", nameof(request)),
        });
    }

    /// <inheritdoc/>
    public string? Validate(ReadOnlyMemory<byte> payload, bool isQuery)
    {
        if (payload.Length > _options.Limits.MaxRequestBytes) return $"The request has {payload.Length} bytes; the limit is {_options.Limits.MaxRequestBytes}. Name fewer groups at a time.";
        if (isQuery) return ControllerCodec.TryRead(payload.Span, out ControllerQuery? _).Message;
        if (RaiseVersion.Is(payload.Span)) return RaiseVersion.Read(payload.Span, Formats, out _).Message;
        return ControllerCodec.TryRead(payload.Span, out CommandSession _, out _).Message ?? ClusterFormats.Refusal(VersionNeededBy(payload.Span), ClusterVersion);
    }

    /// <inheritdoc/>
    public int VersionNeededBy(ReadOnlySpan<byte> payload) => Formats.NeededBy(payload);

    /// <inheritdoc/>
    public ISnapshotView Capture() => new ControllerSnapshot(_state, _options);

    /// <inheritdoc/>
    public object Load(Stream source, CancellationToken cancellationToken) => ControllerSnapshot.Load(source, _options, Formats, cancellationToken);

    /// <inheritdoc/>
    /// <exception cref="ArgumentException">The object was not returned by <see cref="Load"/>.</exception>
    public void Install(object loaded)
    {
        if (loaded is not ControllerState state) throw new ArgumentException("Only a result of Load can be installed.", nameof(loaded));
        _state = state;
        MapChanged?.Invoke();
    }

    private ReadOnlyMemory<byte> ApplyVersion(in LogEntry entry)
    {
        ValidationError error = RaiseVersion.Read(entry.Payload.Span, Formats, out int version);
        Invariant.Check(!error.IsError, $"the committed entry {entry.Index} cannot be applied: {error.Message}");
        ControllerState state = _state with { TimeMs = entry.Time.Milliseconds };
        if (state.Version < ClusterFormats.SessionsEnd && version >= ClusterFormats.SessionsEnd) state = EndUnbounded(state);
        // Two leaders may have proposed the entry. The version never decreases.
        _state = Sweep(state with { Version = Math.Max(state.Version, version) });
        return default;
    }

    // Earlier versions kept sessions without a deadline forever, and a full table refuses every command. These sessions now get the current time as
    // their deadline. A client gives up after 10 s, and the retention time is longer.
    private static ControllerState EndUnbounded(ControllerState state)
    {
        ImmutableSortedDictionary<ClientId, ControllerSession>.Builder sessions = state.Sessions.ToBuilder();
        foreach ((ClientId client, ControllerSession session) in state.Sessions)
        {
            if (session.LatestDeadlineMs == ControllerSession.NoDeadline) sessions[client] = session.EndBy(state.TimeMs);
        }

        return state with { Sessions = sessions.ToImmutable() };
    }

    private ControllerResult Execute(ref ControllerState state, ControllerCommand command, LogIndex index)
    {
        var edit = new MapEdit(state.Map, _options, index.Value) { ClusterVersion = state.Version };
        ControllerResult result = edit.Execute(command);
        if (result.Status == ControllerStatus.Ok) state = state.With(edit, _options.Limits);
        return result;
    }

    // Checks in the same order as the store whether the command is acknowledged or done, past its deadline, or over a limit. Only then executes it.
    private ControllerResult ExecuteOnce(ref ControllerState state, CommandSession command, ControllerCommand body, LogIndex index)
    {
        long number = state.Map.Number;
        if (state.Sessions.TryGetValue(command.Client, out ControllerSession? session))
        {
            if (command.Sequence <= session.Floor) return new ControllerResult(ControllerStatus.Stale, number);
            session = session.Acknowledge(command.Floor);
            state = state with { Sessions = state.Sessions.SetItem(command.Client, session) };
            if (session.TryGet(command.Sequence, out ControllerResult before)) return before;
        }

        long deadline = command.DeadlineMs == 0 ? ControllerSession.NoDeadline : command.DeadlineMs;
        if (state.TimeMs > deadline)
        {
            // The result would still be stored, so its absence proves that the command was not executed.
            bool wouldBeHere = deadline >= state.TimeMs - _options.Limits.ResultRetentionMs;
            return new ControllerResult(wouldBeHere ? ControllerStatus.DeadlinePassed : ControllerStatus.Stale, number);
        }

        bool full = session is null ? state.Sessions.Count >= _options.Limits.MaxSessions : session.Results.Length >= _options.Limits.MaxSessionResults;
        if (full) return new ControllerResult(ControllerStatus.Busy, number);
        session ??= new ControllerSession(command.Floor, 0, []);
        ControllerResult result = Execute(ref state, body, index);
        // Give the session an end, because otherwise each console command would leave a session forever.
        if (deadline == ControllerSession.NoDeadline && state.Version >= ClusterFormats.SessionsEnd) deadline = state.TimeMs + ControllerLimits.UnboundedRetentionMs;
        session = session.Add(new SessionResult(command.Sequence, deadline, result));
        state = state with { Sessions = state.Sessions.SetItem(command.Client, session) };
        return result;
    }

    private ControllerState Sweep(ControllerState state)
    {
        if (state.TimeMs < state.NextSweepMs) return state;
        int retention = _options.Limits.ResultRetentionMs;
        long cutoff = state.TimeMs - retention;
        ImmutableSortedDictionary<ClientId, ControllerSession>.Builder sessions = state.Sessions.ToBuilder();
        foreach ((ClientId client, ControllerSession session) in state.Sessions)
        {
            // After its last deadline the session can be deleted: late copies of its commands are refused by their own deadlines.
            if (session.LatestDeadlineMs < cutoff) sessions.Remove(client);
            else if (session.Sweep(cutoff) is var swept && !ReferenceEquals(swept, session)) sessions[client] = swept;
        }

        return state with { Sessions = sessions.ToImmutable(), NextSweepMs = state.TimeMs + Math.Max(1000, retention / 4) };
    }

    private ConfigurationAnswer Answer(long number)
    {
        long first = _state.History[0].Number, newest = _state.Newest.Number;
        if (number < 0 || number > newest) return new ConfigurationAnswer(first, _state.Newest);
        return new ConfigurationAnswer(first, number < first ? null : _state.History[(int)(number - first)]);
    }

    private PlanAnswer Plan(ControllerCommand command)
    {
        ControllerState after = _state;
        ControllerResult result = Execute(ref after, command, new LogIndex(_state.Map.Revision + 1));
        ImmutableArray<PlannedChange>.Builder changes = ImmutableArray.CreateBuilder<PlannedChange>();
        for (int i = 0; i < after.Map.Shards.Length; i++)
        {
            ShardPlace before = _state.Map.Shards[i];
            int target = after.Map.Shards[i].Target;
            if (before.Target != target) changes.Add(new PlannedChange(new ShardId(i), before.Target, target, before.Owner));
        }

        return new PlanAnswer(result, changes.DrainToImmutable());
    }

    // A single object, so that readers on other threads see a consistent state.
    private sealed record KnownDigest(ControllerState State, UInt128 Digest);
}
