using Quorleans.Raft.Node;
using Quorleans.Raft.Storage;
using Quorleans.Simulation;
using Xunit;

namespace Quorleans.Raft.Tests.Parts;

public sealed class RollbackGuardTests
{
    private readonly FakeNode _node = new(voters: 3);
    private readonly RollbackGuard _guard;
    private readonly SingleRequest _vote;

    public RollbackGuardTests()
    {
        (RaftCore core, TurnClock clock) = (_node.Core, _node.Clock);
        PeerRecords records = new(core);
        DiskQuota quota = new(core, _node.Meter, new FollowerShortages(core, clock), _node, clock);
        DiskHealth diskHealth = new(new WatchedDisk(new SimulatedDisk(seed: 1)), _node.Options.Raft.TickMilliseconds);
        CheckupSender checkups = new(core, records, _node.Health, quota, diskHealth, new DiskWatchdog(clock), _node);
        _guard = new(core, records, checkups, clock, "n1");
        _vote = new(new FakePort(_node), _node.From(1, MessageKind.RequestVote), TaskCreationOptions.None);
        _guard.BeginWait();
    }

    [Fact]
    public void Request_IsHeld_UntilAllVotersHaveAnsweredTheirCheckups()
    {
        Assert.True(_guard.TryHold(_vote));
        Assert.Equal(_node.Members.Voters.Skip(1).Select(static voter => voter.Id), _node.Sent.Select(static checkup => checkup.To));

        _guard.OnCheckup(_node.From(1, MessageKind.CheckupReply));
        Assert.False(_guard.TryRelease(out _));

        _guard.OnCheckup(_node.From(2, MessageKind.CheckupReply));
        Assert.True(_guard.TryRelease(out InboundRequest? released));
        Assert.Same(_vote, released);
    }

    [Fact]
    public void Request_IsReleasedAfterAnElectionTimeout_IfVotersAreSilent()
    {
        _guard.TryHold(_vote);
        _node.Clock.Advance(_node.Clock.ElectionTicks - 1);
        _guard.Tick();
        Assert.False(_guard.TryRelease(out _));

        _node.Clock.Advance(1);
        _guard.Tick();
        Assert.True(_guard.TryRelease(out _));
    }

    [Fact]
    public void Checkup_ProvesALoss_IfItKnowsAHigherTerm()
    {
        Assert.Null(_guard.FindLoss(_node.From(1, MessageKind.Checkup)));
        Assert.Equal("n2 knows that it had stored term 5 of g1", _guard.FindLoss(_node.From(1, MessageKind.Checkup, new Term(5))));
    }
}
