using Xunit;

namespace Quorleans.Raft.Tests;

// A witness is a member whose term the caller of a read has seen. It can replace the leader's round of heartbeats (decision 0057).
public sealed partial class RaftCoreTests
{
    [Theory]
    [InlineData(2, 2, true)]
    [InlineData(3, 2, true)]
    [InlineData(3, 1, false)] // the leader itself
    [InlineData(3, 4, false)] // the learner
    [InlineData(3, 5, false)] // no member
    [InlineData(4, 2, false)]
    [InlineData(5, 2, false)]
    public void Witness_ConfirmsARead_OnlyIfItAndTheLeaderAreAMajority(int voters, int witness, bool confirms)
    {
        RaftCore core = LeaderWithALearner(voters);
        Assert.Equal(confirms, core.IsConfirmedBy(new MemberId(witness), core.Term));
    }

    /// <summary>Member 1, elected by all voters, with its no-op committed. The learner has the id after the last voter's.</summary>
    private RaftCore LeaderWithALearner(int voters)
    {
        Membership all = Membership.Initial(Enumerable.Range(1, voters + 1).Select(static id => ($"n{id}", Guid.Empty)));
        Membership members = all with { Voters = all.Voters[..voters], Learners = all.Voters[voters..] };
        RaftCore core = new(Options, new GroupId("g1", 1), new MemberId(1), new RaftRestore { InitialMembership = members }, seed: 1);
        core.StartElection();
        for (int id = 2; id <= voters; id++) core.Step(VoteReply(preVote: true, from: id));
        MakeDurable(core);
        for (int id = 2; id <= voters; id++) core.Step(VoteReply(preVote: false, from: id));
        MakeDurable(core);
        for (int id = 2; id <= voters; id++) core.Step(Acknowledge(core, from: id, match: 1));
        Assert.Equal((RaftRole.Leader, new LogIndex(1)), (core.Role, core.Commit));
        return core;
    }
}
