using Quorleans.Raft.Node;
using Xunit;

namespace Quorleans.Raft.Tests.Node;

/// <summary>A command that can never be logged is invalid. Any other refusal would make its client try again for ever.</summary>
public sealed class CommandSizeTests
{
    [Theory]
    [InlineData(1000, 1000, OutcomeStatus.Ok)]
    [InlineData(1000, 1001, OutcomeStatus.Invalid)]
    [InlineData(8 << 20, 70 << 20, OutcomeStatus.Invalid)]
    [InlineData(100 << 20, 70 << 20, OutcomeStatus.Invalid)]
    public async Task Command_MustFitAnEntry_AndABatchOfTheLog(int maxEntryBytes, int bytes, OutcomeStatus expected)
    {
        RaftOptions raft = new() { MaxEntryBytes = maxEntryBytes, MaxPendingBytes = 200 << 20 };
        await using SoloNode solo = new(["g1"], options => options with { Raft = raft });
        Assert.Equal(expected, solo.Put("g1", bytes));
        Assert.Equal(OutcomeStatus.Ok, solo.Put("g1", 1));
    }

    [Fact]
    public async Task TooLargeCommand_IsInvalid_AlsoWhileOthersArePending()
    {
        RaftOptions raft = new() { MaxEntryBytes = 1000, MaxPendingBytes = 1000 };
        await using SoloNode solo = new(["g1"], options => options with { Raft = raft });
        Task<Outcome> pending = solo.Node.ProposeAsync("g1", 1, new byte[1]);
        Assert.Equal(OutcomeStatus.Invalid, solo.Put("g1", 2000));
        Assert.Equal(OutcomeStatus.Ok, VirtualTrio.StatusOf(pending));
    }
}
