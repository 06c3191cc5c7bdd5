namespace Quorleans.Raft.Node;

/// <summary>Remembers what the other members of a group have stored for good: their terms, and committed entries.</summary>
internal sealed class PeerRecords(RaftCore core)
{
    private const int MostPeers = 64;

    private readonly Dictionary<MemberId, Peer> _peers = [];

    /// <summary>The highest term, and the last committed entry, that a member is known to have stored.</summary>
    internal (Term Term, LogIndex Index) StoredBy(MemberId id) =>
        _peers.TryGetValue(id, out Peer? peer) ? (peer.Term, peer.Index) : default;

    /// <summary>Finds a member's record, or adds one.</summary>
    internal Peer Of(MemberId id)
    {
        if (_peers.TryGetValue(id, out Peer? peer)) return peer;
        if (_peers.Count >= MostPeers)
            foreach (MemberId former in _peers.Keys)
                if (!core.Membership.IsMember(former)) _peers.Remove(former);
        return _peers[id] = new Peer();
    }

    internal sealed class Peer
    {
        public Term Term { get; private set; }

        public LogIndex Index { get; private set; }

        public bool KnowsCheckups { get; set; }

        public long GreetAt { get; set; }

        public void Note(Term term, LogIndex index) => (Term, Index) = (term > Term ? term : Term, LogIndex.Max(Index, index));
    }
}
