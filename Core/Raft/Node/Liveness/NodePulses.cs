namespace Quorleans.Raft.Node;

/// <summary>
/// Sends and answers a node's pulses. One pulse to each node stands for the heartbeats of all quiet groups (<see cref="Quiescence"/>). It
/// changes no log or term. Only the turns of the loop call this class, so answers return through the inbox.
/// </summary>
internal sealed class NodePulses(IPulseHost host, RaftNodeOptions options, TurnClock clock, IRaftTransport transport, NodeInbox inbox)
{
    private readonly List<Replica> _addressed = []; // the followers for which a received pulse stands; a field to save its allocation
    private long _nextTick;
    private bool _hasSent;

    internal NodeLinks Links { get; } = new();

    /// <summary>The tick at which the loop must be awake for the next pulses; null if none was sent in this interval.</summary>
    internal long? DueAt => _hasSent ? _nextTick : null;

    // After a lost pulse, a follower waits two intervals for a heartbeat. Its election timeout must be longer.
    private bool TimersAllowPulses => 3 * clock.HeartbeatTicks <= clock.ElectionTicks;

    /// <summary>Sends a pulse to each node with followers of this node's idle groups, once in a heartbeat interval.</summary>
    internal void SendIfDue()
    {
        if (clock.Ticks < _nextTick || !TimersAllowPulses) return;
        _nextTick = clock.Ticks + clock.HeartbeatTicks;
        _hasSent = false;

        EndRounds();
        PlanRounds();
        foreach (NodeLinks.Link link in Links.All) Send(link);
    }

    /// <summary>Handles another node's pulse. It counts as a heartbeat only if both nodes agree on all their quiet groups.</summary>
    internal PulseReply Answer(Pulse pulse)
    {
        long digest = 0;
        foreach (Replica replica in host.Replicas)
        {
            if (!replica.ExpectsPulsesOf(pulse.From)) continue;
            _addressed.Add(replica);
            digest ^= replica.Quiet.Fingerprint(replica.Self);
        }

        bool agrees = digest == pulse.Digest;
        foreach (Replica follower in _addressed)
        {
            if (agrees) host.Guard(follower, static (r, nodeTimeMs) => r.OnPulse(nodeTimeMs), pulse.NodeTimeMs);
            else follower.Quiet.End();
        }

        _addressed.Clear();
        return new PulseReply(agrees, options.PromiseMs);
    }

    private void EndRounds()
    {
        foreach (NodeLinks.Link link in Links.All)
            if (link.InFlight is { } round) OnPulseEnded(round, round.Reply);
    }

    private void PlanRounds()
    {
        foreach (Replica replica in host.Replicas)
        {
            bool leads = replica.Failure is null && replica.Core.Role == RaftRole.Leader;
            if (!leads) continue;
            if (replica.Quiet.MayPulse()) AddFollowers(replica);
            else Wake(replica);
        }

        Links.DropUnused();
    }

    private void AddFollowers(Replica leader)
    {
        foreach (Member member in leader.Core.Membership.All())
        {
            if (member.Id == leader.Self) continue;
            // A node without quiet followers gets a pulse, too. Its followers may fall quiet only after it has answered one.
            NodeLinks.Round round = Links.RoundOf(member.Node);
            if (!leader.Core.IsQuiet(member.Id)) continue;
            round.Followers.Add((leader, leader.Core.Term, member.Id));
            round.Digest ^= leader.Quiet.Fingerprint(member.Id);
        }
    }

    private void Send(NodeLinks.Link link)
    {
        NodeLinks.Round round = link.BeginRound(host.LeaseTime);
        Pulse pulse = new(options.Node, round.Digest, clock.Ticks * options.Raft.TickMilliseconds);
        if (transport.TrySendPulse(link.Node, pulse.Encode(options.ClusterId)) is not { } call)
        {
            OnPulseEnded(round, null);
            return;
        }

        _hasSent = true;
        round.Call = call;
        _ = AwaitReplyAsync(round, call, isRoutine: link.IsUp && !options.LeaseReads);
    }

    private async Task AwaitReplyAsync(NodeLinks.Round round, Task call, bool isRoutine)
    {
        await call.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        PulseReply? reply = round.Reply;

        // An agreement that renews no lease can wait for the turn that sends the next pulse.
        if (isRoutine && reply is { Agrees: true }) return;
        inbox.Post(new PulseEnded(round, reply));
    }

    /// <summary>Handles the answer to a pulse, or its absence.</summary>
    private void OnPulseEnded(NodeLinks.Round round, PulseReply? reply)
    {
        if (!round.Link.TryEndRound(round, isAnswered: reply is not null)) return;
        foreach ((ReplicaPort port, Term term, MemberId follower) in round.Followers)
        {
            Replica leader = host.Open(port);
            if (leader.Failure is not null || leader.Core.Term != term) continue;
            if (reply is { Agrees: true } agreed) Confirm(leader, follower, round.Sent, agreed.PromiseMs);
            else Wake(leader);
        }
    }

    private void Confirm(Replica leader, MemberId follower, TimeSpan sent, long promiseMs) =>
        host.Guard(leader, static (r, it) => r.OnPulseAnswered(it.follower, it.sent, it.promiseMs), (follower, sent, promiseMs));

    // All followers get heartbeats again. Otherwise those that still get pulses would refuse to vote for one that has lost the leader.
    private void Wake(Replica leader)
    {
        if (leader.Core.HasQuietFollowers) host.Guard(leader, static (r, _) => r.Core.Wake(), 0);
    }

    private sealed class PulseEnded(NodeLinks.Round round, PulseReply? reply) : NodeEvent
    {
        internal override void Run(NodeLoop loop) => loop.Pulses.OnPulseEnded(round, reply);

        internal override void Abandon(string reason) { }
    }
}

/// <summary>Another node's pulse.</summary>
internal sealed class PulseReceived(Pulse pulse, long number, IAnswerSink answers) : NodeEvent
{
    internal override void Run(NodeLoop loop) => answers.Answer(number, loop.Pulses.Answer(pulse).Encode());

    internal override void Abandon(string reason) => answers.Answer(number, []);
}
