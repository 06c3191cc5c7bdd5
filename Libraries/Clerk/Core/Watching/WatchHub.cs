using System.ComponentModel;
using System.Runtime.InteropServices;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>
/// All watches of a Clerk, as a pure state machine without clock, task or thread. One common cursor reads for all of them. Thousands of idle watches
/// therefore need only one waiting call for each leading node. A driver reports events, sends the <see cref="Sends"/>, wakes the consumers of
/// <see cref="News"/>, and calls <see cref="Advance"/> at <see cref="NextWakeMs"/>. Not thread-safe.
/// <code>
/// Add ─▶ Apart ──────────────▶ Joining ─────────────────────────────────▶ Common
///          ▲                                                                 │ the consumer is slow
///          └────────────────── Resting ◀─────────────────────────────────────┘
///            the consumer has taken its events
/// </code>
/// </summary>
/// <remarks>
/// <para>A watch that joins is not at the same revisions as the others. The common cursor goes back to the watch's revisions where they are lower. The others
/// then skip the changes that they already have (up to <c>_high</c>), and the new watch skips its own (up to its floor).</para>
/// <para>A slow consumer never delays the others. If too many events wait for it, its watch leaves the common cursor. Later it catches up from the cluster's
/// window of recent changes.</para>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class WatchHub : IChangeReceiver
{
    private const int JoinAfterMs = 20;
    private const long MaxQueuedBytes = 4 << 20, ReadAheadBytes = 1 << 20;

    private readonly ShardFunction _shards;
    private readonly WatchNodes _nodes;
    private readonly int _timeoutMs;
    private readonly WatchTopics _topics = new(), _topicsWithSystemKeys = new();
    private readonly HashSet<WatchMember> _members = [], _joiners = [];
    private readonly List<WatchMember> _joining = [], _resting = [], _touchedJoiners = [];
    private readonly List<WatchTopic> _found = [], _touched = [];
    private readonly PriorityQueue<WatchCursor, long> _wakes = new();
    private readonly long[] _at; // the position of the common cursor
    private readonly long[] _high; // the position of its members
    private WatchCursor? _common;
    private WatchMember? _reading;
    private long _lastChannel;
    private long _joinAtMs = long.MaxValue;
    private int _commonMembers, _rebuildBelow;

    /// <summary>Creates a hub.</summary>
    /// <param name="shards">The cluster's shard function.</param>
    /// <param name="nodes">The nodes to ask first.</param>
    /// <param name="timeoutMs">The time after which a watch ends if no node has answered.</param>
    /// <param name="firstChannel">A random number, so that the channels of all Clerks differ.</param>
    public WatchHub(ShardFunction shards, IReadOnlyList<string> nodes, int timeoutMs, long firstChannel)
    {
        ArgumentNullException.ThrowIfNull(shards);
        ArgumentNullException.ThrowIfNull(nodes);
        (_shards, _nodes, _timeoutMs, _lastChannel) = (shards, new WatchNodes(nodes), timeoutMs, firstChannel);
        _at = new long[shards.ShardCount];
        _high = new long[shards.ShardCount];
    }

    /// <summary>Polls to send. The driver clears the list, and skips cancelled polls.</summary>
    public List<WatchPoll> Sends { get; } = [];

    /// <summary>Watches that had no events before, and now have some or have ended. The driver clears the list.</summary>
    public List<WatchMember> News { get; } = [];

    /// <summary>The latest time for the next call of <see cref="Advance"/>; <see cref="long.MaxValue"/> if none is needed.</summary>
    public long NextWakeMs => _wakes.TryPeek(out _, out long atMs) ? Math.Min(atMs, _joinAtMs) : _joinAtMs;

    /// <summary>The number of watches.</summary>
    public int Count => _members.Count;

    /// <summary>Begins a watch.</summary>
    /// <param name="request">The keys, and where to begin.</param>
    /// <param name="showsSystemKeys">Whether to include system keys even if the request does not name them; see <see cref="SystemKeys"/>.</param>
    /// <param name="nowMs">The current time.</param>
    /// <returns>The watch. It has already ended if the request is invalid.</returns>
    public WatchMember Add(WatchRequest request, bool showsSystemKeys, long nowMs)
    {
        ArgumentNullException.ThrowIfNull(request);
        WatchMember member = new(_shards, request, showsSystemKeys) { DeadlineMs = nowMs + _timeoutMs };
        long[]? revisions = null;
        long history = 0;
        string? problem = member.Range.IsEmpty ? "The watched range is empty: its end is not after its beginning." : null;
        if (problem is null && request.Continuation is { } token)
            problem = WatchToken.Read(member.Range, token, member.Slots, out history, out revisions);
        if (problem is not null)
        {
            member.Fail(ClerkError.Invalid, problem);
            return member;
        }

        member.History = history;
        _members.Add(member);
        Read(member, revisions is not null ? PositionKind.Begin : request.Start == WatchStart.State ? PositionKind.State : PositionKind.Now, revisions, nowMs);
        return member;
    }

    /// <summary>Ends a watch.</summary>
    /// <param name="member">The watch.</param>
    public void Remove(WatchMember member)
    {
        ArgumentNullException.ThrowIfNull(member);
        if (!_members.Remove(member)) return;
        Leave(member);
        member.State = MemberState.Over;
        if (_common is not null && (_commonMembers == 0 || _commonMembers < _rebuildBelow)) Rebuild();
    }

    /// <summary>Ends all watches, because the Clerk is disposed.</summary>
    public void Close()
    {
        foreach (WatchMember member in _members)
        {
            member.Own?.Stop();
            member.Fail(ClerkError.Disposed, "The Clerk was disposed.");
            News.Add(member);
        }

        _members.Clear();
        _common?.Stop();
        _wakes.Clear();
        _joinAtMs = long.MaxValue;
    }

    /// <summary>Records that the consumer of a watch has taken all its events.</summary>
    /// <param name="member">The watch.</param>
    /// <param name="nowMs">The current time.</param>
    public void Drained(WatchMember member, long nowMs)
    {
        ArgumentNullException.ThrowIfNull(member);
        // Not as a beginning watch, which would wait for locks and for all groups.
        if (member.State == MemberState.Resting) Read(member, PositionKind.After, member.Floor, nowMs);
        else if (member is { State: MemberState.Apart, Own: { } own }) Attend(own, nowMs);
    }

    /// <summary>
    /// The token of a watch's current position, for a consumer that has taken all its events. It may be later than the token of the last event.
    /// </summary>
    /// <param name="member">The watch.</param>
    /// <returns>Null if no watch can begin there.</returns>
    public string? ContinuationOf(WatchMember member)
    {
        ArgumentNullException.ThrowIfNull(member);
        if (!member.IsEmpty || !member.WasReady || member.State == MemberState.Over) return null;
        long[]? revisions = member.Floor ?? (member.State == MemberState.Common ? member.ToSlots(_high) : RevisionsOf(member.Own!));
        return revisions is null ? null : WatchToken.Create(member.Range, TokenHistory, revisions);
    }

    /// <summary>Handles timeouts, and lets watches join the common cursor.</summary>
    /// <param name="nowMs">The current time; never less than before.</param>
    public void Advance(long nowMs)
    {
        while (_wakes.TryPeek(out WatchCursor? cursor, out long atMs) && atMs <= nowMs)
        {
            _wakes.Dequeue();
            if (cursor.QueuedMs != atMs) continue;
            cursor.QueuedMs = long.MaxValue;
            if (cursor == _common || cursor.Member?.Own == cursor) Attend(cursor, nowMs);
        }

        if (_joining.Count == 0) _joinAtMs = long.MaxValue;
        else if (nowMs >= _joinAtMs || _common is null or { Polls.Count: 0 }) Join(nowMs);
    }

    /// <summary>Handles an answer that does not name its history.</summary>
    /// <param name="poll">The poll. Ignored if it has ended.</param>
    /// <param name="answer">The answer. Its bytes must not change any more, because events are slices of them.</param>
    /// <param name="nowMs">The current time.</param>
    public void OnAnswer(WatchPoll poll, ReadOnlyMemory<byte> answer, long nowMs) => OnAnswer(poll, answer, history: 0, version: 0, nowMs);

    /// <summary>Handles an answer.</summary>
    /// <param name="poll">The poll. Ignored if it has ended.</param>
    /// <param name="answer">The answer. Its bytes must not change any more, because events are slices of them.</param>
    /// <param name="history">The history to which its revisions belong; 0 if the node does not name it.</param>
    /// <param name="version">The cluster version; 0 if the node does not name it.</param>
    /// <param name="nowMs">The current time.</param>
    internal void OnAnswer(WatchPoll poll, ReadOnlyMemory<byte> answer, long history, int version, long nowMs)
    {
        ArgumentNullException.ThrowIfNull(poll);
        if (!poll.IsLive) return;
        CompareHistory(poll, history, version, nowMs);
        if (!poll.IsLive) return;
        if (poll.Cursor.Member is { } member) TakeOwn(member, poll, answer, nowMs);
        else TakeCommon(poll, answer, nowMs);
        Settle(poll.Cursor, nowMs);
        // The common cursor has no poll to this node at the moment, so joining costs no additional one.
        if (poll.Cursor == _common && _joining.Count > 0) Join(nowMs);
        else Attend(poll.Cursor, nowMs);
    }

    /// <summary>Handles a failure.</summary>
    /// <param name="poll">The poll. Ignored if it has ended.</param>
    /// <param name="problem">The error message.</param>
    /// <param name="nowMs">The current time.</param>
    public void OnFailed(WatchPoll poll, string problem, long nowMs)
    {
        ArgumentNullException.ThrowIfNull(poll);
        if (!poll.IsLive) return;
        poll.Cursor.Fail(poll, problem, nowMs);
        Settle(poll.Cursor, nowMs);
        Attend(poll.Cursor, nowMs);
    }

    /// <summary>Asks other nodes after a connection was lost. The answers to its polls are lost, and the node may be down.</summary>
    /// <param name="route">The route, as in <see cref="WatchPoll.Route"/>.</param>
    /// <param name="nowMs">The current time.</param>
    public void OnConnectionLost(object? route, long nowMs)
    {
        List<WatchCursor> cursors = _common is null ? [] : [_common];
        foreach (WatchMember member in _members)
            if (member.Own is { } own) cursors.Add(own);
        foreach (WatchCursor cursor in cursors)
        {
            bool any = false;
            for (int i = cursor.Polls.Count - 1; i >= 0; i--)
            {
                if (cursor.Polls[i].Route != route) continue;
                cursor.Fail(cursor.Polls[i], "the connection broke", nowMs);
                any = true;
            }

            if (!any) continue;
            Settle(cursor, nowMs);
            Attend(cursor, nowMs);
        }
    }

    void IChangeReceiver.Take(ShardId shard, in ShardChange change)
    {
        WatchEvent next = new(KindOf(change.Kind), change.Key, change.Value, change.Revision);
        bool isSystemKey = SystemKeys.Contains(change.Key.Span);
        if (_reading is { } single)
        {
            if (!isSystemKey || single.ShowsSystemKeys) single.Pending.Add(next);
            return;
        }

        _found.Clear();
        _topicsWithSystemKeys.Find(change.Key.Span, _found);
        if (!isSystemKey) _topics.Find(change.Key.Span, _found);
        foreach (WatchTopic topic in _found)
        {
            if (change.Revision > _high[shard.Value] && topic.Members.Count > 0)
            {
                if (topic.Pending.Count == 0) _touched.Add(topic);
                topic.Pending.Add(next);
            }

            foreach (WatchMember joiner in topic.Joiners)
            {
                if (change.Revision <= joiner.Floor![joiner.SlotOf(shard)]) continue;
                if (joiner.Pending.Count == 0) _touchedJoiners.Add(joiner);
                joiner.Pending.Add(next);
            }
        }
    }

    void IChangeReceiver.Reached(ShardId shard, long revision)
    {
        if (_reading is not null) return;
        _at[shard.Value] = revision;
        _high[shard.Value] = Math.Max(_high[shard.Value], revision);
    }

    private static WatchEventKind KindOf(ChangeKind kind) => kind switch
    {
        ChangeKind.Put => WatchEventKind.Put, ChangeKind.Append => WatchEventKind.Append, ChangeKind.Delete => WatchEventKind.Delete, _ => WatchEventKind.State,
    };

    /// <summary>Starts reading for a single watch.</summary>
    private void Read(WatchMember member, PositionKind kind, long[]? revisions, long nowMs)
    {
        WatchCursor own = new(++_lastChannel, KeyRanges.Of([member.Range]), _nodes) { Member = member };
        for (int slot = 0; slot < member.Slots; slot++)
        {
            ShardId shard = member.ShardAt(slot);
            ShardCursor? others = _common?.Find(shard);
            // A watch that catches up has done so when it reaches the others. A beginning one learns its goal from the node.
            long goal = kind != PositionKind.After ? -1 : others is null ? 0 : _high[shard.Value];
            own.Add(new ShardCursor(shard, kind, revisions?[slot] ?? 0) { Node = others?.Node, Goal = goal });
        }

        // Answers to polls from before a restart must be ignored.
        member.Own?.Stop();
        (member.State, member.Own, member.Floor) = (MemberState.Apart, own, null);
        Attend(own, nowMs);
    }

    private void Attend(WatchCursor cursor, long nowMs)
    {
        if (cursor.Member is { } member)
        {
            // Reading continues when the consumer has taken the events.
            if (member.Own != cursor || member.QueuedBytes >= ReadAheadBytes) return;
            if (nowMs >= member.DeadlineMs && !member.WasReady && !cursor.HasBegun)
            {
                End(member, ClerkError.DeadlineExceeded, $"The watch did not begin within {_timeoutMs} ms: {ExplainWait(cursor)}");
                return;
            }
        }
        else if (cursor != _common)
        {
            return;
        }

        cursor.Plan(nowMs, Sends);
        if (cursor.IsLost)
        {
            Settle(cursor, nowMs);
            return;
        }

        if (cursor.NextMs >= cursor.QueuedMs) return;
        cursor.QueuedMs = cursor.NextMs;
        _wakes.Enqueue(cursor, cursor.NextMs);
    }

    private void TakeOwn(WatchMember member, WatchPoll poll, ReadOnlyMemory<byte> answer, long nowMs)
    {
        long[]? before = RevisionsOf(poll.Cursor);
        _reading = member;
        poll.Cursor.Take(poll, answer, this, nowMs);
        _reading = null;
        Flush(member, before);
    }

    private void TakeCommon(WatchPoll poll, ReadOnlyMemory<byte> answer, long nowMs)
    {
        long[] before = [.. _high];
        poll.Cursor.Take(poll, answer, this, nowMs);
        foreach (WatchTopic topic in _touched)
        {
            WatchBatch batch = new([.. topic.Pending], before, TokenHistory);
            topic.Pending.Clear();
            foreach (WatchMember member in topic.Members) Deliver(member, batch);
        }

        foreach (WatchMember joiner in _touchedJoiners) Flush(joiner, [.. joiner.Floor!]);
        _touched.Clear();
        _touchedJoiners.Clear();
        foreach (WatchMember member in _resting)
        {
            long[] floor = member.Floor!;
            Leave(member);
            (member.State, member.Floor) = (MemberState.Resting, floor);
        }

        _resting.Clear();
        SettleJoiners();
    }

    private void Flush(WatchMember member, long[]? before)
    {
        if (member.Pending.Count == 0) return;
        WatchBatch batch = new([.. member.Pending], before, TokenHistory);
        member.Pending.Clear();
        Deliver(member, batch);
    }

    private void Deliver(WatchMember member, WatchBatch batch)
    {
        if (member.State == MemberState.Common && !member.IsEmpty && member.QueuedBytes + batch.Bytes > MaxQueuedBytes)
        {
            member.Floor = member.ToSlots(batch.Before!);
            _resting.Add(member);
            return;
        }

        if (member.IsEmpty) News.Add(member);
        member.Post(batch);
    }

    /// <summary>
    /// Checks the state of a cursor after an answer or a failure: a watch may have caught up, fallen behind, or be unable to begin.
    /// </summary>
    private void Settle(WatchCursor cursor, long nowMs)
    {
        if (cursor.Member is not { } member)
        {
            if (cursor == _common && cursor.IsLost) LoseCommon(nowMs);
            return;
        }

        if (member.Own != cursor) return;
        if (cursor.IsAhead && !member.Request.RestartsWhenBehind)
        {
            End(member, ClerkError.Invalid, "The token is later than the cluster's state. It belongs to another cluster, or is from before a restore of the data. Begin the watch again.");
        }
        else if (cursor.IsLost || cursor.IsAhead)
        {
            FallBehind(member, ChangeIsGone, nowMs);
        }
        else if (cursor.IsReady && cursor.HasBegun)
        {
            long[] revisions = RevisionsOf(cursor)!;
            WatchEvent ready = new(WatchEventKind.Ready, default, default, 0);
            if (!member.WasReady) Deliver(member, new WatchBatch([ready], [.. revisions], TokenHistory));
            member.WasReady = true;
            cursor.Stop();
            (member.State, member.Own, member.Floor) = (MemberState.Joining, null, revisions);
            _joining.Add(member);
            _joinAtMs = Math.Min(_joinAtMs, nowMs + JoinAfterMs);
        }
    }

    /// <summary>Removes a watch from its cursor and topic.</summary>
    private void Leave(WatchMember member)
    {
        member.Own?.Stop();
        if (member.State == MemberState.Joining) _joining.Remove(member);
        if (member.Topic is { } topic)
        {
            topic.Members.Remove(member);
            topic.Joiners.Remove(member);
            _joiners.Remove(member);
            if (topic.IsEmpty) TopicsOf(member).Remove(topic);
            _commonMembers--;
        }

        member.Pending.Clear();
        (member.State, member.Own, member.Floor, member.Topic) = (MemberState.Apart, null, null, null);
    }

    private WatchTopics TopicsOf(WatchMember member) => member.ShowsSystemKeys ? _topicsWithSystemKeys : _topics;

    private void Join(long nowMs)
    {
        _joinAtMs = long.MaxValue;
        _common ??= new WatchCursor(++_lastChannel, KeyRanges.None, _nodes);
        bool goesBack = GoBack();
        List<KeyRange> ranges = [];
        foreach (WatchMember member in _joining)
        {
            if (!_common.Ranges.Contains(member.Range)) ranges.Add(member.Range);
            member.State = MemberState.Common;
            member.Topic = TopicsOf(member).Get(member.Range);
            member.Topic.Joiners.Add(member);
            _joiners.Add(member);
        }

        _commonMembers += _joining.Count;
        _rebuildBelow = Math.Max(_rebuildBelow, _commonMembers / 2);
        _joining.Clear();
        if (ranges.Count > 0)
        {
            ranges.AddRange(_common.Ranges.All);
            _common.Read(KeyRanges.Of(CollectionsMarshal.AsSpan(ranges)));
        }
        else if (goesBack)
        {
            _common.Stop();
        }

        SettleJoiners();
        Attend(_common, nowMs);
    }

    /// <summary>Moves the common cursor back to the lowest revisions of the joining watches.</summary>
    /// <returns>Whether it moved back in any shard.</returns>
    private bool GoBack()
    {
        Dictionary<ShardId, long> lowest = [];
        foreach (WatchMember member in _joining)
        {
            for (int slot = 0; slot < member.Slots; slot++)
            {
                ShardId shard = member.ShardAt(slot);
                lowest[shard] = lowest.TryGetValue(shard, out long known) ? Math.Min(known, member.Floor![slot]) : member.Floor![slot];
            }
        }

        bool any = false;
        foreach ((ShardId shard, long revision) in lowest)
        {
            if (_common!.Find(shard) is not { } cursor)
            {
                _common.Add(new ShardCursor(shard, PositionKind.After, revision) { Goal = 0 });
                _at[shard.Value] = _high[shard.Value] = revision;
            }
            else if (revision < cursor.Revision)
            {
                foreach (WatchMember joiner in _joiners)
                    if (joiner.SlotOf(shard) is >= 0 and int slot) joiner.Floor![slot] = Math.Max(joiner.Floor[slot], cursor.Revision);
                _high[shard.Value] = Math.Max(_high[shard.Value], cursor.Revision);
                _at[shard.Value] = cursor.Revision = revision;
                any = true;
            }
        }

        return any;
    }

    /// <summary>Removes the separate revisions of watches that have reached those of the others.</summary>
    private void SettleJoiners()
    {
        List<WatchMember>? done = null;
        foreach (WatchMember joiner in _joiners)
        {
            bool isDone = true;
            long[] floor = joiner.Floor!;
            for (int slot = 0; slot < floor.Length; slot++)
            {
                int shard = joiner.ShardAt(slot).Value;
                floor[slot] = Math.Max(floor[slot], _at[shard]);
                isDone &= floor[slot] == _at[shard] && _at[shard] == _high[shard];
            }

            if (isDone) (done ??= []).Add(joiner);
        }

        foreach (WatchMember joiner in done ?? [])
        {
            _joiners.Remove(joiner);
            joiner.Topic!.Joiners.Remove(joiner);
            joiner.Topic.Members.Add(joiner);
            joiner.Floor = null;
        }
    }

    /// <summary>Replaces the common cursor with one that reads only the keys of its current members.</summary>
    private void Rebuild()
    {
        WatchCursor old = _common!;
        old.Stop();
        _common = null;
        _rebuildBelow = _commonMembers / 2;
        if (_commonMembers == 0) return;
        List<KeyRange> ranges = [];
        _topics.AddRanges(ranges);
        _topicsWithSystemKeys.AddRanges(ranges);
        _common = new WatchCursor(++_lastChannel, KeyRanges.Of(CollectionsMarshal.AsSpan(ranges)), _nodes);
        foreach (WatchMember member in _members)
        {
            if (member.State != MemberState.Common) continue;
            for (int slot = 0; slot < member.Slots; slot++)
            {
                ShardId shard = member.ShardAt(slot);
                if (_common.Find(shard) is null) _common.Add(new ShardCursor(shard, PositionKind.After, _at[shard.Value]) { Goal = 0, Node = old.Find(shard)?.Node });
            }
        }

        // The next call of Advance plans its polls.
        _common.QueuedMs = 0;
        _wakes.Enqueue(_common, 0);
    }

    /// <summary>The revisions that a watch's own cursor has reached; null if no watch can begin there.</summary>
    private static long[]? RevisionsOf(WatchCursor cursor)
    {
        long[] revisions = new long[cursor.Shards.Count];
        for (int i = 0; i < revisions.Length; i++)
        {
            if (cursor.Shards[i].Kind is PositionKind.State or PositionKind.Now) return null;
            revisions[i] = cursor.Shards[i].Revision;
        }

        return revisions;
    }
}
