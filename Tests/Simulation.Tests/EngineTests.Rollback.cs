using Quorleans.KeyValue;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Simulation.Tests;

// Nodes that return with an older copy of their disk.
public sealed partial class EngineTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void OlderCopy_IsNoticedAtItsStart_AndElectsNoVoterThatLacksTheWrites(bool wasLeader)
    {
        Start();
        Write(0, 10);
        Settle();
        SimulatedNode older = wasLeader ? Leader : Follower;
        SimulatedNode behind = _cluster.Nodes.Last(node => node != Leader && node != older);
        SimulatedNode witness = _cluster.Nodes.Single(node => node != older && node != behind);
        IReadOnlyDictionary<string, byte[]> copy = older.Disk.Copy();
        behind.Crash(UnsyncedFate.Kept);
        Write(10, 10);
        _world.RunFor(TimeSpan.FromSeconds(1));
        older.Crash(UnsyncedFate.Kept);
        older.Disk.RollBack(copy);

        // The witness no longer leads, and it answers later than the other node asks for votes.
        Assert.True(_cluster.Start(behind));
        behind.ReplicaOf("g1")!.Guard.AbandonAll(""); // as if it had only been cut off
        witness.Pause();
        _world.RunFor(TimeSpan.FromSeconds(1));
        Assert.True(_cluster.Start(older));
        Campaign(older);
        Campaign(behind);
        _world.RunFor(TimeSpan.FromMilliseconds(150));
        witness.Resume();

        _world.RunFor(TimeSpan.FromSeconds(3));
        Assert.Contains($"{witness.Name} knows that it had stored entry", older.Failure("g1"));
        ReadAll();

        static void Campaign(SimulatedNode node) => _ = node.Raft!.LookAsync("g1", (_, _, _) =>
        {
            node.Core("g1")!.StartElection();
            return true;
        });
    }

    [Fact]
    public void OlderCopy_StaysWithoutAVoteWhenAllRestart_AndIsRebuiltAsANewMember()
    {
        Start();
        SimulatedNode older = RollBackFollower();
        foreach (SimulatedNode node in _cluster.Nodes) node.Crash(UnsyncedFate.Lost);
        _cluster.Start();
        Write(20, 10);
        Assert.Contains("older copy", older.Failure("g1"));

        ChangeMembers(now => new() { Expected = now.Index, Remove = [older.Core("g1")!.Self] });
        ChangeMembers(now => new() { Expected = now.Index, Add = [new NewMember(older.Name, older.NodeId)] });
        _world.RunFor(TimeSpan.FromSeconds(3));
        older.Crash(UnsyncedFate.Lost);
        Assert.True(_cluster.Start(older));
        Settle();
        Assert.Null(older.Failure("g1"));
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(1, 2)]
    [InlineData(2, 0)]
    public void OlderCopy_FromBeforeTheGroupGrew_StopsWhenAPeerReachesIt_AndSpreadsNoEntry(int voters, int learners)
    {
        Start(nodes: voters, spares: 3 - voters, retainedBytes: 1 << 20);
        SimulatedNode older = Leader;
        SimulatedNode[] others = [.. _cluster.Nodes.Where(node => node != older)];
        Write(0, 5);
        Add(_cluster.Nodes.Skip(voters).Take(learners));
        older.Crash(UnsyncedFate.Kept);
        IReadOnlyDictionary<string, byte[]> copy = older.Disk.Copy();
        Assert.True(_cluster.Start(older));
        Write(5, 5);
        Add(_cluster.Nodes.Skip(voters + learners));
        ChangeMembers(static now => new() { Expected = now.Index, Promote = [.. now.Learners.Select(static learner => learner.Id)] });
        Write(10, 30);
        Settle();

        foreach (SimulatedNode node in others) node.Pause();
        older.Crash(UnsyncedFate.Kept);
        older.Disk.RollBack(copy);
        Assert.True(_cluster.Start(older));
        _cluster.Network.Sent = (packet, _) =>
            Assert.False(packet is { Kind: PacketKind.RaftRequest, Message: MessageKind.AppendEntries } && packet.From == older.Name);
        // The only voter reuses a term, and its log overtakes the others. So it has an entry for each index and term that they know.
        for (int i = 0; voters == 1 && i < 50; i++) Run([new(OperationKind.Put, "k0"u8.ToArray(), "alone"u8.ToArray())]);
        foreach (SimulatedNode node in others) node.Resume();

        _world.RunFor(TimeSpan.FromSeconds(5));
        Assert.Contains("older copy", older.Failure("g1"));
        ReadAll();

        void Add(IEnumerable<SimulatedNode> nodes)
        {
            foreach (SimulatedNode node in nodes) ChangeMembers(now => new() { Expected = now.Index, Add = [new(node.Name, node.NodeId)] });
            _world.RunFor(TimeSpan.FromSeconds(3));
        }
    }

    [Fact]
    public void OlderCopy_WithAnotherCommittedEntry_Stops_AlsoAsOneOfTwoVoters()
    {
        Start(nodes: 2);
        Write(0, 1);
        Settle();
        (SimulatedNode node, RaftCore core) = (Follower, Follower.Core("g1")!);
        RaftMessage checkup = new()
        {
            Kind = MessageKind.Checkup, From = core.Leader, To = core.Self, Term = core.Term,
            Index = core.Commit, IndexTerm = core.Term.Next,
        };
        Task answer = node.Raft!.HandleAsync("g1", MessageCodec.Encode(node.Options.ClusterId, core.Group, checkup));
        Assert.True(_world.RunUntil(() => answer.IsCompleted, Limit));
        Assert.Contains("had stored entry", node.Failure("g1"));
    }

    [Fact]
    public void OlderCopy_RunsAgain_WhenARecoveryHasChangedTheClustersId()
    {
        Start();
        SimulatedNode older = RollBackFollower();
        older.Crash(UnsyncedFate.Lost);
        older.Options = older.Options with { ClusterId = Guid.NewGuid() };
        Assert.True(_cluster.Start(older));
        Assert.Null(older.Failure("g1"));
    }

    [Fact]
    public void OlderCopy_OfOneOfTwoVoters_GetsTheWritesAgain_WithoutAFurtherWrite()
    {
        Start(nodes: 2);
        SimulatedNode older = RollBackFollower();
        Assert.Null(older.Failure("g1"));
        Settle();
        ReadAll();
    }

    // A virtual machine that is rolled back with its memory has no start.
    [Fact]
    public void OlderCopy_IsToldByItsLeader_WhenItDoesNotAsk()
    {
        Start();
        SimulatedNode older = RollBackFollower(started: node =>
        {
            // Such a machine has had its checkups long ago.
            RollbackGuard guard = node.ReplicaOf("g1")!.Guard;
            guard.AbandonAll("");
            foreach (Member voter in _cluster.Initial.Voters.Where(voter => voter.Node != node.Name))
            {
                guard.OnCheckup(new RaftMessage
                {
                    Kind = MessageKind.CheckupReply, From = voter.Id, To = node.Core("g1")!.Self, Term = Term.Zero,
                });
            }
        });
        Assert.Contains("older copy", older.Failure("g1"));
    }

    [Theory]
    [InlineData(0, 0, null)]
    [InlineData(1, 0, "had stored term")]
    [InlineData(0, 1, "had stored entry")]
    public void OlderCopy_IsKnownByItsTerm_OrByAnotherEntryAtTheIndex(int laterTerms, int laterEntryTerms, string? finding)
    {
        Start();
        Write(0, 1);
        (SimulatedNode node, RaftCore core) = (Follower, Follower.Core("g1")!);
        Assert.True(_world.RunUntil(() => core.Log.LastIndex == Leader.Core("g1")!.Log.LastIndex, Limit));
        Assert.True(core.Commit < core.Log.LastIndex);
        RaftMessage checkup = new()
        {
            Kind = MessageKind.Checkup, From = core.Leader, To = core.Self, Term = new Term(core.Term.Value + laterTerms),
            Index = core.Log.LastIndex, IndexTerm = new Term(core.Log.LastTerm.Value + laterEntryTerms),
        };
        Task answer = node.Raft!.HandleAsync("g1", MessageCodec.Encode(node.Options.ClusterId, core.Group, checkup));
        Assert.True(_world.RunUntil(() => answer.IsCompleted, Limit));
        if (finding is null) Assert.Null(node.Failure("g1"));
        else Assert.Contains(finding, node.Failure("g1"));
    }

    [Fact]
    public void OlderCopy_IsNotSuspected_WhenALeaderLosesItsPowerBeforeItsOwnSync()
    {
        Start();
        Write(0, 10);
        Settle();
        (SimulatedNode old, LogIndex last) = (Leader, Leader.Core("g1")!.Log.LastIndex);
        old.DiskTimes.HangsUntilUs = _world.NowUs + 250_000;
        _clerk.Submit(new(OperationKind.Put, "k9"u8.ToArray(), "new"u8.ToArray()), static _ => { });
        _world.RunFor(TimeSpan.FromMilliseconds(240));
        Assert.True(old.Core("g1")!.Commit > last);
        old.Crash(UnsyncedFate.Lost);
        Assert.True(_cluster.Start(old));
        Settle();
        Assert.Null(old.Failure("g1"));
    }

    private void ChangeMembers(Func<Membership, MembershipChange> change)
    {
        Task<MembershipOutcome> outcome = Leader.Raft!.ChangeMembershipAsync("g1", change(Leader.Core("g1")!.Membership));
        Assert.True(_world.RunUntil(() => outcome.IsCompleted, Limit) && outcome.Result.IsDone);
    }

    private SimulatedNode RollBackFollower(Action<SimulatedNode>? started = null)
    {
        Write(0, 10);
        SimulatedNode older = Follower;
        IReadOnlyDictionary<string, byte[]> copy = older.Disk.Copy();
        Write(10, 10);
        _world.RunFor(TimeSpan.FromSeconds(1));
        older.Crash(UnsyncedFate.Kept);
        older.Disk.RollBack(copy);
        Assert.True(_cluster.Start(older));
        started?.Invoke(older);
        _world.RunFor(TimeSpan.FromSeconds(1));
        return older;
    }
}
