using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>
/// Drives one group's core. All methods run on the node's loop. For each replica with work the loop calls four steps, so that all groups share one
/// write to the log: <see cref="TakeOutput"/>, <see cref="Write"/>, <see cref="Send"/>, <see cref="Finish"/>.
/// </summary>
internal sealed partial class Replica : ReplicaPort
{
    private readonly NodeLoop _node;
    private long _elapsedTo, _tickedTo;
    private readonly RaftOutput _output = new();
    private readonly Queue<Proposal> _proposals = new();
    private readonly InboundRequests _requests = new();
    private readonly Queue<(long Batch, DurabilityToken Token)> _tokens = new();
    private long _context;
    private LogIndex _applyTo;
    private bool _waitsToApply;

    internal RaftCore Core { get; }

    /// <summary>Its place in the loop's lists.</summary>
    internal int Place { get; set; }

    internal LogGroup LogGroup { get; }

    internal IStateMachine Machine { get; }

    /// <summary>The reason why the replica has stopped, or null.</summary>
    internal string? Failure => Health.Failure;

    /// <summary>Whether the replica is in the loop's list of replicas with work.</summary>
    internal bool IsDirty { get; set; }

    /// <summary>The last batch of the log that contains a record of this replica; 0 if there is none.</summary>
    internal long LastWrote { get; private set; }

    /// <summary>Whether committed entries or confirmed reads are left from the last turn.</summary>
    internal bool HasUnfinishedWork => Failure is null && ((_applyTo > Core.Applied && !_waitsToApply) || HasReadableQuery);

    internal bool AwaitsDurability => _tokens.Count > 0;

    private string? LeaderNode => Core.Membership.TryGet(Core.Leader, out Member leader) ? leader.Node : null;

    internal void Propose(Proposal proposal)
    {
        if (Core.Role != RaftRole.Leader)
        {
            proposal.SetResult(Redirect());
            return;
        }

        if (TryRefuseAsBlocked(proposal) || TryRefuse(proposal, _shortages.CheckBlockedFollowers())) return;
        bool isUrgent = (proposal.IsUrgent && !IsCopy(proposal.Payload)) || Machine.FreesSpace(proposal.Payload);
        if (Snapshots.LogIsTooLong && !isUrgent)
        {
            RefuseAsBusy(proposal, Writes, Snapshots.WhyLogIsTooLong);
            return;
        }

        if ((!isUrgent && TryRefuse(proposal, _diskQuota.Admit())) || TryWeigh(proposal) || _writePrefetcher.TryTake(proposal)) return;
        if (TryRefuse(proposal, _memoryQuota.Admit(proposal.Payload, isUrgent, proposal.IsUrgent, out long claim))) return;
        int size = proposal.Payload.Length + LogEntry.Overhead;
        if (!_node.TryClaimRoom(size, isUrgent))
        {
            // The log fails on its own thread. The loop stops the node in its next turn.
            if (_node.Log.Failure is { } failure) proposal.SetResult(Answer(OutcomeStatus.Unavailable, error: $"The log of node {_node.Options.Node} failed: {failure.Message}"));
            else if (_node.Log.HasRoom(size, isUrgent) && !_node.AwaitsSmallerSnapshot) RefuseAsBusy(proposal, Writes, "The disk is slower than the clients' writes, and too many bytes are waiting for it.");
            else if (_node.MakesSpace) RefuseAsBusy(proposal, Writes, $"{_node.DiskFullMessage} A snapshot is freeing space; try again soon.");
            else proposal.SetResult(Answer(OutcomeStatus.DiskFull, error: _node.DiskFullMessage));
            return;
        }

        Core.RaiseTime(proposal.NotBefore);
        ProposeResult result = Core.Propose(proposal.Payload, isUrgent);
        switch (result.Status)
        {
            case ProposeStatus.Accepted:
                (proposal.Index, proposal.Term, proposal.TakenAt) = (result.Index, result.Term, _node.Ticks);
                _proposals.Enqueue(proposal);
                _taken++;
                MemoryMeter.Claim(result.Index, claim);
                break;
            case ProposeStatus.Busy:
                RefuseAsBusy(proposal, Writes, RaftNode.TooMuchPending);
                break;
            case ProposeStatus.TooLarge:
                proposal.SetResult(Answer(OutcomeStatus.Invalid, error: _node.Options.ExplainTooLarge(proposal.Payload.Length)));
                break;
            default:
                proposal.SetResult(Answer(OutcomeStatus.NotLeader));
                break;
        }
    }

    internal void Receive(InboundRequest request)
    {
        RaftMessage message = request.Message;
        if (message.Kind == MessageKind.Checkup)
        {
            request.SetAnswer(_checkups.ReplyTo(message.From));
            OnCheckup(message);
            return;
        }

        if (!Survives(message))
        {
            request.Abandon(Failure!);
            return;
        }

        if (Guard.TryHold(request)) return;
        if (message.Kind == MessageKind.TimeoutNow && TryRefuseAsBlocked(request)) return;
        if (message.Kind == MessageKind.Repair)
        {
            _repairServer.Serve(request);
            return;
        }
        // Without its entries the request is a heartbeat: this member continues to follow the leader, and acknowledges no new entries. The leader
        // sends the entries again after a pause (Progress.TookFewer).
        if (message.Entries.Length > 0 && IsBlockedAndOverrun) message = message.WithoutEntries();
        if (message.Entries.Length > 0 && !_memoryQuota.HasMemoryFor(message)) message = message.WithoutEntries();
        if (message.Entries.Length > 0 && (Snapshots.LogIsTooLong || !TryClaimRoom(message.Entries))) message = message.WithoutEntries();
        long context = ++_context;
        _requests.Add(context, request);
        Lease.Expire();
        Core.Step(message.WithContext(context));
        if (message.Kind == MessageKind.AppendEntries && message.Term == Core.Term) Lease.Promise();
        Quiet.OnRequest(message);
    }

    /// <summary>
    /// Reserves space for a leader's entries. Clients' writes leave space for the votes of all groups. The shard controller and the membership table
    /// may use that space too, because no group can be repaired without them.
    /// </summary>
    private bool TryClaimRoom(LogEntry[] entries)
    {
        int size = LogEntries.SizeOf(entries);
        if (_node.TryClaimRoom(size, isUrgent: false, isReplicated: true)) return true;
        bool isUrgent = Group.Name is "ctl" or "members" || Array.TrueForAll(entries, entry =>
            entry.Kind != EntryKind.Command || (Machine.IsUrgent(entry.Payload) && !IsCopy(entry.Payload)));
        return isUrgent && _node.TryClaimRoom(size, isUrgent: true, isReplicated: true);
    }

    /// <summary>Handles a member's answer to a request of this replica.</summary>
    internal void OnReply(RaftMessage reply, TimeSpan sent)
    {
        if (reply.Kind == MessageKind.AppendEntriesReply) _shortages.Note(reply);
        if (reply.Kind == MessageKind.RepairReply) _repairClient.OnAnswered(reply.From, reply.Sequence, reply);
        else if (reply.Kind == MessageKind.CheckupReply) OnCheckup(reply);
        else if (!Guard.Withholds(reply)) Core.Step(reply);
        Guard.OnReply(reply);
        if (reply.Kind != MessageKind.AppendEntriesReply) return;
        Lease.OnPromise(reply.From, reply.Term, sent, reply.PromiseMs);
        Quiet.OnReply(reply);
    }

    internal void OnUndelivered(RaftMessage request)
    {
        if (request.Kind == MessageKind.Checkup) return;
        if (request.Kind == MessageKind.ReadIndex) Core.OnReadIndexLost(request.Sequence);
        else if (request.Kind == MessageKind.Repair) _repairClient.OnAnswered(request.To, request.Sequence, null);
        else Core.OnUnreachable(request.To, request.Sequence);
        ConsiderJoin(request.To);
    }

    /// <summary>Whether the replica has work in this turn.</summary>
    internal bool HasWork =>
        Core.HasOutput || HasUnfinishedWork || _change is not null || Core.IsRemoved || (Snapshots.IsDue && !Snapshots.IsBusy);

    /// <summary>The node's tick at which <see cref="Tick"/> must be called at the latest.</summary>
    internal long DueAt => Failure is not null ? long.MaxValue
        : Repairer.IsActive ? _tickedTo + 1
        : HasWork || _waitsToApply || _proposals.Count > 0 || Catalog.HasOldFiles || Snapshots.IsDue ? _tickedTo + 1
        : Math.Min(Guard.DueAt, _tickedTo + Core.IdleTicks);

    /// <summary>Whether the node's time has advanced since the last <see cref="Tick"/>.</summary>
    internal bool IsBehind => _tickedTo < _node.Ticks && Failure is null;

    /// <summary>Advances the time that the core needs to handle an event. <see cref="Tick"/> must follow in the same turn.</summary>
    internal void Elapse()
    {
        if (_elapsedTo == _node.Ticks) return;
        Core.Elapse((int)(_node.Ticks - _elapsedTo));
        _elapsedTo = _node.Ticks;
    }

    /// <summary>Advances the replica's time to that of the node.</summary>
    /// <param name="isDiskStalled">Whether no batch became durable for an election timeout.</param>
    /// <param name="isDiskFull">Whether the log has no space for another segment.</param>
    internal void Tick(bool isDiskStalled, bool isDiskFull)
    {
        Elapse();
        int ticks = (int)(_node.Ticks - _tickedTo);
        _tickedTo = _node.Ticks;
        Guard.Tick();
        ReceiveHeldRequests();
        _assembler.DropIfUnneeded(Core.Applied);
        _purger.Purge();
        Snapshots.Tick();
        _chunks.ReleaseChunk();
        EstimateWait();
        MemoryMeter.Measure();
        _waitsToApply = false;
        if (_disk is not null) Prefetcher.Preload(_disk);
        Core.OnStorageStalled(isDiskStalled);
        bool givesWay = _diskQuota.WatchReserve(ticks);
        Core.OnStorageFull(givesWay || (isDiskFull && !_node.Log.HasRoom(_node.Options.Raft.MaxEntryBytes + LogEntry.Overhead)));
        Lease.Expire();
        Core.ExtensionTicks = WaitsForOwnProcess ? _node.Clock.ExtensionTicks : 0;
        for (int i = 0; i < ticks; i++) Core.Tick();
        Repairer.Tick();
        _damageHandover.Tick();
        _slowDiskHandover.Tick();
        if (!Health.AcceptsLoss) PassTime(ticks);
    }

    /// <summary>Gets the core's output.</summary>
    internal void TakeOutput()
    {
        if (Core.HasWaitingReads && Lease.IsHeld) Core.ConfirmReadsByLease();
        Core.TakeOutput(_output);
        if (_output.RoleChanged) PublishWitness();
    }

    /// <summary>Adds the output's records to the log's pending batch.</summary>
    internal void Write()
    {
        if (Failure is not null || _output.Token is not { } token) return;
        if (_output.Restore is { } snapshot) _installer.Log(snapshot, _output.RestoreKeepsLog);
        if (_output.HardState is { } state) _node.Log.SetHardState(LogGroup, state);
        if (_output.AppendTo >= _output.AppendFrom) _node.Log.AppendEntries(LogGroup, Core.Log.Range(_output.AppendFrom, _output.AppendTo));
        LastWrote = _node.Log.PendingSequence;
        _tokens.Enqueue((LastWrote, token));
        // An estimate until the next tick sets the exact value.
        _node.Log.KeptFree = Math.Max(_node.Log.KeptFree, Snapshots.ReservedBytes);
    }

    /// <summary>Writes entries from an old segment to the log again. Entries that the core has dropped are not repeated.</summary>
    internal void Rewrite(LogIndex first, LogIndex last)
    {
        first = LogIndex.Max(first, Core.Log.FirstIndex);
        last = LogIndex.Min(last, Core.Handed);
        if (first <= last) _node.Log.Rewrite(LogGroup, Core.Log.Range(first, last));
    }

    /// <summary>Sends the messages that need not wait for the pending batch.</summary>
    internal void Send()
    {
        foreach (RaftMessage message in _output.Messages)
        {
            if (message.Context != 0)
            {
                if (_requests.TryRemove(message.Context, out InboundRequest? request)) request.SetAnswer(WithState(message));
            }
            else if (Guard.Blocks(message))
            {
                OnUndelivered(message);
            }
            else if (message.Kind == MessageKind.InstallSnapshot)
            {
                _sender.SendChunk(message);
            }
            else
            {
                _node.Requests.Add(this, Quiet.Mark(message));
            }
        }
    }

    /// <summary>Applies committed entries and answers clients, until the turn's time is over.</summary>
    internal void Finish()
    {
        foreach (RaftMessage chunk in _output.Chunks) _chunks.Receive(chunk);
        // An installed snapshot advances the applied index without any entries.
        _applyTo = _output.ApplyTo >= _output.ApplyFrom ? _output.ApplyTo : LogIndex.Max(_applyTo, Core.Applied);
        Apply();
        MemoryMeter.Measure();
        if (_disk is not null)
        {
            Prefetcher.FetchAhead(_disk);
            Prefetcher.Preload(_disk);
        }

        AdvanceChange();
        if (_output.RoleChanged) OnRoleChanged();
        foreach (ReadState read in _output.Reads) EndRead(read);
        AnswerReads();
        if (!Core.IsRemoved) _snapshotter.BeginIfDue();
        else if (_applyTo <= Core.Applied || IsBlocked) _node.Retire(this); // after it has answered the clients of committed entries
    }

    /// <summary>Records that the log's batches up to <paramref name="batch"/> are durable.</summary>
    internal void OnDurable(long batch)
    {
        while (_tokens.TryPeek(out (long Batch, DurabilityToken Token) next) && next.Batch <= batch)
        {
            _tokens.Dequeue();
            Core.OnAppended(next.Token);
        }
    }

    /// <summary>
    /// Adds this node's state to an answer. A follower that withholds entries for lack of memory says nothing about it: deletions would
    /// not reach it, and the group would refuse writes for good.
    /// </summary>
    private RaftMessage WithState(RaftMessage answer)
    {
        if (answer.Kind != MessageKind.AppendEntriesReply) return answer;
        (bool isMemoryFull, DiskRoom disk) =
            (_node.Memory.IsFull && !_memoryQuota.WithholdsEntries, IsBlockedAndFull ? DiskRoom.Blocked : _diskQuota.Room);
        bool isQuiet = IsQuiet, isUsual = !isMemoryFull && disk == DiskRoom.Enough && Lease.PromiseMs == 0 && !isQuiet;
        return isUsual ? answer : answer.WithState(isMemoryFull, disk, Lease.PromiseMs, isQuiet);
    }

    private void Apply()
    {
        _waitsToApply = false;
        if (_disk is not null) Prefetcher.ReleaseThrough(Core.Applied);

        // A snapshot that was installed meanwhile may contain entries that were returned for applying before.
        for (int i = 1; _applyTo > Core.Applied; i++)
        {
            if (_waitsToApply = _disk is not null && !Prefetcher.MayApply(_disk, Core.Log[Core.Applied.Next])) return;
            Apply(Core.Log[Core.Applied.Next]);
            Core.OnApplied(Core.Applied.Next);
            if (_disk is not null) Prefetcher.ReleaseThrough(Core.Applied);
            if (i % 16 == 0 && _node.IsTurnOver) return;
        }
    }

    private void Apply(in LogEntry entry)
    {
        Proposal? waiting = TakeProposal(entry.Index);
        bool isOurs = waiting is not null && waiting.Term == entry.Term;
        ReadOnlyMemory<byte> result = default;
        try
        {
            if (entry.Kind == EntryKind.Command) result = Machine.Apply(entry, isOurs);
            _snapshotter.OnApplied(entry);
        }
        catch (Exception e)
        {
            waiting?.SetResult(Answer(OutcomeStatus.Unknown, error: $"Entry {entry.Index} of {Group} cannot be applied on {_node.Options.Node}: {e.Message}"));
            throw;
        }

        if (entry.Kind == EntryKind.Configuration) _node.MembersChanged?.Invoke(Describe());
        if (entry.Kind == EntryKind.Configuration || Group.Name == "members") _node.ClusterChanged?.Invoke();
        waiting?.SetResult(isOurs ? Answer(OutcomeStatus.Ok, _node.Options.Own(result)) : Answer(OutcomeStatus.Unknown));
    }

    private Proposal? TakeProposal(LogIndex index)
    {
        while (_proposals.TryPeek(out Proposal? first) && first.Index <= index)
        {
            _proposals.Dequeue();
            if (first.Index == index) return first;
            first.SetResult(Answer(OutcomeStatus.Unknown));
        }

        return null;
    }

    private void OnRoleChanged()
    {
        _node.OnRoleChanged(this);
        _node.ClusterChanged?.Invoke();
        if (Core.Role == RaftRole.Leader) return;
        if (_node.DiskHealth.IsSlow) AbandonClients($"The disk of node {_node.Options.Node} is slow or hangs.");

        // The next leader decides whether the other entries are committed; their callers ask that leader.
        for (int left = _proposals.Count; left > 0; left--)
        {
            Proposal proposal = _proposals.Dequeue();
            if (proposal.Index <= _applyTo) _proposals.Enqueue(proposal);
            else proposal.SetResult(Answer(OutcomeStatus.Unknown));
        }
    }

    // A follower that answers a read names the leader, because clients send their writes to the node that claims to lead.
    private Outcome Answer(OutcomeStatus status, ReadOnlyMemory<byte> result = default, string? error = null)
    {
        string? leader = status != OutcomeStatus.Ok ? LeaderNode : Core.Role == RaftRole.Leader ? null : LeaderNode ?? "";
        return new Outcome(status, result, leader, Core.Now, error);
    }

    /// <summary>Stops the replica for good and answers all waiting callers.</summary>
    internal void Fail(string reason)
    {
        if (Failure is not null) return;
        Health.Failure = reason;
        Witness = null;
        AbandonClients(reason);
        _repairServer.AbandonAll(reason);
        Guard.AbandonAll(reason);
        _requests.RefuseAll(reason);
        _change?.Abandon(reason);
        MemoryMeter.DropClaims();
        DiskMeter.Report(DiskUse);
        _tokens.Clear();
    }

    private void AbandonClients(string reason)
    {
        while (_proposals.TryDequeue(out Proposal? proposal)) proposal.SetResult(Answer(OutcomeStatus.Unknown, error: reason));
        AbandonReads(reason);
        _writePrefetcher.AbandonAll(reason);
        Prefetcher.ReleaseThrough(new LogIndex(long.MaxValue));
        _coldReads.AbandonAll(reason);
    }

    private bool HasRoom(int bytes) =>
        _node.Log.State is not (LogState.Open or LogState.Full) || (_node.Log.HasRoom(bytes) && _diskQuota.Room != DiskRoom.Full);

    internal ReplicaState Describe() => new()
    {
        Group = Core.Group,
        Self = Core.Self,
        Failure = Failure ?? _catchUp.Obstacle,
        Damage = Damage,
        Lost = Repairer.Lost,
        // Compare with the largest entry: if it has no space, some clients' writes are refused, even if small ones still fit.
        DiskFull = !HasRoom(_node.Options.Raft.MaxEntryBytes + LogEntry.Overhead),
        DiskExhausted = !HasRoom(LogEntry.Overhead),
        DiskDelayMs = _node.DiskHealth.RememberedMs,
        DiskHangs = _node.DiskHealth.Hangs,
        SnapshotFailure = Snapshots.LastFailure?.Message,
        IsMember = Core.Membership.IsMember(Core.Self),
        Role = Core.Role,
        Term = Core.Term,
        Leader = LeaderNode,
        LeaderSilenceTicks = Core.LeaderSilenceTicks,
        First = Core.Log.FirstIndex,
        Last = Core.Log.LastIndex,
        Durable = Core.Durable,
        Commit = Core.Commit,
        Applied = Core.Applied,
        Snapshot = Core.Snapshot?.Index ?? LogIndex.Zero,
        LogBytes = LogGroup.LiveBytes,
        FileBytes = DiskUse.FileBytes,
        PendingEntries = Core.PendingEntries,
        PendingBytes = Core.PendingBytes,
        Writes = Writes.Count,
        Reads = Reads.Count,
        WaitingRequests = _requests.Count,
        WaitingRequestBytes = _requests.Bytes,
        Membership = Core.Membership,
        Members = Core.DescribeMembers(),
        Time = Core.Now,
    };
}
