using Quorleans.HubApplication;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes.Hubs;

namespace Quorleans.Hosting.Tests.SignalR;

/// <summary>SignalR's backplane while processes and the store fail.</summary>
[Slow]
public sealed class HubFailureTests : IDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task SixProcesses_LoseNothingBetweenRunningOnes_InAKillAndARollingRestart()
    {
        await using HubProcesses cluster = new(_folder.Path, count: 6, nodes: 3);
        await cluster.StartAsync(0, 1, 2);
        await cluster.StartAsync(3, 4, 5);
        await using Visitor front = await OpenAsync(cluster, 4), other = await OpenAsync(cluster, 5), doomed = await OpenAsync(cluster, 2);
        await using Visitor back = await OpenAsync(cluster, 0);
        Task<string> result = cluster.PostAsync(0, $"/room/ask?id={doomed.Id}&method=never&number=0");
        await doomed.Asked;

        await DuringAsync(cluster, "kill", [0, 1, 5], [front, other, back], async () =>
        {
            await cluster.KillAsync(2);
            await cluster.StartAsync(2);
            Assert.StartsWith("IOException: ", await result, StringComparison.Ordinal);
        });
        await cluster.LogsAsync(0, "has lost its lease and does not answer");

        // The client 4 only receives, while each of its gateways is replaced.
        foreach (int silo in (int[])[0, 1])
        {
            await cluster.PostAsync(silo, "/farewell");
            await DuringAsync(cluster, $"restart {silo}", [(silo + 1) % 3, 5], [front, other], async () =>
            {
                await cluster.StopAsync(silo);
                await cluster.StartAsync(silo);
            });
        }

        // A grain's message from OnDeactivateAsync has left its stopping silo.
        await Eventually.Holds("each stopped silo has said farewell", () => front.NumbersOf("farewell").Length == 2);
        await using Visitor late = await OpenAsync(cluster, 2);
        await DuringAsync(cluster, "end", [0, 1, 2, 3, 4, 5], [front, other, late], static () => Task.CompletedTask);
    }

    [Fact]
    public async Task ApplicationsOnOneStore_StayApart_AndContinueWithoutIt()
    {
        const int store = 0, stranger = 3, newcomer = 4;
        await using HubProcesses cluster = new(_folder.Path, count: 5, nodes: 1);
        cluster.Settings = process => process == store ? [] :
        [
            $"--Orleans:ServiceId={(process == stranger ? "other" : "shop")}",
            $"--Orleans:Quorleans:Connection:Gateways:0={cluster.GatewayOf(store)}",
            "--Orleans:Quorleans:Connection:ClusterId=default", "--Orleans:Quorleans:Connection:ServiceId=default",
        ];
        await cluster.StartAsync(store);
        await cluster.StartAsync(1, 2, stranger);
        await using Visitor first = await OpenAsync(cluster, 1), second = await OpenAsync(cluster, 2);
        await using Visitor foreign = await OpenAsync(cluster, stranger);

        await DuringAsync(cluster, "outage", [1, 2], [first, second], async () =>
        {
            await cluster.KillAsync(store);
            // The outage outlasts the leases.
            await Task.Delay(TimeSpan.FromSeconds(17), TestContext.Current.CancellationToken);
            await using Visitor during = await OpenAsync(cluster, 2);
            Assert.Equal("done", await cluster.PostAsync(1, $"/room/add?id={during.Id}&group=late"));
            await cluster.StartAsync(store);
            await cluster.StartAsync(newcomer);
        });

        // The newcomer and the others find each other by the store, so their leases and watches have come back.
        await using Visitor third = await OpenAsync(cluster, newcomer);
        await Eventually.Holds("the newcomer reaches both", async () =>
        {
            await cluster.SendAsync(newcomer, new Sending("All", "hello"));
            return first.NumbersOf("hello").Length > 0 && second.NumbersOf("hello").Length > 0;
        });
        await DuringAsync(cluster, "after", [1, 2, newcomer], [first, second, third], static () => Task.CompletedTask);
        await cluster.SendAsync(stranger, new Sending("All", "foreign"));
        await foreign.GetsAsync("foreign");
        Assert.Single(foreign.Notes);
        Assert.Equal("IOException: Connection '" + foreign.Id + "' does not exist.",
            await cluster.PostAsync(1, $"/room/ask?id={foreign.Id}&method=double&number=1"));
        Assert.Empty(first.NumbersOf("foreign"));
    }

    [Fact]
    public async Task FrozenProcess_OverflowsOnlyItsOwnQueue_AndGetsMessagesAgainAfterwards()
    {
        const int frozen = 2, count = 60;
        await using HubProcesses cluster = new(_folder.Path, count: 3, nodes: 1);
        await cluster.StartAsync(0);
        await cluster.StartAsync(1, frozen);
        await using Visitor awake = await OpenAsync(cluster, 1), asleep = await OpenAsync(cluster, frozen);

        await cluster[frozen].SignalAsync("STOP");
        await cluster.SendAsync(0, new Sending("All", "flood") { Count = count, Size = 400_000 });
        await awake.GetsAsync("flood", count);
        Assert.Equal("done", await cluster.PostAsync(0, $"/room/add?id={awake.Id}&group=late"));
        await cluster[frozen].SignalAsync("CONT");

        await Eventually.Holds("the thawed process gets messages", async () =>
        {
            await cluster.SendAsync(0, new Sending("All", "thawed"));
            return asleep.NumbersOf("thawed").Length > 0;
        });
        int[] got = asleep.NumbersOf("flood");
        Assert.Equal(got.Distinct().Order(), got);
        Assert.InRange(got.Length, 0, count - 1);
        Assert.NotEqual("0", await cluster.PostAsync(0, "/dropped?reason=queue"));
        await cluster.LogsAsync(0, "has reached 32 MiB");
    }

    [Fact]
    public async Task ClientThatIsDisposedWithoutAStop_OutlivesTheCallsOfTheOthers()
    {
        await using HubProcesses cluster = new(_folder.Path, count: 2, nodes: 1);
        await cluster.StartAsync(0);
        await cluster.StartAsync(1);

        await cluster.PostAsync(1, "/dispose");
        await Eventually.Holds("the silo gives the client up", async () =>
        {
            await cluster.SendAsync(0, new Sending("All", "late"));
            return await cluster.PostAsync(0, "/dropped?reason=process") != "0";
        });

        Assert.False(cluster[1].HasExited, cluster[1].ToString());
    }

    private static Task<Visitor> OpenAsync(HubProcesses cluster, int process) => Visitor.OpenAsync(cluster.Url(process, "/room"));

    // Each sender sends numbered notes until the disturbance has ended. Each visitor must get all of them, once and in order.
    private static async Task DuringAsync(HubProcesses cluster, string name, int[] senders, Visitor[] visitors, Func<Task> disturb)
    {
        const int burst = 5;
        Task disturbance = disturb();
        await Task.WhenAll([disturbance, .. senders.Select(SendAndCheckAsync)]);

        async Task SendAndCheckAsync(int sender)
        {
            (string tag, int sent) = ($"{name} from {sender}", 0);
            using PeriodicTimer pace = new(TimeSpan.FromMilliseconds(100));
            do
            {
                await cluster.SendAsync(sender, new Sending("Group", tag) { Names = ["hall"], First = sent, Count = burst });
                sent += burst;
            }
            while (!disturbance.IsCompleted && await pace.WaitForNextTickAsync());
            foreach (Visitor visitor in visitors) await visitor.GetsAsync(tag, sent);
        }
    }
}
