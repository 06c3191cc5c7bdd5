using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Storage;

/// <summary>Grains with persistent states, as applications write them.</summary>
[Slow]
public sealed class GrainTests(RestartedNodes cluster) : IClassFixture<RestartedNodes>
{
    [Fact]
    public async Task Conflict_ThatLeavesTheGrain_DeactivatesItSoThatTheNextCallReadsAfresh()
    {
        ICounterGrain counter = cluster.Grains.GetGrain<ICounterGrain>(Guid.NewGuid());
        await counter.Add();
        string activation = await counter.Activation();
        await Assert.ThrowsAsync<InconsistentStateException>(counter.Lose);
        Assert.Equal(101, await counter.Add());
        Assert.NotEqual(activation, await counter.Activation());
    }

    [Fact]
    public async Task States_AreThereAfterARestartOfAllNodes()
    {
        Guid[] keys = [.. Enumerable.Range(0, 10).Select(static _ => Guid.NewGuid())];
        foreach (Guid key in keys) await cluster.Grains.GetGrain<ICounterGrain>(key).Add();
        await cluster.Cluster.RestartAsync();
        await cluster.ServesAsync();
        foreach (Guid key in keys) Assert.Equal(2, await cluster.Grains.GetGrain<ICounterGrain>(key).Add());
    }

    [Fact]
    public async Task Subscriptions_AreThereAfterARestartOfAllNodes()
    {
        Guid stream = Guid.NewGuid();
        await cluster.Grains.GetGrain<IListenerGrain>(stream).Subscribe();
        await PublishAsync(stream, "before");
        await cluster.Cluster.RestartAsync();
        await cluster.ServesAsync();
        await PublishAsync(stream, "after");
    }

    [Fact]
    public void ExceptionsOfTheStore_CanLeaveAGrain()
    {
        Serializer serializer = cluster.Services.GetRequiredService<Serializer>();
        ClerkException failure = Assert.IsType<ClerkException>(Send(new ClerkException(ClerkError.Busy, OperationOutcome.DidNotHappen, "full")));
        Assert.Equal((ClerkError.Busy, OperationOutcome.DidNotHappen, "full"), (failure.Error, failure.Outcome, failure.Message));
        Assert.True(Assert.IsType<MembershipException>(Send(new MembershipException("two") { CanBeForced = true })).CanBeForced);
        ControllerResult refusal = new(ControllerStatus.UnknownNode, 0, "n9");
        Assert.Equal(ControllerStatus.UnknownNode, Assert.IsType<ShardControllerException>(Send(new ShardControllerException(refusal))).Status);
        Assert.Equal("none", Assert.IsType<JobsException>(Send(new JobsException("none"))).Message);

        Exception? Send(Exception exception) => serializer.Deserialize<Exception>(serializer.SerializeToArray(exception));
    }

    private async Task PublishAsync(Guid stream, string text)
    {
        IListenerGrain listener = cluster.Grains.GetGrain<IListenerGrain>(stream);
        await cluster.Grains.GetGrain<ISpeakerGrain>(stream).Say(text);
        await Eventually.Holds($"'{text}' arrives", async () => (await listener.Heard()).Contains(text), Expected.FailedCall);
    }
}
