using System.ComponentModel;

namespace Quorleans.Raft;

/// <summary>
/// A message between two members of a group. All kinds share one type, which keeps the core's inbox and the codec small; each property names the
/// kinds that use it. Immutable once sent, because the entries' payloads are shared with the log.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RaftMessage
{
    private long _context;

    /// <summary>The kind of the message.</summary>
    public required MessageKind Kind { get; init; }

    /// <summary>The sender.</summary>
    public required MemberId From { get; init; }

    /// <summary>The receiver. A member refuses messages for another id, which belongs to another disk.</summary>
    public required MemberId To { get; init; }

    /// <summary>
    /// The sender's term; for a pre-vote and its grant, the term that the election would have. Checkup and its reply: the highest term
    /// that the receiver is known to have stored.
    /// </summary>
    public required Term Term { get; init; }

    /// <summary>Requests: the sender's number for this request. Replies: the number of the answered request.</summary>
    public long Sequence { get; init; }

    /// <summary>RequestVote and its reply: whether this only asks if the vote would be granted (dissertation §9.6).</summary>
    public bool PreVote { get; init; }

    /// <summary>RequestVote: whether the leader ordered the election. Voters then ignore their loyalty to it (dissertation §4.2.3).</summary>
    public bool Forced { get; init; }

    /// <summary>
    /// RequestVoteReply: whether the receiver was removed for good, because a committed configuration that is newer than its id does not contain it.
    /// </summary>
    public bool Removed { get; init; }

    /// <summary>Join: the member's disk id.</summary>
    public Guid NodeId { get; init; }

    /// <summary>Join: the configuration before the log's first entry.</summary>
    public Membership? Initial { get; init; }

    /// <summary>
    /// Replies: whether the vote was granted, the entries matched, the chunk was stored, or the read index was confirmed. Checkup and its
    /// reply: whether the sender's log would store a vote in time.
    /// </summary>
    public bool Accepted { get; init; }

    /// <summary>AppendEntriesReply: whether the follower's node has used up its memory budget. Only the drivers use it.</summary>
    internal bool IsMemoryFull { get; init; }

    /// <summary>AppendEntriesReply: the state of the follower's disk, from cluster version 4 on. Only the drivers use it.</summary>
    internal DiskRoom DiskRoom { get; init; }

    /// <summary>AppendEntries: the time of the leader's node, if no heartbeats follow this one. Only the drivers use it.</summary>
    internal long? NodeTimeMs { get; init; }

    /// <summary>An accepting AppendEntriesReply: the time for which the follower elects no other leader. Only the drivers use it.</summary>
    /// <remarks>This and <see cref="IsQuiet"/> take the place of the conflict, which earlier programs send as 0 and ignore.</remarks>
    internal long PromiseMs => Accepted ? ConflictIndex.Value : 0;

    /// <summary>An accepting AppendEntriesReply: whether the follower expects no more heartbeats. Only the drivers use it.</summary>
    internal bool IsQuiet => Accepted && ConflictTerm.Value == 1;

    /// <summary>Checkup and its reply: how long operations of the sender's disk take; the maximum if it must not lead.</summary>
    internal int DiskDelayMs { get; init; }

    /// <summary>Checkup and its reply: whether the sender's configuration has a majority without the receiver.</summary>
    internal bool IsDispensable { get; init; }

    /// <summary>
    /// RequestVote: the last index of the candidate's log. AppendEntries: the index before the entries, repeated in a refusing
    /// AppendEntriesReply. ReadIndexReply: the read index. Checkup and its reply: a committed entry that the receiver has stored.
    /// </summary>
    public LogIndex Index { get; init; }

    /// <summary>The term of the entry at <see cref="Index"/> in requests.</summary>
    public Term IndexTerm { get; init; }

    /// <summary>
    /// AppendEntries: the leader's commit index, limited to the entries that the leader has stored and that the message lets the follower
    /// match.
    /// </summary>
    public LogIndex Commit { get; init; }

    /// <summary>AppendEntries: the leader's log time, so that followers of a quiet group know it too.</summary>
    public LogTime Time { get; init; }

    /// <summary>AppendEntries: the entries, in order, from <see cref="Index"/> + 1.</summary>
    public LogEntry[] Entries { get; init; } = [];

    /// <summary>AppendEntries and its reply: the newest round of read confirmation. Term and round together identify it.</summary>
    public long ReadRound { get; init; }

    /// <summary>AppendEntriesReply, InstallSnapshotReply: the follower's durable log is known to equal the leader's up to this index.</summary>
    public LogIndex Match { get; init; }

    /// <summary>A refusing AppendEntriesReply: the first index of <see cref="ConflictTerm"/> in the follower's log, or the one after its last.</summary>
    public LogIndex ConflictIndex { get; init; }

    /// <summary>A refusing AppendEntriesReply: the term at <see cref="Index"/> in the follower's log, or 0 if it has no such entry.</summary>
    public Term ConflictTerm { get; init; }

    /// <summary>InstallSnapshot: the snapshot's metadata.</summary>
    public SnapshotMetadata? Snapshot { get; init; }

    /// <summary>InstallSnapshot: the chunk's offset in the snapshot's file. Its reply: the next offset to send.</summary>
    public long Offset { get; init; }

    /// <summary>InstallSnapshot: the length of the whole file in bytes.</summary>
    public long TotalBytes { get; init; }

    /// <summary>InstallSnapshot: the chunk.</summary>
    public ReadOnlyMemory<byte> Data { get; init; }

    /// <summary>Not on the wire: the receiving driver's number for a request. The core copies it into the reply.</summary>
    public long Context
    {
        get => _context;
        init => _context = value;
    }

    /// <summary>A copy of an InstallSnapshot with its chunk, which only the driver can read.</summary>
    /// <param name="data">The chunk at <see cref="Offset"/>.</param>
    /// <param name="totalBytes">The length of the whole file.</param>
    public RaftMessage WithChunk(ReadOnlyMemory<byte> data, long totalBytes) => new()
    {
        Kind = Kind, From = From, To = To, Term = Term, Sequence = Sequence, Snapshot = Snapshot, Offset = Offset, Data = data, TotalBytes = totalBytes,
    };

    /// <summary>The request as a heartbeat, for a receiver that has no room for its entries.</summary>
    public RaftMessage WithoutEntries() => new()
    {
        Kind = Kind, From = From, To = To, Term = Term, Sequence = Sequence, Index = Index, IndexTerm = IndexTerm, Commit = Commit, ReadRound = ReadRound, Time = Time,
    };

    /// <summary>A copy of an AppendEntriesReply with the state of the follower's node. Only an accepting one has the last two.</summary>
    internal RaftMessage WithState(bool isMemoryFull, DiskRoom disk, long promiseMs = 0, bool isQuiet = false) => new()
    {
        Kind = Kind, From = From, To = To, Term = Term, Sequence = Sequence, Context = Context, Accepted = Accepted,
        IsMemoryFull = isMemoryFull, DiskRoom = disk, Index = Index, Match = Match, ReadRound = ReadRound,
        ConflictIndex = Accepted ? new LogIndex(promiseMs) : ConflictIndex,
        ConflictTerm = Accepted ? new Term(isQuiet ? 1 : 0) : ConflictTerm,
    };

    /// <summary>A copy of a heartbeat with <see cref="NodeTimeMs"/>.</summary>
    internal RaftMessage AsLastHeartbeat(long nodeTimeMs) => new()
    {
        Kind = Kind, From = From, To = To, Term = Term, Sequence = Sequence, Index = Index, IndexTerm = IndexTerm, Commit = Commit,
        ReadRound = ReadRound, Time = Time, NodeTimeMs = nodeTimeMs,
    };

    /// <summary>A copy of a request with the receiving driver's number for it.</summary>
    /// <param name="context">The number, which the reply will contain.</param>
    public RaftMessage WithContext(long context)
    {
        RaftMessage copy = (RaftMessage)MemberwiseClone();
        copy._context = context;
        return copy;
    }

    /// <inheritdoc/>
    public override string ToString() => MessageText.Describe(this);
}
