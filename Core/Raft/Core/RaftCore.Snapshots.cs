namespace Quorleans.Raft;

// Log compaction and the transfer of snapshots: paper §7. The driver handles the files and their chunks.
public sealed partial class RaftCore
{
    private readonly List<RaftMessage> _chunks = [];

    /// <summary>The oldest snapshot that is being sent to a member, or null. The driver must keep its file.</summary>
    public LogIndex? OldestSnapshotInUse
    {
        get
        {
            LogIndex? oldest = null;
            if (Role != RaftRole.Leader) return null;
            foreach (Progress peer in _peers.Values)
                if (peer.Snapshot is { } sent && (oldest is null || sent.Index < oldest)) oldest = sent.Index;
            return oldest;
        }
    }

    /// <summary>
    /// The last entry that every reachable follower has, or receives with its current snapshot. Followers whose next entry is already missing in the log
    /// do not count; null if there are no others. Keep the later entries when a new snapshot is taken. Otherwise a follower would need that snapshot, too,
    /// and under sustained writes each later one.
    /// </summary>
    internal LogIndex? ReachedByFollowers
    {
        get
        {
            LogIndex? least = null;
            if (Role != RaftRole.Leader) return null;
            foreach (Progress peer in _peers.Values)
            {
                if (peer.QuietTicks >= _options.ElectionTicks) continue;
                LogIndex index = peer.Snapshot?.Index ?? peer.Match;
                if (index >= Log.BaseIndex && (least is null || index < least)) least = index;
            }

            return least;
        }
    }

    /// <summary>Whether the snapshot of an index is being sent to a follower. The driver must then keep its file.</summary>
    /// <param name="index">The snapshot's last entry.</param>
    public bool IsSendingSnapshot(LogIndex index)
    {
        if (Role != RaftRole.Leader) return false;
        foreach (Progress peer in _peers.Values)
            if (peer.Snapshot is { } sent && sent.Index == index) return true;
        return false;
    }

    /// <summary>Ends the transfers of a replaced snapshot, so that its files can go. Their members get the newest one instead.</summary>
    /// <param name="index">The snapshot's last entry.</param>
    internal void AbandonTransfers(LogIndex index)
    {
        if (Role != RaftRole.Leader) return;
        foreach (Progress peer in _peers.Values)
            if (peer.Snapshot is { } sent && sent.Index == index) OnSnapshotUnreadable(peer.Id, peer.InFlight);
    }

    /// <summary>The metadata of a snapshot of the currently applied state.</summary>
    public SnapshotMetadata DescribeSnapshot()
    {
        LogIndex index = Applied;
        bool held = Log.TryTermAt(index, out Term term);
        Invariant.Check(held, $"The applied entry {index} is not in the log ({Log.BaseIndex}..{Log.LastIndex}).");
        LogTime time = index == Log.BaseIndex ? Log.BaseTime : Log[index].Time;
        return new SnapshotMetadata(index, term, time, ConfigurationAt(index));
    }

    /// <summary>Records that a snapshot of this member's own state is durable, and that the log on disk refers to it.</summary>
    /// <param name="snapshot">From <see cref="DescribeSnapshot"/>.</param>
    /// <param name="compactTo">The last entry to drop; at most the snapshot's index. Keeping some entries helps followers that are slightly behind.</param>
    public void OnSnapshotTaken(SnapshotMetadata snapshot, LogIndex compactTo)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        if (Snapshot is not null && snapshot.Index <= Snapshot.Index) return; // a newer snapshot was installed meanwhile
        Invariant.Check(snapshot.Index <= Applied, $"A snapshot of {snapshot.Index}, but only {Applied} is applied.");
        Snapshot = snapshot;
        Log.CompactTo(LogIndex.Min(compactTo, snapshot.Index));
        CompactConfigurations(Log.BaseIndex);
    }

    /// <summary>Drops more of the entries that the last snapshot covers.</summary>
    /// <param name="compactTo">The last entry to drop.</param>
    internal void CompactLog(LogIndex compactTo)
    {
        if (Snapshot is null || compactTo <= Log.BaseIndex) return;
        Log.CompactTo(LogIndex.Min(Snapshot.Index, compactTo));
        CompactConfigurations(Log.BaseIndex);
    }

    /// <summary>Records that the driver has stored a chunk and needs the one at <paramref name="nextOffset"/>.</summary>
    /// <param name="request">The chunk, from <see cref="RaftOutput.Chunks"/>.</param>
    /// <param name="nextOffset">The offset of the next chunk; 0 to start again.</param>
    public void OnSnapshotChunk(RaftMessage request, long nextOffset)
    {
        ArgumentNullException.ThrowIfNull(request);
        SendWhenTermIsDurable(SnapshotReply(request, request.Term == Term, nextOffset, LogIndex.Zero));
    }

    /// <summary>Records that a snapshot has arrived completely, its file is verified and durable, and its state is loaded.</summary>
    /// <param name="request">The last chunk.</param>
    /// <returns>Whether the driver must install the loaded state; false if this member has applied newer entries meanwhile.</returns>
    public bool OnSnapshotReceived(RaftMessage request)
    {
        ArgumentNullException.ThrowIfNull(request);
        SnapshotMetadata snapshot = request.Snapshot ?? throw new ArgumentException("Not a snapshot's chunk.", nameof(request));
        bool install = snapshot.Index > Commit;
        if (install) InstallSnapshot(snapshot);
        SendWhenDurable(SnapshotReply(request, request.Term == Term, request.TotalBytes, Commit));
        return install;
    }

    /// <summary>Takes a snapshot in place of entries that this member cannot apply. It must not be older than the state.</summary>
    /// <returns>Whether the driver must install the loaded state.</returns>
    internal bool TrySkipTo(SnapshotMetadata snapshot)
    {
        if (snapshot.Index > _applyHanded && (Role != RaftRole.Follower || snapshot.Term > Term)) return false;
        InstallSnapshot(snapshot);
        return true;
    }

    private void InstallSnapshot(SnapshotMetadata snapshot)
    {
        // If the log contains the snapshot's last entry, the entries after it are kept (paper §7).
        bool keep = Log.TryTermAt(snapshot.Index, out Term term) && term == snapshot.Term;
        Invariant.Check(keep || Role != RaftRole.Leader, $"The leader's log lacks entry {snapshot.Index} of term {snapshot.Term}, which is committed.");
        // The disk may keep the entries after the snapshot only if it also has the snapshot's last entry. Otherwise the log was truncated before the
        // snapshot, and the disk has not seen that yet. Its old entries after the snapshot must be deleted
        // (SnapshotKeepsNothingOnDisk_WhenTheDiskHasNotSeenTheTruncationBeforeIt).
        _restoreKeepsLog = keep && _handed >= snapshot.Index;
        if (keep)
        {
            Log.CompactTo(snapshot.Index);
            CompactConfigurations(snapshot.Index);
            _handed = LogIndex.Max(_handed, snapshot.Index);
        }
        else
        {
            Log.Reset(snapshot.Index, snapshot.Term, snapshot.Time);
            _configurations.Clear();
            _configurations.Add(snapshot.Membership);
            foreach (PendingWrite write in _writes) write.Last = LogIndex.Min(write.Last, Commit);
            (_handed, Durable) = (snapshot.Index, LogIndex.Min(Durable, Commit));
        }

        // The snapshot is durable when its record is, which the next output writes. Until then a crash undoes the installation.
        Applied = snapshot.Index;
        (Commit, _applyHanded) = (LogIndex.Max(Commit, snapshot.Index), LogIndex.Max(_applyHanded, snapshot.Index));
        (Snapshot, _restore) = (snapshot, snapshot);
        _pendingBytes = Log.Bytes;
    }

    private void SendSnapshotChunk(Progress peer)
    {
        Invariant.Check(Snapshot is not null, $"The log begins after {Log.BaseIndex}, but there is no snapshot.");
        // If the transfer has not begun and a newer snapshot exists, send that one.
        if (peer.Snapshot is null || peer.SnapshotOffset == 0) peer.BeginSnapshot(Snapshot);
        peer.SentChunk(++_sequence);
        SendNow(new RaftMessage
        {
            Kind = MessageKind.InstallSnapshot, From = Self, To = peer.Id, Term = Term, Sequence = _sequence,
            Snapshot = peer.Snapshot, Offset = peer.SnapshotOffset,
        });
    }

    /// <summary>Records that a snapshot's file cannot be read. After a pause, the member gets the newest snapshot from its beginning.</summary>
    /// <param name="member">The receiver.</param>
    /// <param name="sequence">The request's <see cref="RaftMessage.Sequence"/>.</param>
    /// <param name="isTemporary">Whether another attempt may succeed, for example because too many files are open. The member then gets the same chunk after the pause.</param>
    internal void OnSnapshotUnreadable(MemberId member, long sequence, bool isTemporary = false)
    {
        if (Role != RaftRole.Leader || !_peers.TryGetValue(member, out Progress? peer) || peer.InFlight != sequence) return;
        int pause = _options.RetransmitTicks << peer.BackOff;
        if (!isTemporary) peer.EndSnapshot();
        peer.Unanswered(pause);
    }

    private void StepInstallSnapshot(RaftMessage message)
    {
        Invariant.Check(Role != RaftRole.Leader, $"Two leaders in term {Term}: {Self} and {message.From}.");
        BecomeFollower(Term, message.From);
        if (message.Snapshot is null) return;
        if (message.Snapshot.Index <= Commit) SendWhenDurable(SnapshotReply(message, accepted: true, message.TotalBytes, Commit));
        else _chunks.Add(message);
    }

    private void StepInstallSnapshotReply(RaftMessage message)
    {
        if (Role != RaftRole.Leader || !_peers.TryGetValue(message.From, out Progress? peer)) return;
        bool answersNewest = peer.Answered(message.Sequence);
        if (message.Match > LogIndex.Zero && message.Accepted) Matched(peer, LogIndex.Min(message.Match, Log.LastIndex), answersNewest);
        else if (answersNewest || (message.Accepted && peer.WantsOtherChunk(message.Sequence, message.Offset))) peer.ContinueSnapshot(message.Accepted ? message.Offset : 0);
    }

    private RaftMessage SnapshotReply(RaftMessage request, bool accepted, long offset, LogIndex match) => new()
    {
        Kind = MessageKind.InstallSnapshotReply, From = Self, To = request.From, Term = Term, Sequence = request.Sequence, Context = request.Context,
        Accepted = accepted, Offset = offset, Match = match,
    };
}
