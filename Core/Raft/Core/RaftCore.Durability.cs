namespace Quorleans.Raft;

public sealed partial class RaftCore
{
    // While a disk hangs, every request adds an answer that waits for it. Above this number the oldest answers are dropped: their senders have timed out, and any message may be lost.
    private const int MaxGatedMessages = 2048;
    private readonly Queue<PendingWrite> _writes = new();
    private readonly Queue<GatedMessage> _gated = new();
    private readonly List<RaftMessage> _outbox = [];
    private LogIndex _handed;
    private LogIndex _applyHanded;
    private long _pendingBytes; // of entries that are not applied here yet
    private long _version;
    private long _durableVersion;
    private long _hardStateVersion;
    private bool _hardStateDirty;
    private bool _roleChanged = true;
    private SnapshotMetadata? _restore;
    private bool _restoreKeepsLog;

    /// <summary>A write that is not durable yet. A truncation lowers <see cref="Last"/>, which solves the ABA problem of <see cref="DurabilityToken"/>.</summary>
    private sealed class PendingWrite(long version, LogIndex last)
    {
        internal long Version { get; } = version;

        internal LogIndex Last { get; set; } = last;
    }

    private readonly record struct GatedMessage(long Version, RaftMessage Message);

    /// <summary>The last entry that was handed to the storage. Up to here the storage has the same entries as <see cref="Log"/>.</summary>
    public LogIndex Handed => _handed;

    private bool HasUnhandedWrites => _hardStateDirty || _restore is not null || Log.LastIndex > _handed;

    /// <summary>Records that everything requested with this token, and with all earlier ones, is durable.</summary>
    /// <param name="token">From <see cref="RaftOutput.Token"/>.</param>
    public void OnAppended(DurabilityToken token)
    {
        Invariant.Check(token.Version <= _version, $"Token {token.Version} was never given out; the last is {_version}.");
        if (token.Version <= _durableVersion) return;
        _durableVersion = token.Version;
        while (_writes.TryPeek(out PendingWrite? write) && write.Version <= token.Version)
        {
            _writes.Dequeue();
            Durable = LogIndex.Max(Durable, write.Last);
        }

        Invariant.Check(Durable <= Log.LastIndex, $"Durable {Durable} is beyond the log's end {Log.LastIndex}.");
        while (_gated.TryPeek(out GatedMessage gated) && gated.Version <= token.Version) _outbox.Add(_gated.Dequeue().Message);
        if (Role == RaftRole.Candidate && _ownVoteVersion <= token.Version) CountOwnVote();
        if (Role == RaftRole.Leader) AdvanceCommit();
    }

    private void TakeWrites(RaftOutput output)
    {
        if (!HasUnhandedWrites) return;
        _version++;
        output.Token = new DurabilityToken(Term, Log.LastIndex, _version);
        (output.Restore, output.RestoreKeepsLog) = (_restore, _restoreKeepsLog);
        _restore = null;
        if (_hardStateDirty || Log.LastIndex > _handed)
        {
            // Write the commit index only together with other changes.
            output.HardState = new HardState(Term, Vote, Commit);
            if (_hardStateDirty) _hardStateVersion = _version;
            _hardStateDirty = false;
        }

        (output.AppendFrom, output.AppendTo) = (_handed.Next, Log.LastIndex);
        _handed = Log.LastIndex;
        _writes.Enqueue(new PendingWrite(_version, Log.LastIndex));
    }

    /// <summary>Sends at once. Only for messages that promise nothing that a crash could undo.</summary>
    private void SendNow(RaftMessage message) => _outbox.Add(message);

    /// <summary>Sends when everything up to this point is durable.</summary>
    private void SendWhenDurable(RaftMessage message)
    {
        long version = HasUnhandedWrites ? _version + 1 : _version;
        if (version <= _durableVersion)
        {
            _outbox.Add(message);
            return;
        }

        if (_gated.Count == MaxGatedMessages) _gated.Dequeue();
        _gated.Enqueue(new GatedMessage(version, message));
    }

    /// <summary>Sends when term and vote are durable, even if entries are not.</summary>
    private void SendWhenTermIsDurable(RaftMessage message)
    {
        if (!_hardStateDirty && _hardStateVersion <= _durableVersion) _outbox.Add(message);
        else SendWhenDurable(message);
    }

    private void AppendToLog(in LogEntry entry)
    {
        Log.Append(entry);
        _pendingBytes += entry.Size;
        if (entry.Kind == EntryKind.Configuration) AdoptConfiguration(entry);
    }

    private void TruncateLog(LogIndex from)
    {
        Invariant.Check(from > Commit, $"Truncating at {from}, but {Commit} is committed.");
        for (LogIndex i = from; i <= Log.LastIndex; i = i.Next) _pendingBytes -= Log[i].Size;
        Log.TruncateFrom(from);
        LogIndex last = from.Previous;
        _handed = LogIndex.Min(_handed, last);
        Durable = LogIndex.Min(Durable, last);
        foreach (PendingWrite write in _writes) write.Last = LogIndex.Min(write.Last, last);
        RevertConfiguration(last);
    }

    private void SetHardState(Term term, MemberId vote)
    {
        if (term == Term && vote == Vote) return;
        Invariant.Check(term >= Term, $"The term would go back from {Term} to {term}.");
        Invariant.Check(term > Term || Vote.IsNone, $"A second vote in term {term}: {vote} after {Vote}.");
        _roleChanged |= term > Term;
        (Term, Vote, _hardStateDirty) = (term, vote, true);
    }
}
