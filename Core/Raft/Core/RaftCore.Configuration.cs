namespace Quorleans.Raft;

// Configurations (paper §6) take effect when they are appended and end when they are truncated. RaftCore.Membership.cs changes them.
public sealed partial class RaftCore
{
    private readonly List<Membership> _configurations = [];

    /// <summary>The configuration in force: the latest in the log, committed or not (paper §6).</summary>
    public Membership Membership => _configurations[^1];

    /// <summary>The latest configuration that this member knows to be committed. A new leader may return to it.</summary>
    internal Membership CommittedMembership => ConfigurationAt(Commit);

    private void AdoptConfiguration(in LogEntry entry)
    {
        _configurations.Add(MembershipCodec.Decode(entry.Payload.Span) with { Index = entry.Index });
        if (Role != RaftRole.Leader) return;
        SyncPeers();
        ConfirmReads(); // the new configuration may need fewer answers
    }

    private void RevertConfiguration(LogIndex last)
    {
        while (_configurations.Count > 1 && Membership.Index > last) _configurations.RemoveAt(_configurations.Count - 1);
    }

    private void CompactConfigurations(LogIndex index)
    {
        while (_configurations.Count > 1 && _configurations[1].Index <= index) _configurations.RemoveAt(0);
    }

    /// <summary>The configuration before the first entry in the log.</summary>
    public Membership BaseMembership => _configurations[0];

    private Membership ConfigurationAt(LogIndex index)
    {
        Membership found = _configurations[0];
        foreach (Membership configuration in _configurations)
            if (configuration.Index <= index) found = configuration;
        return found;
    }

    private void SyncPeers()
    {
        foreach (Member member in Membership.All())
        {
            if (member.Id == Self || _peers.ContainsKey(member.Id)) continue;
            Progress peer = new(member);
            peer.Reset(Log.LastIndex.Next);
            _peers.Add(member.Id, peer);
        }

        for (int i = _peers.Count - 1; i >= 0; i--)
            if (!Membership.IsMember(_peers.GetKeyAtIndex(i))) _peers.RemoveAt(i);
        if (!Membership.IsVoter(_transferTarget)) _transferTarget = MemberId.None;
    }
}
