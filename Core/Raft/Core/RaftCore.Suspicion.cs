namespace Quorleans.Raft;

// Finds out whether the members that this one has given up were only slow (decision 0068).
public sealed partial class RaftCore
{
    private Suspicion? _suspicion;
    private int _failedQuorumChecks;

    /// <summary>The adaptive timeout of this member's node; null for fixed timeouts. Every <c>RaftNode</c> sets it.</summary>
    internal AdaptiveTimeout? AdaptiveTimeout { get; init; }

    /// <summary>
    /// The ticks that a follower waits longer for its leader, and a leader for its followers. The driver sets them while its own process is
    /// congested or stalls. Like the adaptive timeout, they delay only elections.
    /// </summary>
    internal int ExtensionTicks { get; set; }

    private int Multiplier => AdaptiveTimeout?.Multiplier ?? 1;

    private int SilenceMultiplier => AdaptiveTimeout?.SilenceMultiplier ?? 1;

    // The values in _options are the configured ones. Loyalty and leases use those, and must not use the lengthened values below.
    private int CurrentElectionTicks => Multiplier * _options.ElectionTicks;

    private int CurrentSilenceTicks => SilenceMultiplier * _options.ElectionTicks;

    private int CurrentRetransmitTicks => Multiplier * _options.RetransmitTicks;

    /// <summary>The ticks by which the election timeout is currently longer than the configured one.</summary>
    private int AddedElectionTicks => CurrentElectionTicks - _options.ElectionTicks;

    private void Suspect(int silentTicks)
    {
        if (AdaptiveTimeout is null || silentTicks < _options.ElectionTicks) return;
        _suspicion = new Suspicion(Role, Term, Leader, AdaptiveTimeout.Now - silentTicks);
    }

    private void NoteSignOfLife(RaftMessage message)
    {
        if (message.From == Leader && message.Term == Term && message.Kind == MessageKind.AppendEntries)
            AdaptiveTimeout?.OnSilenceEnded(_electionElapsed);
        if (_suspicion is not { } suspicion || !suspicion.IsRefutedBy(message)) return;
        _suspicion = null;
        AdaptiveTimeout!.OnSilenceEnded(AdaptiveTimeout.Now - suspicion.SilentSince);
    }

    /// <summary>CheckQuorum (dissertation §6.2): without contact to a majority, another leader may exist already.</summary>
    private bool HasLostQuorum()
    {
        if (HasActiveQuorum())
        {
            AdaptiveTimeout?.OnSilenceEnded(_failedQuorumChecks * _options.ElectionTicks);
            _failedQuorumChecks = 0;
            return false;
        }

        if (++_failedQuorumChecks < SilenceMultiplier + (ExtensionTicks / _options.ElectionTicks)) return false;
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
