using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Raft.Tests.Parts;

public sealed class DiskQuotaTests
{
    private readonly FakeNode _node = new(voters: 3);
    private readonly FollowerShortages _shortages;
    private readonly DiskQuota _quota;

    public DiskQuotaTests()
    {
        _shortages = new(_node.Core, _node.Clock);
        _quota = new(_node.Core, _node.Meter, _shortages, _node, _node.Clock);
    }

    [Fact]
    public void Writes_AreRefusedWithoutAReserve_OnlyIfTheReplicaHasFilesToMerge()
    {
        _node.LacksReserve = true;
        Assert.Null(_quota.Admit());

        _node.Meter.Report(new DiskUse { MergeReserve = 1 });
        Assert.Equal(WriteRefusal.Full(_node.DiskFullMessage), _quota.Admit());

        _node.MakesSpace = true;
        Assert.Equal(OutcomeStatus.Busy, _quota.Admit()?.Status);
    }

    [Fact]
    public void FullFollower_StopsWrites_UntilItsReportIsOutdated()
    {
        _shortages.Note(_node.From(1, MessageKind.AppendEntriesReply).WithState(isMemoryFull: false, DiskRoom.Full));
        _node.Clock.Advance(2 * _node.Clock.ElectionTicks);
        Assert.StartsWith("Node n2, which has a replica of g1, has no space", _quota.Admit()?.Reason, StringComparison.Ordinal);

        _node.Clock.Advance(1);
        Assert.Null(_quota.Admit());
    }
}
