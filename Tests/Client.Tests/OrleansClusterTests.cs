using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Quorleans.Clerk;
using Quorleans.Client.Tests.Fakes;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.Raft.Node;

namespace Quorleans.Client.Tests;

/// <summary>Calls to single replicas, in a cluster with two groups.</summary>
public sealed class OrleansClusterTests
{
    private static readonly byte[] Key = "k"u8.ToArray();

    [Theory]
    [InlineData("n5", "g2/n5")]
    [InlineData("follower", "g2/n4")]
    public async Task Read_GoesToTheGroupOfTheKey(string from, string replica)
    {
        await using OrleansCluster cluster = Connect();
        ClerkException refused = await Assert.ThrowsAsync<ClerkException>(() => cluster.GetFromAsync(from, Key, TestContext.Current.CancellationToken));
        Assert.StartsWith($"{replica} gave no answer to the read: refused", refused.Message, StringComparison.Ordinal);
    }

    [Fact, Slow]
    public async Task Transfer_NamesTheLeader_ThatIsDownMeanwhile()
    {
        await using OrleansCluster cluster = Connect();
        Assert.Equal("n5 does not answer; status shows the current leader", await cluster.TransferLeadershipAsync("g2", "n4", TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task SilentReplica_IsGivenUp_AfterTheUsersTimeout()
    {
        await using OrleansCluster cluster = Connect(TimeSpan.FromSeconds(0.05));
        ReplicaReport report = await cluster.AskAsync("g2", FakeGrain.Silent, TestContext.Current.CancellationToken);
        Assert.Equal(new ReplicaReport("g2", FakeGrain.Silent, null, "no answer within 0.05 s"), report);
    }

    [Fact]
    public async Task RefusedUser_IsNotTold_ThatTheNodeIsDown()
    {
        await using OrleansCluster cluster = Connect();
        await Assert.ThrowsAsync<UnauthorizedAccessException>(
            () => cluster.Members.GetMembersAsync(FakeGrain.Forbidden, TestContext.Current.CancellationToken));
        await Assert.ThrowsAsync<UnauthorizedAccessException>(
            () => cluster.Members.AddReplicaAsync(FakeGrain.Forbidden, "n4", cancellationToken: TestContext.Current.CancellationToken));
    }

    private static OrleansCluster Connect(TimeSpan? timeout = null)
    {
        int shard = ShardFunction.Default.Of(Key).Value;
        FakeShardController controller = new();
        controller.Maps.Enqueue(new ShardMap(
            1, 1, [.. Enumerable.Range(0, 64).Select(number => new ShardPlace(number == shard ? 2 : 1, 1, 1, 0, 0))],
            [Group(1, "n1", "n2", "n3"), Group(2, "n5", "n4")], [], []));
        FakeCluster fakes = new();
        ServiceProvider services = new ServiceCollection()
            .AddSingleton(DispatchProxy.Create<IClusterClient, FakeGrain>()).AddSingleton<IShardController>(controller).AddSingleton(fakes.Clerk).AddSingleton(fakes.Jobs)
            .AddSingleton(Options.Create(new ClerkOptions())).BuildServiceProvider();
        return new OrleansCluster(
            new FakeHost(services), new ConnectOptions { Gateways = "", Timeout = timeout ?? TimeSpan.FromSeconds(10) });
    }

    private static GroupPlace Group(int gid, params string[] nodes) => new(gid, 1, GroupPhase.Active, 0, [.. nodes.Select(static node => new ControllerNode(node, Guid.Empty))]);

    private sealed class FakeHost(ServiceProvider services) : IHost
    {
        public IServiceProvider Services => services;

        public Task StartAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

        public void Dispose() => services.Dispose();
    }
}

/// <summary>A client whose grains are replicas. They refuse reads, and their nodes go down before a transfer. The one on n5 leads, the one on n4 follows.</summary>
public class FakeGrain : DispatchProxy
{
    /// <summary>A node that never answers, and a group about which the user may not ask.</summary>
    public const string Silent = "n9", Forbidden = "g9";

    private string _key = "";

    /// <inheritdoc/>
    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        switch (targetMethod!.Name)
        {
            case nameof(IGrainFactory.GetGrain):
                IRaftReplicaGrain grain = Create<IRaftReplicaGrain, FakeGrain>();
                ((FakeGrain)(object)grain)._key = (string)args![0]!;
                return grain;
            case nameof(IRaftReplicaGrain.GetState):
                string[] name = _key.Split('/');
                if (name[1] == Silent) return new TaskCompletionSource<ReplicaStatus>().Task;
                if (name[0] == Forbidden) throw new UnauthorizedAccessException("This cluster has users.");
                return Task.FromResult(new ReplicaStatus { Group = name[0], Node = name[1], State = "Running", Role = name[1] switch { "n5" => "Leader", "n4" => "Follower", _ => "" } });
            case nameof(IRaftReplicaGrain.TransferLeadership):
                return Task.FromException<string?>(NodeUnavailableException.NodeIsNotUp(_key.Split('/')[1], _key));
            default:
                return Task.FromResult(new SubmitReply(OutcomeStatus.Invalid, default) { Error = "refused" });
        }
    }
}
