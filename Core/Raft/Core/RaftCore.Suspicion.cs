namespace Quorleans.Raft;

// Finds out whether the members that this one has given up were only slow (decision 0068).
public sealed partial class RaftCore
{
    private Suspicion? _suspicion;
    private int _failedQuorumChecks;

    /// <summary>The patience of this member's node; null for fixed timeouts.</summary>
    internal Patience? Patience { get; init; }

    private int Timeouts => Patience?.Timeouts ?? 1;

    private int SilenceTimeouts => Patience?.SilenceTimeouts ?? 1;

    private int ElectionTicks => Timeouts * _options.ElectionTicks;

    private int RetransmitTicks => Timeouts * _options.RetransmitTicks;

    private void Suspect(int silentTicks)
    {
        if (Patience is null || silentTicks < _options.ElectionTicks) return;
        _suspicion = new Suspicion(Role, Term, Leader, Patience.Now - silentTicks);
    }

    private void NoteSignOfLife(RaftMessage message)
    {
        if (message.From == Leader && message.Term == Term && message.Kind == MessageKind.AppendEntries)
            Patience?.OnSilenceEnded(_electionElapsed);
        if (_suspicion is not { } suspicion || !suspicion.IsRefutedBy(message)) return;
        _suspicion = null;
        Patience!.OnSilenceEnded(Patience.Now - suspicion.SilentSince);
    }

    /// <summary>CheckQuorum (dissertation §6.2): without contact to a majority, another leader may exist already.</summary>
    private bool HasLostQuorum()
    {
        if (HasActiveQuorum())
        {
            Patience?.OnSilenceEnded(_failedQuorumChecks * _options.ElectionTicks);
            _failedQuorumChecks = 0;
            return false;
        }

        if (++_failedQuorumChecks < SilenceTimeouts) return false;
        Suspect(_failedQuorumChecks * _options.ElectionTicks);
        return true;
    }

    /// <summary>A follower has given up its leader, a candidate its voters, or a leader its followers.</summary>
    private readonly record struct Suspicion(RaftRole Role, Term Term, MemberId Leader, long SilentSince)
    {
        public bool IsRefutedBy(RaftMessage message) => message.Term == Term && Role switch
        {
            RaftRole.Leader => message.Kind == MessageKind.AppendEntriesReply,
            RaftRole.Candidate => message is { Kind: MessageKind.RequestVoteReply, PreVote: false },
            _ => message.From == Leader && message.Kind is MessageKind.AppendEntries or MessageKind.RequestVoteReply,
        };
    }
}
