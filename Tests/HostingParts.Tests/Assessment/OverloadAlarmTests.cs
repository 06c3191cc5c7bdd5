using Microsoft.Extensions.Time.Testing;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;

namespace Quorleans.HostingParts.Tests.Assessment;

public sealed class OverloadAlarmTests
{
    [Theory]
    [InlineData((int)Shortage.Cpu, 0, "CPU time")]
    [InlineData((int)Shortage.Disk, 0, "disk throughput")]
    [InlineData((int)Shortage.Disk, 60, "CPU time")]
    [InlineData((int)Shortage.Memory, 60, "memory")]
    public void Alarm_NamesTheResource(int shortage, int cpuWaitPercentOfAnother, string resource)
    {
        ClusterOverview overview = ReportedCluster.Healthy().Assess();
        NodeOverview other = overview.Nodes[1];
        overview = overview with { Nodes = [other with { Details = other.Details! with { CpuWaitPercent = cpuWaitPercentOfAnother } }] };

        Assert.Null(OverloadAlarm.Of(new NodeDetails { Node = "n1" }, overview));
        ClusterAlarm? alarm = OverloadAlarm.Of(new NodeDetails { Node = "n1", Overload = (Shortage)shortage }, overview);
        Assert.Equal($"Node n1 refuses requests, because the cluster is short of {resource}.", alarm?.Text);
    }

    [Fact]
    public void Overload_HasItsMainCause_AndEndsAMinuteAfterItsLastRefusal()
    {
        FakeTimeProvider time = new();
        RefusalRecord record = new(time);
        Assert.Equal((0, Shortage.None), record.Describe());
        foreach (Shortage cause in (Shortage[])[Shortage.Cpu, Shortage.Cpu, Shortage.Memory])
        {
            record.Add(cause);
            time.Advance(TimeSpan.FromSeconds(59));
        }

        Assert.Equal((3, Shortage.Cpu), record.Describe());
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal((3, Shortage.None), record.Describe());
        record.Add(Shortage.Disk);
        Assert.Equal((4, Shortage.Disk), record.Describe());
    }
}
