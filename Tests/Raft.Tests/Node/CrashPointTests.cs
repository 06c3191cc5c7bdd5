using Quorleans.CrashPoints;
using Xunit;

namespace Quorleans.Raft.Tests.Node;

/// <summary>A sample of what <c>dotnet run -c Release --project Tests/CrashPoints</c> runs in full.</summary>
[Slow]
public sealed class CrashPointTests
{
    [Fact]
    public void EveryPromiseIsKept_WhenThePowerGoesAtADiskOperation()
    {
        CrashSweep sweep = new(seed: 42, steps: 300);
        CrashPoint[] points = [.. CrashSweep.Points(sweep.CountOperations(out _), stride: 7)];
        Assert.InRange(points.Length, 250, 1000);
        foreach (CrashPoint point in points) sweep.Try(point);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void StoreKeepsItsItems_WhenThePowerGoesInACheckpointAMergeATransferOrTheMigration(int nodes)
    {
        StoreSweep sweep = new(seed: 42, nodes);
        CrashPoint[] points = [.. CrashSweep.Points(sweep.CountOperations(out _), stride: 43)];
        Assert.InRange(points.Length, 30, 300);
        foreach (CrashPoint point in points) sweep.Try(point);
    }

    [Theory]
    [InlineData(nameof(DiskFault.Write), 300)]
    [InlineData(nameof(DiskFault.Sync), 300)]
    [InlineData(nameof(DiskFault.Full), 600)] // long enough for the follower to take messages without their entries
    public void NodeStopsAfterAFailedWriteOrSync_AndWaitsForSpaceOnAFullDisk(string kind, int steps)
    {
        DiskFault fault = Enum.Parse<DiskFault>(kind);
        FaultSweep sweep = new(seed: 42, steps);
        long operations = sweep.CountOperations(fault);
        Assert.True(operations > 15, $"{operations} operations");
        for (long operation = 0; operation < operations; operation++) sweep.Try(fault, operation);
    }
}
