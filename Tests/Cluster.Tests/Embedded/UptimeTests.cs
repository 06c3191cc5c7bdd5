using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Grains.Raft;

namespace Quorleans.Cluster.Tests.Embedded;

[Slow]
public sealed class UptimeTests
{
    [Fact]
    public async Task Uptime_BeginsWithTheNode_AndNotWithItsProcess()
    {
        long beforeTheStart = Stopwatch.GetTimestamp();
        await using RunningCluster running = await RunningCluster.StartAsync(static options => options with { Nodes = 1 });
        long upMs = (await running.Services.GetRequiredService<NodeService>().DescribeNodeAsync()).UpMs;
        Assert.InRange(upMs, 1, Stopwatch.GetElapsedTime(beforeTheStart).TotalMilliseconds);
    }
}
