using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Orleans.Concurrency;
using Orleans.Placement;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.Raft.Node;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Grains that save only in <c>OnDeactivateAsync</c>, in silos that stop together.</summary>
[Slow]
public sealed class GracefulStopTests
{
    private const string ServesOn = "serves on, so that silos that stop with it can save their grains";
    private readonly string _secret = ClusterSecret.Create();

    [Fact]
    public async Task Writes_AreKept_WhenAllStopTogether_OrOneAfterTheOther_AndALostOneIsLogged()
    {
        await using ApplicationSilos silos = new(3);
        await silos.StartAllAsync(Secure, AddGate);
        await ChangeAsync(silos, "together", 0, 1, 2);
        await StopTogetherAsync(silos, slow: 2, 0, 1);
        await silos.StartAllAsync(Secure, AddGate);
        await ReadsAsync(silos, "together", 0, 1, 2);

        // The first node is not needed, as in a rolling restart. The last process gets its signal when the second silo has left.
        await ChangeAsync(silos, "staggered", 0, 1, 2);
        silos.Log.Clear();
        await silos.StopAsync(0);
        Assert.Equal(0, Count(silos, ServesOn));
        Task second = silos.StopAsync(1);
        await Eventually.Holds("the second silo has left", () => second.IsCompleted || Count(silos, ServesOn) == 1);
        await Task.WhenAll(second, silos.StopAsync(2));
        await silos.StartAllAsync(Secure, AddGate);
        await ReadsAsync(silos, "staggered", 0, 1, 2);

        // The majority is gone, and the host's time limit ends during the write.
        await silos.ServicesOf(2).GetRequiredService<IGrainFactory>().GetGrain<ILocalDraftGrain>("lost").Change("edited");
        await Task.WhenAll(silos.StopAsync(0), silos.StopAsync(1));
        using CancellationTokenSource limit = new();
        Task writing = GateOf(silos, 2).Writing.Task;
        Task last = silos.ServicesOf(2).GetRequiredService<IHost>().StopAsync(limit.Token);
        await writing.WaitAsync(Eventually.Timeout, TestContext.Current.CancellationToken);
        await limit.CancelAsync();
        await last.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        await silos.StopAsync(2);
        Assert.Contains(silos.Log, static line =>
            line.StartsWith("Error", StringComparison.Ordinal) && line.Contains("localdraft/lost", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Writes_OfASiloWithoutANode_AreKept_WhenTheOnlyNodeStopsWithIt()
    {
        await using ApplicationSilos silos = new(2);
        await silos.StartAsync(0, OnlyNode, AddGate);
        await silos.StartAsync(1, WithoutNode, AddGate);
        await ChangeAsync(silos, "together", 0, 1);
        await StopTogetherAsync(silos, slow: 1, 0);
        await silos.StartAsync(0, OnlyNode, AddGate);
        await ReadsAsync(silos, "together", 0);
        Assert.Equal("edited", await silos.ServicesOf(0).GetRequiredService<IGrainFactory>().GetGrain<IDraftGrain>("together-1").Read());

        static void OnlyNode(QuorleansOptions options) => options.Nodes.RemoveAt(1);

        static void WithoutNode(QuorleansOptions options)
        {
            OnlyNode(options);
            (options.StoresData, options.Node) = (false, null);
        }
    }

    [Fact]
    public async Task Writes_AreKept_WhenAllStopWhileTheirShardsAreFrozenForAMove()
    {
        await using ApplicationSilos silos = new(3);
        await silos.StartAllAsync(FreezeAtOnce, static silo => AddGate(silo.AddIncomingGrainCallFilter(DropPullsAsync)));
        string[] rounds = ["a", "b", "c", "d"];
        foreach (string round in rounds) await ChangeAsync(silos, round, 0, 1, 2);
        IGrainFactory grains = silos.ServicesOf(0).GetRequiredService<IGrainFactory>();
        using ShardController controller = new(grains);
        await controller.JoinAsync([new JoiningGroup(2, ["n1", "n2", "n3"])], TestContext.Current.CancellationToken);
        await Eventually.Holds("half of the shards are frozen", async () =>
            await grains.GetGrain<IRaftReplicaGrain>("g1/n1").GetShards() is [_, ..] shards
            && 2 * shards.Count(static shard => shard.Phase.Equals("frozen", StringComparison.OrdinalIgnoreCase)) == shards.Length);
        await Task.WhenAll(silos.StopAsync(0), silos.StopAsync(1), silos.StopAsync(2));
        await silos.StartAllAsync(Secure, AddGate);
        foreach (string round in rounds) await ReadsAsync(silos, round, 0, 1, 2);

        void FreezeAtOnce(QuorleansOptions options)
        {
            Secure(options);
            options.ConfigureNode = static node =>
                node with { Handoff = node.Handoff with { FreezesBeforeCopy = true, MovesPerPeer = int.MaxValue } };
        }

        // So the moves can end only during the stop, which uses no grain calls.
        static async Task DropPullsAsync(IIncomingGrainCallContext call)
        {
            bool isPull = call.Request.GetArgumentCount() == 1
                && call.Request.GetArgument(0) is SubmitRequest { Payload: [KeyValueCodec.HandoffRequest, ..] };
            await call.Invoke();
            if (isPull) call.Result = new SubmitReply(OutcomeStatus.Unavailable, default);
        }
    }

    // As in a console program, if an exception leaves the block of `using IHost`.
    [Fact]
    public async Task Host_ThatIsDisposedOfWithoutAStop_EndsEachPart_AndFreesItsData()
    {
        await using ApplicationSilos silos = new(1);
        // Orleans cancels this stop at once, which its own services may log as errors. Its lifecycle logs the exceptions of all services.
        await silos.StartAllAsync(Secure, static silo => silo.ConfigureLogging(static logging => logging
            .SetMinimumLevel(LogLevel.None).AddFilter("Quorleans", LogLevel.Error)
            .AddFilter(typeof(SiloLifecycleSubject).FullName, LogLevel.Error)));
        await silos.ClerkOf(0).PutAsync("kept", "yes");
        silos.Abandon(0);
        string[] errors = [.. silos.Log.Where(static line => !IsOfOrleans(line))];
        Assert.True(errors is [], string.Join('\n', errors));
        await silos.StartAllAsync(Secure);
        Assert.Equal("yes", await silos.ClerkOf(0).GetStringAsync("kept"));

        static bool IsOfOrleans(string line) => line.Contains("at Orleans.", StringComparison.Ordinal)
            && !line.Contains("Quorleans", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(ServiceLifecycleStage.ApplicationServices)]
    [InlineData(ServiceLifecycleStage.Active)]
    public async Task Host_WhoseStartupTaskFails_DoesNotWaitForItsClosedNode(int stage)
    {
        await using ApplicationSilos silos = new(1);
        await Assert.ThrowsAsync<FormatException>(
            () => silos.StartAllAsync(Secure, silo => silo.AddStartupTask(static (_, _) => throw new FormatException(), stage)));
        silos.Abandon(0);
        Assert.Equal(0, silos.CountInLog("updating status to"));
    }

    [Fact]
    public void Notices_CountUntilTheLastOne_OrUntilTheyExpire_AndAreLimited()
    {
        FakeTimeProvider time = new();
        StopNotices notices = new(time);
        foreach (StopNotice notice in (StopNotice[])[new("done", false), new("done", true), new("done", false), new("killed", false)])
            Assert.True(notices.Receive(notice));
        Assert.False(notices.Receive(new StopNotice(new string('x', 1000), false)));
        Assert.Equal(["killed"], notices.FindStopping());
        time.Advance(StopNotices.Validity);
        Assert.Empty(notices.FindStopping());
        Assert.True(notices.Contains("killed"));
        for (int silo = 0; silo < 1000; silo++) notices.Receive(new StopNotice(FormattableString.Invariant($"{silo}"), true));
        Assert.False(notices.Contains("killed"));
    }

    // The slow silo's grain writes only after the other silos have left.
    private static async Task StopTogetherAsync(ApplicationSilos silos, int slow, params int[] others)
    {
        TaskCompletionSource open = new(TaskCreationOptions.RunContinuationsAsynchronously);
        GateOf(silos, slow).Open = open.Task;
        Task slowStop = silos.StopAsync(slow);
        Task[] stops = [.. others.Select(silos.StopAsync)];
        try
        {
            await Eventually.Holds("the other silos have left",
                () => Count(silos, ServesOn) + stops.Count(static stop => stop.IsCompleted) >= others.Length);
        }
        finally
        {
            open.SetResult();
            await Task.WhenAll([slowStop, .. stops]);
        }
    }

    private static async Task ChangeAsync(ApplicationSilos silos, string round, params int[] numbers)
    {
        foreach (int silo in numbers) await DraftOf(silos, round, silo).Change("edited");
    }

    private static async Task ReadsAsync(ApplicationSilos silos, string round, params int[] numbers)
    {
        foreach (int silo in numbers) Assert.Equal("edited", await DraftOf(silos, round, silo).Read());
    }

    private static IDraftGrain DraftOf(ApplicationSilos silos, string round, int silo) =>
        silos.ServicesOf(silo).GetRequiredService<IGrainFactory>().GetGrain<IDraftGrain>(FormattableString.Invariant($"{round}-{silo}"));

    private static int Count(ApplicationSilos silos, string text) => silos.Log.Count(line => line.Contains(text, StringComparison.Ordinal));

    private static DeactivationGate GateOf(ApplicationSilos silos, int silo) =>
        silos.ServicesOf(silo).GetRequiredService<DeactivationGate>();

    private static void AddGate(ISiloBuilder silo) => silo.Services.AddSingleton(new DeactivationGate());

    private void Secure(QuorleansOptions options) => options.Secret = _secret;
}

/// <summary>Delays the writes of a silo's grains.</summary>
public sealed class DeactivationGate
{
    public Task Open { get; set; } = Task.CompletedTask;

    public TaskCompletionSource Writing { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}

public interface IDraftGrain : IGrainWithStringKey
{
    Task Change(string text);

    Task<string> Read();
}

public interface ILocalDraftGrain : IDraftGrain;

[GenerateSerializer]
public sealed class Draft
{
    [Id(0)] public string Text { get; set; } = "";
}

[PreferLocalPlacement]
public sealed class DraftGrain([PersistentState("draft")] IPersistentState<Draft> draft, DeactivationGate gate) : DraftBase(draft, gate);

/// <summary>It has no entry in the grain directory, so the stop of other silos does not deactivate it.</summary>
[StatelessWorker(1)]
public sealed class LocalDraftGrain([PersistentState("draft")] IPersistentState<Draft> draft, DeactivationGate gate)
    : DraftBase(draft, gate), ILocalDraftGrain;

public abstract class DraftBase(IPersistentState<Draft> draft, DeactivationGate gate) : Grain, IDraftGrain
{
    private bool _isUnsaved;

    public Task Change(string text)
    {
        (draft.State.Text, _isUnsaved) = (text, true);
        return Task.CompletedTask;
    }

    public Task<string> Read() => Task.FromResult(draft.State.Text);

    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        if (!_isUnsaved) return;
        await gate.Open;
        Task write = draft.WriteStateAsync(CancellationToken.None);
        gate.Writing.TrySetResult();
        await write;
    }
}
