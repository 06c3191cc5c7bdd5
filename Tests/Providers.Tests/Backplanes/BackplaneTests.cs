using Quorleans.Tests.Shared;
using Call = Quorleans.Providers.Tests.Backplanes.BackplaneNetwork.Call;
using Process = Quorleans.Providers.Tests.Backplanes.BackplaneNetwork.Process;

namespace Quorleans.Providers.Tests.Backplanes;

/// <summary>The transport between processes. Each test leaves xUnit's context, so that continuations run at once on its thread.</summary>
public sealed class BackplaneTests
{
    [Theory]
    [InlineData(3, 1 << 20, false)]
    [InlineData(6, 1 << 20, false)]
    [InlineData(3, 2000, true)]
    public Task RandomFaults_KeepTheOrder_AndEachLossIsReported(int count, long queueBytes, bool losesLeases) => InlineAsync(() =>
    {
        int losses = 0;
        for (int seed = 0; seed < 200; seed++)
        {
            BackplaneNetwork network = new(count, queueBytes);
            Random random = new(seed);
            for (int step = 0; step < 600; step++) Disturb(network, random, losesLeases);
            network.List([.. Enumerable.Range(0, count)]);
            network.Run(seconds: 8);
            losses += CheckDeliveries(network, seed, mayLose: losesLeases);
        }

        Assert.Equal(losesLeases, losses > 0);
    });

    [Fact]
    public Task ProcessesWithoutLeases_Continue_WhileTheyHearEachOther() => InlineAsync(() =>
    {
        BackplaneNetwork network = new(3);
        network.List();

        network.Run(seconds: 100);
        _ = network.Processes[0].Send();
        network.Settle();

        Assert.All(network.Processes[1..], static process => Assert.Equal([0], process.From(0)));
        Assert.All(network.Processes, static process => Assert.Empty(process.Gone));
    });

    [Fact]
    public Task SilentProcess_IsGoneOnlyWithoutItsLease_AndGetsNothingTwiceAfterItsThaw() => InlineAsync(() =>
    {
        BackplaneNetwork network = new(2);
        (Process awake, Process frozen) = (network.Processes[0], network.Processes[1]);
        _ = frozen.Send();
        network.Execute(network.Calls[0]);
        network.Frozen.Add(1);
        _ = awake.Send();

        network.Run(seconds: 60);
        Assert.Empty(awake.Gone);
        network.List(0);
        network.Run(seconds: 1);
        Assert.Equal(["1"], awake.Gone);
        Assert.Contains("has lost its lease and does not answer. Dropped as 'process' since the start: 1.", Assert.Single(awake.Log));
        network.Frozen.Clear();
        network.Run(seconds: 3);

        Assert.Equal([0], awake.From(1));
        Assert.Equal(["1"], awake.Backplane.Peers);
    });

    [Fact]
    public Task FrozenProcess_GetsOnlyEmptyBatches_AndDelaysNoSender() => InlineAsync(() =>
    {
        BackplaneNetwork network = new(3, queueBytes: 2000);
        Process sender = network.Processes[0];
        network.Frozen.Add(2);
        network.Run(seconds: 3);

        for (int i = 0; i < 100; i++)
        {
            Assert.True(sender.Send().IsCompleted);
            network.Run(seconds: i % 2);
        }

        Assert.Equal(Enumerable.Range(0, 100), network.Processes[1].From(0));
        Assert.All(network.Calls, static call => Assert.Empty(call.Batch.Messages));
        Assert.InRange(sender.Log.Count, 1, 5);
        network.Frozen.Clear();
        network.Run(seconds: 3);
        Assert.Equal(Enumerable.Range(85, 15), network.Processes[2].From(0));
    });

    [Fact]
    public async Task Sender_Waits_WhileTheQueueOfAnAnsweringProcessIsHalfFull()
    {
        Task[] sends = [];
        await InlineAsync(() =>
        {
            BackplaneNetwork network = new(2, queueBytes: 2000);
            sends = [.. Enumerable.Range(0, 8).Select(_ => network.Processes[0].Send())];
            Assert.Equal(7, sends.Count(static send => send.IsCompleted));
            network.Settle();
        });

        await Task.WhenAll(sends).WaitAsync(Eventually.Timeout, TestContext.Current.CancellationToken);
    }

    [Fact]
    public Task MessagesBeforeTheJoin_AreSentAfterIt() => InlineAsync(() =>
    {
        BackplaneNetwork network = new(2, joins: false);
        _ = network.Processes[0].Send();
        network.Run(seconds: 2);

        network.List(0, 1);
        _ = network.Processes[0].Send();
        network.Settle();

        Assert.Equal([0, 1], network.Processes[1].From(0));
    });

    [Fact]
    public Task StoppingProcess_SendsItsQueue_AndIsGoneAtOnceWithoutAWarning() => InlineAsync(() =>
    {
        BackplaneNetwork network = new(2);
        (Process staying, Process leaving) = (network.Processes[0], network.Processes[1]);
        for (int i = 0; i < 20; i++) _ = leaving.Send();

        _ = leaving.Backplane.LeaveAsync(1 << 20);
        network.Settle();
        // Its key may still be listed.
        network.List(0, 1);

        Assert.Equal(Enumerable.Range(0, 20), staying.From(1));
        Assert.Equal(["1"], staying.Gone);
        Assert.Empty(staying.Backplane.Peers);
        Assert.Empty(staying.Log.Concat(leaving.Log));
    });

    [Fact]
    public Task MessageAfterTheStop_IsReported() => InlineAsync(() =>
    {
        BackplaneNetwork network = new(3);
        Process stopped = network.Processes[0];
        _ = stopped.Backplane.LeaveAsync(1 << 20);
        network.Settle();

        _ = stopped.Send();

        Assert.Contains("Dropped as 'stop' since the start: 2.", Assert.Single(stopped.Log));
    });

    // Orleans cannot route a client's answer to a silo that has begun to stop.
    [Fact]
    public Task StoppingProcess_SendsItsQueue_AlsoIfNoAnswerReachesIt() => InlineAsync(() =>
    {
        BackplaneNetwork network = new(2);
        network.Frozen.Add(0);
        network.Run(seconds: 3);
        for (int i = 0; i < 20; i++) _ = network.Processes[1].Send();

        _ = network.Processes[1].Backplane.LeaveAsync(1 << 20);
        foreach (Call call in Enumerable.Reverse(network.Calls).ToArray()) network.Execute(call);

        Assert.Equal(Enumerable.Range(0, 20), network.Processes[0].From(1));
        Assert.Empty(network.Processes[0].Backplane.Peers);
    });

    // The last process stands for an Orleans client, which a stopping silo does not reach. The silos stop one after the other.
    [Theory]
    [InlineData(3)]
    [InlineData(6)]
    public Task StoppingProcesses_LoseNothing_AlthoughOnlyRunningOnesReachAClient(int count) => InlineAsync(() =>
    {
        for (int seed = 0; seed < 100; seed++)
        {
            BackplaneNetwork network = new(count);
            Random random = new(seed);
            Process client = network.Processes[^1];
            foreach (Process silo in network.Processes[..^2])
            {
                // While the client is frozen, a relay stops with the batches of earlier silos.
                if (random.Next(2) == 0) network.Frozen.Add(client.Number);
                else network.Frozen.Clear();
                for (int i = random.Next(20); i > 0; i--) _ = silo.Send();
                network.Broken.Add((silo.Number, client.Number));
                Task left = silo.Backplane.LeaveAsync(1 << 20);
                network.Run(seconds: 3);
                Assert.True(left.IsCompletedSuccessfully);
            }

            network.Frozen.Clear();
            network.Run(seconds: 8);

            Assert.All(network.Processes[..^2], silo => Assert.Equal(Enumerable.Range(0, silo.Sent), client.From(silo.Number)));
            Assert.Equal([network.Processes[^2].Address], client.Backplane.Peers);
            Assert.Empty(network.Processes.SelectMany(static process => process.Log));
        }
    });

    [Fact]
    public Task Relay_RefusesBatchesBeyondItsLimit_AndTheirSenderReportsThem() => InlineAsync(() =>
    {
        BackplaneNetwork network = new(4, queueBytes: 2000);
        network.Frozen.Add(3);
        foreach (Process silo in network.Processes[..2])
        {
            for (int i = 0; i < 10; i++) _ = silo.Send();
            network.Settle();
            _ = silo.Backplane.LeaveAsync(1 << 20);
            network.Run(seconds: 3);
        }

        Assert.Empty(network.Processes[0].Log);
        Assert.Contains("no other process can relay them. Dropped as 'stop' since the start: 10.", Assert.Single(network.Processes[1].Log));
    });

    private static Task InlineAsync(Action test) => Task.Run(test, TestContext.Current.CancellationToken);

    // Calls are delayed, reordered, repeated and lost, and so are their answers.
    private static void Disturb(BackplaneNetwork network, Random random, bool losesLeases)
    {
        int choice = random.Next(100);
        if (choice < 25)
        {
            _ = network.Processes[random.Next(network.Processes.Length)].Send(random.Next(4, 400));
        }
        else if (choice < 35 || network.Calls.Count == 0)
        {
            network.Tick();
            if (losesLeases) network.List([.. Enumerable.Range(0, network.Processes.Length).Where(_ => random.Next(2) == 0)]);
        }
        else
        {
            Call call = network.Calls[random.Next(network.Calls.Count)];
            if (choice >= 45) network.Calls.Remove(call);
            if (choice < 55) network.Execute(call);
            else if (choice < 65) call.Answer.TrySetException(new IOException("The connection is broken."));
            else if (choice >= 70) call.Answer.TrySetResult(network.Execute(call));
        }
    }

    private static int CheckDeliveries(BackplaneNetwork network, int seed, bool mayLose)
    {
        int losses = 0;
        foreach (Process sender in network.Processes)
        {
            foreach (Process receiver in network.Processes.Where(process => process != sender))
            {
                int[] got = receiver.From(sender.Number);
                Assert.True(got.SequenceEqual(got.Distinct().Order()), $"Seed {seed}: {string.Join(' ', got)}");
                if (got.Length == sender.Sent) continue;
                losses++;
                bool hasOverflowed = sender.Log.Count > 0 && receiver.Gaps.Contains(sender.Address);
                bool isReported = hasOverflowed || sender.Gone.Contains(receiver.Address);
                Assert.True(mayLose && isReported, $"Seed {seed}: {got.Length} of {sender.Sent} messages arrived.");
            }
        }

        return losses;
    }
}
