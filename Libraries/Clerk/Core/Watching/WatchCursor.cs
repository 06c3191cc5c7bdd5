using System.Runtime.InteropServices;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>Receives the changes that a <see cref="WatchCursor"/> reads.</summary>
internal interface IChangeReceiver
{
    /// <summary>Receives a change. The changes of one shard are ordered by revision.</summary>
    void Take(ShardId shard, in ShardChange change);

    /// <summary>Reports that all matching changes of a shard up to a revision were delivered.</summary>
    void Reached(ShardId shard, long revision);
}

/// <summary>
/// Reads the changes of some keys, shard by shard. For each shard it asks the leader of the shard's group, or another replica if the leader does not
/// answer. If a node lacks the next change, it searches the other nodes for it. It has no clock and no I/O: the caller passes the time and
/// sends the polls.
/// </summary>
/// <param name="channel">The channel of its polls; see <see cref="WatchPoll.Channel"/>.</param>
/// <param name="ranges">The keys. The answers may contain other keys, too, so the receiver must check them.</param>
/// <param name="nodes">The nodes.</param>
internal sealed class WatchCursor(long channel, KeyRanges ranges, WatchNodes nodes)
{
    /// <summary>The time that an answer may take in addition to the poll's wait.</summary>
    private const int SlackMs = 1_500;
    private const int FirstPauseMs = 10, LastPauseMs = 500;

    /// <summary>The number of failures after which the search for a change ignores unreachable nodes: about five seconds.</summary>
    private const int MaxSearchFailures = 12;
    private readonly List<ShardCursor> _shards = [];
    private readonly Dictionary<ShardId, ShardCursor> _byId = [];
    private readonly List<WatchPoll> _polls = [];

    public long Channel => channel;

    /// <summary>The only watch for which it reads; null if it reads for several.</summary>
    public WatchMember? Member { get; init; }

    public KeyRanges Ranges { get; private set; } = ranges;

    /// <summary>The shards, in the order in which they were added.</summary>
    public IReadOnlyList<ShardCursor> Shards => _shards;

    /// <summary>The polls in flight.</summary>
    public IReadOnlyList<WatchPoll> Polls => _polls;

    /// <summary>The latest time for the next call of <see cref="Plan"/>.</summary>
    public long NextMs { get; private set; } = long.MaxValue;

    /// <summary>The time at which the owner's queue contains the cursor; <see cref="long.MaxValue"/> if it does not.</summary>
    public long QueuedMs { get; set; } = long.MaxValue;

    /// <summary>Whether no node has a shard's next change.</summary>
    public bool IsLost { get; private set; }

    /// <summary>Whether a requested position is later than the shard's current one.</summary>
    public bool IsAhead { get; private set; }

    /// <summary>The last error message.</summary>
    public string? Problem { get; private set; }

    /// <summary>Whether a node has answered one of its polls.</summary>
    public bool WasAnswered { get; private set; }

    /// <summary>Whether all changes up to the beginning of the watch were delivered.</summary>
    public bool IsReady => !IsLost && _shards.TrueForAll(static shard => shard.IsReady);

    /// <summary>Whether the initial revision of every shard is known.</summary>
    public bool HasBegun => _shards.TrueForAll(static shard => shard.Goal >= 0);

    public ShardCursor? Find(ShardId shard) => _byId.GetValueOrDefault(shard);

    public void Add(ShardCursor shard)
    {
        _shards.Add(shard);
        _byId.Add(shard.Shard, shard);
    }

    /// <summary>Changes the keys. Answers in flight are ignored, because they lack some of the keys.</summary>
    public void Read(KeyRanges keys)
    {
        Ranges = keys;
        Stop();
    }

    /// <summary>Ignores all answers in flight.</summary>
    public void Stop()
    {
        for (int i = _polls.Count - 1; i >= 0; i--) Drop(_polls[i]);
    }

    /// <summary>Gives up late polls, and sends a poll for each shard without one.</summary>
    /// <param name="nowMs">The current time.</param>
    /// <param name="sends">Receives the polls to send.</param>
    public void Plan(long nowMs, List<WatchPoll> sends)
    {
        for (int i = _polls.Count - 1; i >= 0; i--)
            if (_polls[i].SentMs + _polls[i].WaitMs + SlackMs <= nowMs) Fail(_polls[i], "no answer", nowMs);
        NextMs = long.MaxValue;
        List<string> free = [];
        foreach (ShardCursor shard in _shards)
        {
            if (shard.Poll is not null || shard.IsLost) continue;
            if (shard.NotBeforeMs > nowMs)
            {
                NextMs = Math.Min(NextMs, shard.NotBeforeMs);
                continue;
            }

            shard.Node ??= nodes.After(null, shard.Refused, nowMs) ?? nodes.AfterAny(null);
            if (!free.Contains(shard.Node)) free.Add(shard.Node);
        }

        foreach (string node in free) sends.Add(Ask(node, nowMs));
        foreach (WatchPoll poll in _polls) NextMs = Math.Min(NextMs, poll.SentMs + poll.WaitMs + SlackMs);
    }

    /// <summary>Handles an answer.</summary>
    /// <returns>Whether the answer was valid.</returns>
    public bool Take(WatchPoll poll, ReadOnlyMemory<byte> answer, IChangeReceiver receiver, long nowMs)
    {
        Drop(poll);
        nodes.Answered(poll.Node);
        WasAnswered = true;
        ChangesAnswerReader reader = new(answer);
        while (reader.TryReadPart(out ShardId id))
        {
            ShardCursor? shard = Find(id);
            bool isPlain = shard?.Kind != PositionKind.State;
            while (reader.TryReadChange(out ShardChange change))
            {
                if (shard is null) continue;
                receiver.Take(id, change);
                if (change.Kind == ChangeKind.State) shard.LastKey = change.Key;
                else if (isPlain) shard.Revision = change.Revision;
            }

            ChangesEnd end = reader.End();
            if (reader.IsMalformed) break;
            if (shard is not null) Take(shard, end, poll, receiver, nowMs);
        }

        if (!reader.IsMalformed) return true;
        Problem = $"{poll.Node}: the answer cannot be read";
        foreach (ShardCursor shard in poll.Shards) Pause(shard, nowMs);
        return false;
    }

    /// <summary>Handles a failure.</summary>
    public void Fail(WatchPoll poll, string problem, long nowMs)
    {
        Drop(poll);
        nodes.Failed(poll.Node, nowMs);
        Problem = $"{poll.Node}: {problem}";
        foreach (ShardCursor shard in poll.Shards)
        {
            if (shard.Refused is null)
            {
                Turn(shard, poll.Node, null, nowMs);
            }
            else if (++shard.Failures > MaxSearchFailures)
            {
                Search(shard, poll.Node, nowMs);
            }
            else
            {
                shard.Node = nodes.After(poll.Node, shard.Refused, nowMs) ?? poll.Node;
                Pause(shard, nowMs);
            }
        }
    }

    private void Take(ShardCursor shard, in ChangesEnd end, WatchPoll poll, IChangeReceiver receiver, long nowMs)
    {
        shard.IsLocked |= end.IsLocked;
        switch (end.Status)
        {
            case ChangesStatus.Elsewhere when shard.Refused is not null:
                Search(shard, poll.Node, nowMs);
                return;
            case ChangesStatus.Behind:
                if (shard.Goal < 0) shard.Goal = end.Head;
                if (shard.Kind == PositionKind.Begin) shard.Kind = PositionKind.After;
                Search(shard, poll.Node, nowMs);
                return;
            case ChangesStatus.Elsewhere:
                Problem = $"{poll.Node} does not serve shard {shard.Shard}";
                Turn(shard, poll.Node, end.Node, nowMs);
                return;
            case ChangesStatus.Ahead:
                IsAhead = true;
                return;
            default:
                break;
        }

        (shard.Revision, shard.Failures, shard.Refused) = (end.To, 0, null);
        if (shard.Goal < 0) shard.Goal = end.Head;
        if (shard.Kind != PositionKind.State || !end.HasMore) (shard.Kind, shard.LastKey) = (PositionKind.After, default);
        shard.AnyReplica = false;
        if (end.Node is not null) GoTo(shard, poll.Node, end.Node, nowMs);
        receiver.Reached(shard.Shard, end.To);
    }

    private WatchPoll Ask(string node, long nowMs)
    {
        // There is one poll for each node. A new one replaces the earlier one.
        for (int i = _polls.Count - 1; i >= 0; i--)
            if (_polls[i].Node == node) Drop(_polls[i]);
        List<ShardCursor> shards = [];
        foreach (ShardCursor shard in _shards)
            if (shard.Node == node && shard.Poll is null && !shard.IsLost && shard.NotBeforeMs <= nowMs) shards.Add(shard);
        shards.Sort(static (left, right) => left.Shard.CompareTo(right.Shard));
        List<ShardPosition> positions = new(shards.Count);
        foreach (ShardCursor shard in shards) positions.Add(shard.Position);
        byte[] request = ChangesRequest.Encode(ChangesRequest.DefaultBytes, Ranges, CollectionsMarshal.AsSpan(positions));
        WatchPoll poll = new(this, node, request, shards, nodes.WaitOf(node), nowMs);
        foreach (ShardCursor shard in shards) shard.Poll = poll;
        _polls.Add(poll);
        return poll;
    }

    private void Drop(WatchPoll poll)
    {
        poll.IsLive = false;
        _polls.Remove(poll);
        foreach (ShardCursor shard in poll.Shards)
            if (shard.Poll == poll) shard.Poll = null;
    }

    /// <summary>Continues with the leader's node. If that has not answered recently, the node that named it continues to answer.</summary>
    private void GoTo(ShardCursor shard, string asked, string leader, long nowMs)
    {
        shard.AnyReplica = leader != asked && nodes.IsSuspect(leader, nowMs);
        shard.Node = shard.AnyReplica ? asked : leader;
    }

    /// <summary>Chooses another node, because this one cannot answer for the shard.</summary>
    private void Turn(ShardCursor shard, string asked, string? hint, long nowMs)
    {
        if (hint is not null && hint != asked) GoTo(shard, asked, hint, nowMs);
        else (shard.Node, shard.AnyReplica) = (nodes.After(asked, null, nowMs) ?? nodes.AfterAny(asked), false);
        // The first redirections are normal, because they find the leader.
        if (++shard.Failures > 2) Pause(shard, nowMs);
    }

    /// <summary>Searches for the next change on other replicas, which may have kept more changes.</summary>
    private void Search(ShardCursor shard, string asked, long nowMs)
    {
        (shard.Refused ??= []).Add(asked);
        shard.Node = nodes.After(asked, shard.Refused, nowMs);
        shard.AnyReplica = true;
        if (shard.Node is null) IsLost = shard.IsLost = true;
    }

    private static void Pause(ShardCursor shard, long nowMs) => shard.NotBeforeMs = nowMs + Math.Min(LastPauseMs, FirstPauseMs << Math.Min(shard.Failures, 6));
}
