using Quorleans.KeyValue;

namespace Quorleans.Clerk;

// Watches that cannot continue: the next change is gone, the cluster has another history, or the user is refused.
public sealed partial class WatchHub
{
    private const string ChangeIsGone =
        "The watch has fallen behind: no node has the next change any more. Begin it again with the current keys.";

    private const string OtherHistory =
        "The watch's position belongs to another cluster, or is from before a restore into a new cluster or a recovery. "
        + "Begin the watch again with the current keys.";

    private long _history; // of the last answer that named one
    private bool _tokensNameHistory;

    /// <summary>The history in new tokens. There is none during a rolling upgrade, because an earlier program may get the token.</summary>
    private long TokenHistory => _tokensNameHistory ? _history : 0;

    /// <summary>Ends the watches of a poll, because the cluster refuses the Clerk's user. A retry would be refused, too.</summary>
    /// <param name="poll">The poll. Ignored if it has ended.</param>
    /// <param name="refusal">The node's reason.</param>
    internal void OnRefused(WatchPoll poll, string refusal)
    {
        if (!poll.IsLive) return;
        List<WatchMember> refused = poll.Cursor.Member is { } only ? [only] : FindAll(static member => member.State == MemberState.Common);
        foreach (WatchMember member in refused) End(member, ClerkError.Invalid, $"The cluster refuses the watch. {refusal}");
        if (poll.Cursor == _common) Rebuild();
    }

    /// <summary>
    /// Lets watches fall behind whose revisions belong to another history than an answer's. Revisions begin again in a new cluster, and
    /// <c>recover</c> may lose the last ones, so the same revision then stands for another change. The poll ends if it was sent for such a
    /// watch.
    /// </summary>
    private void CompareHistory(WatchPoll poll, long history, int version, long nowMs)
    {
        if (history != 0 && history != _history)
        {
            (_history, _tokensNameHistory) = (history, false);
            // A beginning watch without a history gets that of its own first answer.
            List<WatchMember> foreign = FindAll(member => (member.WasReady || member.History != 0) && !AdoptsHistory(member));
            if (foreign.Count > 0) FallBehind(foreign, OtherHistory, nowMs);
        }

        _tokensNameHistory |= version >= ClusterFormats.WatchHistory;
        if (poll is { IsLive: true, Cursor.Member: { } own } && !AdoptsHistory(own)) FallBehind(own, OtherHistory, nowMs);
    }

    /// <summary>Gives a watch the cluster's history, unless it has another one. Earlier programs and their tokens name none.</summary>
    private bool AdoptsHistory(WatchMember member)
    {
        if (member.History == 0) member.History = _history;
        return _history == 0 || member.History == _history;
    }

    private void LoseCommon(long nowMs) =>
        FallBehind(FindAll(member => member.State == MemberState.Common && WatchesLostShard(member)), ChangeIsGone, nowMs);

    private bool WatchesLostShard(WatchMember member)
    {
        for (int slot = 0; slot < member.Slots; slot++)
            if (_common!.Find(member.ShardAt(slot)) is { IsLost: true }) return true;
        return false;
    }

    private List<WatchMember> FindAll(Func<WatchMember, bool> matches)
    {
        List<WatchMember> found = [];
        foreach (WatchMember member in _members)
            if (matches(member)) found.Add(member);
        return found;
    }

    private void FallBehind(List<WatchMember> behind, string reason, long nowMs)
    {
        foreach (WatchMember member in behind) Leave(member);
        if (_common is not null) Rebuild();
        foreach (WatchMember member in behind) FallBehind(member, reason, nowMs);
        if (_common is not null) Attend(_common, nowMs);
    }

    private void FallBehind(WatchMember member, string reason, long nowMs)
    {
        if (!member.Request.RestartsWhenBehind)
        {
            End(member, ClerkError.WatchFellBehind, reason);
            return;
        }

        (member.WasReady, member.History, member.DeadlineMs) = (false, 0, nowMs + _timeoutMs);
        Deliver(member, new WatchBatch([new WatchEvent(WatchEventKind.Restart, default, default, 0)], before: null, history: 0));
        Read(member, PositionKind.State, null, nowMs);
    }

    private void End(WatchMember member, ClerkError error, string message)
    {
        Leave(member);
        _members.Remove(member);
        member.Fail(error, message);
        News.Add(member);
    }

    /// <summary>The reason why a watch has not begun, and the remedy.</summary>
    private string ExplainWait(WatchCursor cursor)
    {
        const string Remedy = "`quorleans doctor` shows which nodes are down.";
        string problem = $"The last problem: {(cursor.Problem ?? "no answer").TrimEnd('.')}.";
        if (!cursor.WasAnswered)
        {
            string program = _nodes.HaveAnswered ? "" : " If they all run, their program may have no watches; upgrade them.";
            return $"no node answered. {problem} {Remedy}{program}";
        }

        ShardCursor? unserved = null, locked = null;
        foreach (ShardCursor shard in cursor.Shards)
        {
            if (shard.Goal >= 0) continue;
            if (shard.IsLocked) locked ??= shard;
            else unserved ??= shard;
        }

        return unserved is not null
            ? $"no node serves shard {unserved.Shard}, whose group may have no majority. {problem} {Remedy}"
            : $"a transaction has locked a watched key in shard {locked!.Shard}. "
                + $"It waits for another shard, whose group may have no majority. {Remedy}";
    }
}
