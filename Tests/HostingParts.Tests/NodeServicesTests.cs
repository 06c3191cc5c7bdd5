using Microsoft.Extensions.Logging.Abstractions;
using Quorleans.HostingParts.Tests.World;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Raft;
using Quorleans.Grains.Sharding;
using Quorleans.Grains.Versions;
using Quorleans.Hosting;
using Quorleans.KeyValue.Members;
using Quorleans.Raft.Node;
using Quorleans.Tests.Shared;

namespace Quorleans.HostingParts.Tests;

public sealed class NodeServicesTests
{
    [Fact]
    public async Task ServicesThatAreDisposedWithoutAStop_End()
    {
        using NodeFolder folder = new();
        await using TableNode node = await folder.OpenAsync("n1");
        // Without silos, no grain is called.
        SiloLocator silos = new((SiloNodes?)null);
        ShardingService sharding = new(node.Service, new GroupCaller(grains: null!, silos), silos, TimeProvider.System, NullLogger<ShardingService>.Instance);
        VersionService versions = new(node.Service, sharding, grains: null!, silos, TimeProvider.System, NullLogger<VersionService>.Instance);
        using BackgroundLoops loops = new();
        sharding.Start(loops);
        versions.Start(loops);
        versions.Dispose();
        sharding.Dispose();
        Task ends = Task.WhenAll(sharding.StopAsync(), versions.StopAsync());
        Assert.Null(await Record.ExceptionAsync(() => ends.WaitAsync(Eventually.Timeout, TestContext.Current.CancellationToken)));
    }

    [Fact]
    public void LateAnswer_IsNotFound_ByTheTicketsNextToOnesOwn()
    {
        LateReplies late = new("n1", TimeProvider.System);
        Task<SubmitReply> reply = new TaskCompletionSource<SubmitReply>().Task;
        long[] tickets = late.Pack([reply, reply, reply], user: null).Tickets;
        Assert.Same(reply, late.TakeAsync(tickets[1], user: null));
        for (long distance = -100; distance <= 100; distance++)
            Assert.NotSame(reply, late.TakeAsync(tickets[1] + distance, user: null));
    }

    [Fact]
    public async Task LateAnswer_IsGivenOnlyToTheUserWhoseBatchItIs()
    {
        using NodeFolder folder = new();
        await using TableNode node = await folder.OpenAsync("n1");
        // The batch waits for longer than the test runs, so its answer is late on any machine.
        node.Service.DelayOfWrites = static (_, _) => int.MaxValue;
        NodeGrain grain = new(node.Service, silos: null!, silo: null!);
        SubmitRequest batch = new(0, isQuery: false, MembersCodec.Encode(new RemoveUser("eve")));
        try
        {
            RequestContext.Set(CallGuard.UserEntry, "ann:secret");
            long ticket = Assert.Single((await grain.Submit(new SubmitRequests(["members"], [batch]))).Tickets);
            RequestContext.Set(CallGuard.UserEntry, "bob:secret");
            Assert.Equal(OutcomeStatus.Unknown, (await grain.Await(ticket)).Status);
            RequestContext.Set(CallGuard.UserEntry, "ann:secret");
            // Ann's call waits for the answer. A refusal would complete at once.
            Assert.False(grain.Await(ticket).IsCompleted);
        }
        finally
        {
            RequestContext.Clear();
        }
    }
}
