namespace Quorleans.Raft.Node;

// Pulses: one message to each node stands for the heartbeats of all quiet groups (Quiescence). It changes no log or term.
internal sealed partial class NodeLoop
{
    private readonly List<Replica> _quiet = [];
    private long _nextPulse;
    private bool _sendsPulses;

    internal NodeLinks Links { get; } = new();

    /// <summary>The time by the clock of leases; zero without them.</summary>
    internal TimeSpan LeaseTime => Options.LeaseReads ? Options.LeaseClock() : TimeSpan.Zero;

    /// <summary>The <see cref="LeaseTime"/> of the node's start.</summary>
    internal TimeSpan Started { get; }

    private void SendPulses()
    {
        // After a lost pulse, a follower waits two intervals for a heartbeat. Its election timeout must be longer.
        if (Ticks < _nextPulse || 3 * Clock.HeartbeatTicks > Clock.ElectionTicks) return;
        (_nextPulse, _sendsPulses) = (Ticks + Clock.HeartbeatTicks, false);
        foreach (NodeLinks.Link link in Links.All)
            if (link.InFlight is { } late) OnPulseEnded(late, null);
        foreach (Replica replica in _replicas)
            if (replica.Failure is null && replica.Core.Role == RaftRole.Leader) AddToPulses(replica);
        Links.DropUnused();
        foreach (NodeLinks.Link link in Links.All)
        {
            NodeLinks.Round round = link.Next!;
            (link.InFlight, link.Next, round.Sent) = (round, null, LeaseTime);
            byte[] frame = new Pulse(Options.Node, round.Digest, Ticks * Options.Raft.TickMilliseconds).Encode(Options.ClusterId);
            if (_transport.TrySendPulse(link.Node, frame) is not { } call)
            {
                OnPulseEnded(round, null);
                continue;
            }

            _sendsPulses = true;
            _ = AwaitPulseAsync(round, call);
        }
    }

    private void AddToPulses(Replica leader)
    {
        if (!leader.Quiet.MayPulse())
        {
            Wake(leader);
            return;
        }

        foreach (Member member in leader.Core.Membership.All())
        {
            if (member.Id == leader.Self) continue;
            NodeLinks.Round round = Links.RoundOf(member.Node);
            if (!leader.Core.IsQuiet(member.Id)) continue;
            round.Followers.Add((leader, leader.Core.Term, member.Id));
            round.Digest ^= leader.Quiet.Fingerprint(member.Id);
        }
    }

    private async Task AwaitPulseAsync(NodeLinks.Round round, Task<byte[]> call)
    {
        await ((Task)call).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _inbox.Post(new PulseEnded(round, call.IsCompletedSuccessfully ? PulseReply.Decode(call.Result) : null));
    }

    /// <summary>Handles the answer to a pulse, or its absence.</summary>
    private void OnPulseEnded(NodeLinks.Round round, PulseReply? reply)
    {
        if (round.Link.InFlight != round) return;
        (round.Link.InFlight, round.Link.IsUp) = (null, reply is not null);
        foreach ((ReplicaPort port, Term term, MemberId follower) in round.Followers)
        {
            Replica leader = Open(port);
            if (leader.Failure is not null || leader.Core.Term != term) continue;
            if (reply is not { Agrees: true } agreed) Wake(leader);
            else Guard(leader, static (r, it) => r.OnPulseAnswered(it.follower, it.Sent, it.PromiseMs),
                (follower, round.Sent, agreed.PromiseMs));
        }
    }

    // All followers get heartbeats again. Otherwise those that still get pulses would refuse to vote for one that has lost the leader.
    private void Wake(Replica leader)
    {
        if (leader.Core.HasQuietFollowers) Guard(leader, static (r, _) => r.Core.Wake(), 0);
    }

    /// <summary>Handles another node's pulse.</summary>
    internal PulseReply OnPulse(Pulse pulse)
    {
        long digest = 0;
        foreach (Replica replica in _replicas)
        {
            if (!replica.ExpectsPulsesOf(pulse.From)) continue;
            _quiet.Add(replica);
            digest ^= replica.Quiet.Fingerprint(replica.Self);
        }

        bool agrees = digest == pulse.Digest;
        foreach (Replica follower in _quiet)
        {
            if (agrees) Guard(follower, static (r, nodeTimeMs) => r.OnPulse(nodeTimeMs), pulse.NodeTimeMs);
            else follower.Quiet.End();
        }

        _quiet.Clear();
        return new PulseReply(agrees, Options.PromiseMs);
    }

    private sealed class PulseEnded(NodeLinks.Round round, PulseReply? reply) : NodeEvent
    {
        internal override void Run(NodeLoop loop) => loop.OnPulseEnded(round, reply);

        internal override void Abandon(string reason) { }
    }
}

/// <summary>Another node's pulse.</summary>
internal sealed class PulseReceived(Pulse pulse, long number, IAnswerSink answers) : NodeEvent
{
    internal override void Run(NodeLoop loop) => answers.Answer(number, loop.OnPulse(pulse).Encode());

    internal override void Abandon(string reason) => answers.Answer(number, []);
}
