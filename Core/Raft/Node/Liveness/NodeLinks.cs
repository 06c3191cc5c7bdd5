namespace Quorleans.Raft.Node;

/// <summary>The links to the nodes with followers of this node's idle groups. Each carries one pulse in a heartbeat interval.</summary>
internal sealed class NodeLinks
{
    private readonly List<Link> _links = []; // in the order of their creation, because a turn must not depend on hash codes

    internal IReadOnlyList<Link> All => _links;

    /// <summary>Whether a node has answered its last pulse in time. Only then may a group rely on the next one.</summary>
    internal bool IsUp(string node) => Find(node) is { IsUp: true };

    /// <summary>The pulse that a node gets in this round.</summary>
    internal Round RoundOf(string node)
    {
        Link? link = Find(node);
        if (link is null) _links.Add(link = new Link(node));
        return link.Next ??= new Round(link);
    }

    /// <summary>Forgets the nodes that get no pulse in this round.</summary>
    internal void DropUnused() => _links.RemoveAll(static link => link.Next is null);

    private Link? Find(string node)
    {
        foreach (Link link in _links)
            if (link.Node == node) return link;
        return null;
    }

    internal sealed class Link(string node)
    {
        internal string Node => node;

        internal bool IsUp { get; private set; }

        /// <summary>The pulse that is being put together.</summary>
        internal Round? Next { get; set; }

        /// <summary>The pulse that waits for its answer.</summary>
        internal Round? InFlight { get; set; }

        /// <summary>Notes that the next pulse is being sent, and returns it.</summary>
        internal Round BeginRound(TimeSpan leaseTime)
        {
            Round round = Next!;
            round.Sent = leaseTime;
            InFlight = round;
            Next = null;
            return round;
        }

        /// <summary>Notes the outcome of a pulse.</summary>
        /// <returns>False if the pulse has expired before. A late answer does not count.</returns>
        internal bool TryEndRound(Round round, bool isAnswered)
        {
            if (InFlight != round) return false;
            InFlight = null;
            IsUp = isAnswered;
            return true;
        }
    }

    /// <summary>One pulse, and the quiet followers for which it stands.</summary>
    internal sealed class Round(Link link)
    {
        internal Link Link => link;

        internal List<(ReplicaPort Leader, Term Term, MemberId Follower)> Followers { get; } = [];

        internal long Digest { get; set; }

        /// <summary>The call that carries the pulse; null if it could not be sent.</summary>
        internal Task<byte[]>? Call { get; set; }

        /// <summary>The answer; null if none has arrived. Thread-safe.</summary>
        internal PulseReply? Reply => Call is { IsCompletedSuccessfully: true } call ? PulseReply.Decode(call.Result) : null;

        /// <summary>The time of its sending, by the clock of leases.</summary>
        internal TimeSpan Sent { get; set; }
    }
}
