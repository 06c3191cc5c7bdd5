using System.ComponentModel;

namespace Quorleans.Raft;

/// <summary>
/// One member of one group: the Raft algorithm as a pure, deterministic state machine. Methods take events; <see cref="TakeOutput"/> returns the resulting
/// work. It uses no clock, task, thread, lock, I/O or logger: time comes from <see cref="Tick"/>, randomness from a seed.
/// </summary>
/// <remarks>
/// Storage is always asynchronous: the core continues while its writes are in progress. It holds back everything that must not be sent before
/// they are durable: granted votes, acknowledgements, its own vote, and its own share in a commit. The files are split by topic: Election, Replication,
/// Reads, Snapshots, Durability, Transfer, Configuration, Membership, Quiet, Suspicion.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class RaftCore
{
    private readonly RaftOptions _options;
    private readonly SortedList<MemberId, Progress> _peers = [];
    private SplitMix64 _random;
    private long _sequence;

    /// <summary>Creates a member from the content of its disk.</summary>
    /// <param name="options">The options.</param>
    /// <param name="group">Its group.</param>
    /// <param name="self">Its own id.</param>
    /// <param name="restore">The content of its disk.</param>
    /// <param name="seed">
    /// Determines its election timeouts and the first number of its requests. It must differ for each member and each start: otherwise a late answer to a request
    /// before the restart could be taken for the answer to a new one.
    /// </param>
    /// <exception cref="InvariantViolationException">The content of the disk is contradictory.</exception>
    public RaftCore(RaftOptions options, GroupId group, MemberId self, RaftRestore restore, ulong seed)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(restore);
        options.Validate();
        (_options, Group, Self, _random) = (options, group, self, new SplitMix64(seed));
        _sequence = (long)(_random.Next() >> 24); // avoids the request numbers that were used before a restart

        SnapshotMetadata? snapshot = restore.Snapshot;
        Log = new RaftLog(snapshot?.Index ?? LogIndex.Zero, snapshot?.Term ?? Term.Zero, snapshot?.Time ?? LogTime.Zero)
        {
            PinsPayloads = options.PinsPayloads,
        };
        Snapshot = snapshot;
        _configurations.Add(snapshot?.Membership ?? restore.InitialMembership);
        foreach (LogEntry entry in restore.Entries) AppendToLog(entry);

        (Term, Vote) = (restore.HardState.Term, restore.HardState.Vote);
        Invariant.Check(Log.LastTerm <= Term || Log.LastIndex == LogIndex.Zero, $"The log holds term {Log.LastTerm}, beyond the hard state's {Term}.");
        Durable = Log.LastIndex;
        _handed = Log.LastIndex;
        Commit = LogIndex.Max(Log.BaseIndex, LogIndex.Min(restore.HardState.Commit, Log.LastIndex));
        Applied = Log.BaseIndex;
        _applyHanded = Log.BaseIndex;
        ResetElectionTimer();
    }

    /// <summary>The group.</summary>
    public GroupId Group { get; }

    /// <summary>This member.</summary>
    public MemberId Self { get; }

    /// <summary>Its current role.</summary>
    public RaftRole Role { get; private set; }

    /// <summary>The latest term seen.</summary>
    public Term Term { get; private set; }

    /// <summary>The member that got its vote in <see cref="Term"/>.</summary>
    public MemberId Vote { get; private set; }

    /// <summary>The leader of <see cref="Term"/>, as far as known.</summary>
    public MemberId Leader { get; private set; }

    /// <summary>The log.</summary>
    public RaftLog Log { get; }

    /// <summary>The highest index known to be committed.</summary>
    public LogIndex Commit { get; private set; }

    /// <summary>The highest index that the driver has applied.</summary>
    public LogIndex Applied { get; private set; }

    /// <summary>The highest index that is durable on this member's own disk.</summary>
    public LogIndex Durable { get; private set; }

    /// <summary>The newest snapshot, or null.</summary>
    public SnapshotMetadata? Snapshot { get; private set; }

    /// <summary>The group's log time. It advances with a leader's ticks; a follower has the time of the leader's last message.</summary>
    public LogTime Now => Role == RaftRole.Leader
        ? new LogTime(_leaderTimeBase.Milliseconds + (_leaderTicks + _ticksAhead) * _options.TickMilliseconds)
        : _heardTime > Log.LastTime ? _heardTime : Log.LastTime;

    /// <summary>
    /// Advances a leader's log time, so that the next entries are not stamped earlier. It never sets the time back. This is for commands from another group that contain
    /// times of that group's log. It has no effect on other members.
    /// </summary>
    /// <param name="time">The earliest time of the next entry.</param>
    public void RaiseTime(LogTime time)
    {
        if (Role == RaftRole.Leader && time > Now) _leaderTimeBase = new LogTime(_leaderTimeBase.Milliseconds + time.Milliseconds - Now.Milliseconds);
    }

    /// <summary>Advances time by one tick.</summary>
    public void Tick()
    {
        if (_ticksAhead > 0) _ticksAhead--;
        else _electionElapsed++;
        if (Role == RaftRole.Leader) TickLeader();
        else if (_electionElapsed >= _electionTimeout + ExtensionTicks) OnElectionTimeout();
    }

    /// <summary>Handles a message from another member.</summary>
    /// <param name="message">The message. The caller has checked cluster, group incarnation and receiver.</param>
    public void Step(RaftMessage message)
    {
        ArgumentNullException.ThrowIfNull(message);
        Invariant.Check(message.To == Self, $"Member {Self} was given a message for {message.To}.");
        if (IsRemoved || AnswerIfRemoved(message)) return;
        NoteSignOfLife(message);
        if (message.Term > Term && !AdoptTerm(message)) return;
        if (message.Term < Term)
        {
            AnswerStale(message);
            return;
        }

        switch (message.Kind)
        {
            case MessageKind.RequestVote: StepRequestVote(message); break;
            case MessageKind.RequestVoteReply: StepRequestVoteReply(message); break;
            case MessageKind.AppendEntries: StepAppendEntries(message); break;
            case MessageKind.AppendEntriesReply: StepAppendEntriesReply(message); break;
            case MessageKind.InstallSnapshot: StepInstallSnapshot(message); break;
            case MessageKind.InstallSnapshotReply: StepInstallSnapshotReply(message); break;
            case MessageKind.TimeoutNow: StepTimeoutNow(message); break;
            case MessageKind.ReadIndex: StepReadIndex(message); break;
            case MessageKind.ReadIndexReply: StepReadIndexReply(message); break;
            case MessageKind.TimeoutNowReply: break;
            case >= MessageKind.Join and <= MessageKind.CheckupReply: break; // handled by the node
            default: break;
        }
    }

    /// <summary>Proposes a command. Only a leader accepts it.</summary>
    /// <param name="payload">The command; must never change again.</param>
    /// <param name="isUrgent">Whether the cluster itself needs the command. Clients' commands then do not cause its refusal.</param>
    /// <returns>Its index, or the reason for a refusal.</returns>
    public ProposeResult Propose(ReadOnlyMemory<byte> payload, bool isUrgent = false)
    {
        // A leader that transfers its leadership accepts nothing more, so that all accepted proposals are decided before it ends.
        if (Role != RaftRole.Leader || !_transferTarget.IsNone || !Membership.IsVoter(Self)) return new ProposeResult(ProposeStatus.NotLeader, default, default);
        if (payload.Length > _options.MaxEntryBytes) return new ProposeResult(ProposeStatus.TooLarge, default, default);
        if (IsBusy(payload.Length, isUrgent)) return new ProposeResult(ProposeStatus.Busy, default, default);
        return new ProposeResult(ProposeStatus.Accepted, AppendAsLeader(EntryKind.Command, payload), Term);
    }

    /// <summary>The number of entries that are not applied here yet, committed or not.</summary>
    public long PendingEntries => Log.LastIndex - Applied;

    /// <summary>The bytes of the entries that are not applied here yet, as byte limits count them.</summary>
    public long PendingBytes => _pendingBytes;

    private bool IsBusy(int bytes, bool isUrgent) => isUrgent
        ? _pendingBytes + bytes > 2 * _options.MaxPendingBytes
        : _pendingBytes + bytes > _options.MaxPendingBytes || PendingEntries >= _options.MaxPendingEntries;

    /// <summary>Returns the work since the last call. <see cref="RaftOutput"/> describes the order in which to do it.</summary>
    /// <param name="output">Overwritten with the new work.</param>
    public void TakeOutput(RaftOutput output)
    {
        ArgumentNullException.ThrowIfNull(output);
        output.Clear();
        AdvanceMembership();
        if (Role == RaftRole.Leader)
        {
            StartReadRound();
            SendEntries();
        }

        TakeWrites(output);
        Move(_outbox, output.Messages);
        Move(_chunks, output.Chunks);
        Move(_readStates, output.Reads);
        TakeApply(output);
        output.RoleChanged = _roleChanged;
        _roleChanged = false;
    }

    private static void Move<T>(List<T> from, List<T> to)
    {
        to.AddRange(from);
        from.Clear();
    }

    private void TakeApply(RaftOutput output)
    {
        LogIndex to = LogIndex.Min(Commit, Durable);
        if (to <= _applyHanded) return;
        (output.ApplyFrom, output.ApplyTo) = (_applyHanded.Next, to);
        _applyHanded = to;
    }

    /// <summary>Records that the driver has applied all entries up to <paramref name="index"/>.</summary>
    /// <param name="index">At most the last <see cref="RaftOutput.ApplyTo"/>.</param>
    public void OnApplied(LogIndex index)
    {
        Invariant.Check(index <= _applyHanded, $"Applied {index}, but only {_applyHanded} was handed out.");
        Invariant.Check(index <= Durable, $"Applied {index}, but only {Durable} is durable here.");
        if (index <= Applied) return;
        foreach (ref readonly LogEntry entry in Log.Range(Applied.Next, index)) _pendingBytes -= entry.Size;
        Applied = index;
    }
}
