using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Raft;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The grain calls that carry Raft's messages between the silos of an application.</summary>
[Slow]
public sealed class RaftTransportTests
{
    private const int Writes = 20, Reads = 60;
    private readonly AppendCalls _calls = new();

    [Fact]
    public async Task WritesAreGrainCalls_UntilEveryNodeIsDirect_AndMixedNodesWorkTogether()
    {
        string secret = ClusterSecret.Create(), expected = "";
        await using ApplicationSilos silos = new(3);
        await silos.StartAllAsync(options => options.Secret = secret, Count);
        Assert.InRange(await CountCallsAsync(), Writes, int.MaxValue);
        for (int silo = 0; silo < 3; silo++)
        {
            await silos.StartAsync(silo, options => (options.Secret, options.RaftTransport) = (secret, RaftTransport.Direct), Count);
            await CountCallsAsync();
        }

        await Eventually.Holds("writes need no grain call", async () => await CountCallsAsync() == 0);
        Assert.Equal(expected, await silos.ClerkOf(0).GetStringAsync("a"));
        Assert.All(_calls.Keys, static key => Assert.Matches("^(ctl|g1)/n[123]$", key));

        async Task<int> CountCallsAsync()
        {
            int before = _calls.Keys.Count;
            for (int i = 0; i < Writes; i++, expected += "x") await silos.ClerkOf(i % 3).AppendAsync("a", "x");
            return _calls.Keys.Count - before;
        }
    }

    [Fact]
    public async Task IdleGroups_MakeNoCalls_NorDoReadsUnderALease_AlsoAfterEachNodeWasRestarted()
    {
        string secret = ClusterSecret.Create();
        await using ApplicationSilos silos = new(3);
        await silos.StartAllAsync(options => options.Secret = secret, Count);
        await Eventually.Holds("each read beside the leader needs a call, and those beside the followers need none", async () =>
        {
            List<int> calls = [];
            for (int silo = 0; silo < 3; silo++) calls.Add(await CountCallsOfReadsAsync("0", silo));
            return calls.Order().ToArray() is [_, < Reads / 2, >= Reads];
        });
        await Eventually.Holds("six heartbeats in a row are left out", () => Task.FromResult(_calls.Silence.TotalMilliseconds > 500));

        for (int silo = 0; silo < 3; silo++)
        {
            await silos.StartAsync(silo, options => (options.Secret, options.LeaseReads) = (secret, true), Count);
            await CountCallsOfReadsAsync($"{silo + 1}");
        }

        await Eventually.Holds("most reads need no call", async () => await CountCallsOfReadsAsync("4") < Reads / 4);

        async Task<int> CountCallsOfReadsAsync(string value, int? silo = null)
        {
            await silos.ClerkOf(0).PutAsync("a", value);
            int before = _calls.Keys.Count;
            for (int i = 0; i < Reads; i++) Assert.Equal(value, await silos.ClerkOf(silo ?? (i % 3)).GetStringAsync("a"));
            return _calls.Keys.Count - before;
        }
    }

    [Theory]
    [InlineData(false, "g2/n1 g2/n1")]
    [InlineData(true, "g2/n1 n1 n1")]
    public async Task ABatch_IsOneCallOfAReplicaGrain_UnlessTheNodeHasAnEarlierVersion(bool isEarlier, string grains)
    {
        _calls.IsEarlierVersion = isEarlier;
        await using ApplicationSilos silos = new(1);
        await silos.StartAllAsync(static _ => { }, Count);
        IServiceProvider services = silos.ServicesOf(0);
        GrainTransport transport = new(services.GetRequiredService<IGrainFactory>(), services.GetRequiredService<SiloLocator>());
        GroupFrame[] frames = [new(new GroupId("g2", 1), [1]), new(new GroupId("g3", 1), [2]), new(new GroupId("g4", 1), [3])];
        for (int i = 0; i < 2; i++) Assert.Equal([[], [], []], await transport.SendBatchAsync("n1", frames));
        Assert.Equal(grains, string.Join(' ', _calls.Keys));
    }

    private void Count(ISiloBuilder silo) => silo.AddIncomingGrainCallFilter(_calls);

    private sealed class AppendCalls : IIncomingGrainCallFilter
    {
        private long _lastCall;

        /// <summary>The time since the last call.</summary>
        public TimeSpan Silence => TimeProvider.System.GetElapsedTime(Volatile.Read(ref _lastCall));

        /// <summary>The key of the grain of each call.</summary>
        public ConcurrentQueue<string> Keys { get; } = [];

        /// <summary>Whether the silo ignores the fields that earlier versions do not know.</summary>
        public bool IsEarlierVersion { get; set; }

        public Task Invoke(IIncomingGrainCallContext context)
        {
            if (context.MethodName != nameof(IRaftReplicaGrain.AppendEntries)) return context.Invoke();
            Volatile.Write(ref _lastCall, TimeProvider.System.GetTimestamp());
            Keys.Enqueue(context.TargetId.Key.ToString()!);
            if (IsEarlierVersion && context.Request.GetArgument(0) is RaftFrame frame)
                context.Request.SetArgument(0, new RaftFrame(frame.Bytes));
            return context.Invoke();
        }
    }
}
