using System.Globalization;
using System.Net.Sockets;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Streams in three processes that are killed while shards move.</summary>
public sealed class StreamTests(ITestOutputHelper output) : IDisposable
{
    private const int Streams = 8, EventsBetweenFaults = 5;

    // Without it, the producers would take the processors from the copies that start.
    private static readonly TimeSpan BetweenEvents = TimeSpan.FromMilliseconds(100);
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly List<int>[] _acknowledged = [.. Enumerable.Range(0, Streams).Select(static _ => new List<int>())];
    private readonly bool[] _isUp = [true, true, true];

    public void Dispose() => _folder.Dispose();

    [Fact, Slow]
    public async Task EveryAcknowledgedEvent_ReachesEachSubscriberInOrder_WhileCopiesAreKilledAndShardsMove()
    {
        await using GuestCluster cluster = new(_folder.Path) { Settings = ["Orleans:Streaming:Events:ProviderType=Quorleans"] };
        await cluster.StartAsync(0, 1, 2);
        for (int stream = 0; stream < Streams; stream++) await SubscribeAsync(cluster[0], stream);
        using CancellationTokenSource stop = new();
        Task[] producers = [.. Enumerable.Range(0, Streams).Select(stream => Task.Run(() => ProduceAsync(cluster, stream, stop.Token)))];
        try
        {
            foreach ((int copy, string[] command) in ((int, string[])[])[(0, ["join", "2", "n1,n2,n3"]), (1, ["leave", "1"])])
            {
                await MoreAsync();
                (int status, _, string error) = await Cli.RunAsync(cluster.GatewayOf(2), [.. command, "--no-wait"]);
                Assert.True(status == 0, error);
                _isUp[copy] = false;
                await cluster.KillAsync(copy);
                await MoreAsync();
                await cluster.StartAsync(copy);
                _isUp[copy] = true;
            }

            await Eventually.Holds("all shards have moved", async () =>
                await Cli.RunAsync(cluster.GatewayOf(2), "shards", "--json") is (0, var shards, _)
                && shards.Contains("\"g2\"", StringComparison.Ordinal) && !shards.Contains("\"g1\"", StringComparison.Ordinal));

            // All copies die with events that are acknowledged and not delivered.
            for (int copy = 0; copy < cluster.Count; copy++) await cluster[copy].PostAsync("/events/pause");
            await MoreAsync();
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(producers);
        }

        Assert.DoesNotContain(_acknowledged[0][^1], await ReadAsync(cluster, "explicit", 0));
        for (int copy = 0; copy < cluster.Count; copy++) cluster[copy].Process.KillNow();
        for (int copy = 0; copy < cluster.Count; copy++) await cluster.KillAsync(copy);
        await cluster.StartAsync(0, 1, 2);
        for (int stream = 0; stream < Streams; stream++)
        {
            foreach (string kind in (string[])["implicit", "explicit"])
            {
                List<int> sent = _acknowledged[stream];
                int[] got = [];
                await Eventually.Holds(
                    $"the {kind} subscriber of s{stream} has the last event",
                    async () => (got = await ReadAsync(cluster, kind, stream)).Contains(sent[^1]), Expected.FailedRequest);
                output.WriteLine($"s{stream}, {kind}: {sent.Count} acknowledged, {got.Length} delivered");
                Assert.Equal(sent, got.Distinct().Where(sent.Contains));
            }
        }
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    // The first requests may time out. A second subscription only repeats events, which every stream may do.
    private static Task<TimeSpan> SubscribeAsync(GuestProcess guest, int stream) => Eventually.Holds("the grain subscribes", async () =>
    {
        await guest.PostAsync(Text($"/events/s{stream}/subscribe"));
        return true;
    }, Expected.FailedRequest);

    private static async Task<int[]> ReadAsync(GuestCluster cluster, string kind, int stream) =>
        Array.ConvertAll(
            await cluster[0].ReadMarksAsync(Text($"{kind}-s{stream}")), static mark => int.Parse(mark, CultureInfo.InvariantCulture));

    private Task<TimeSpan> MoreAsync()
    {
        int[] before = [.. _acknowledged.Select(static numbers => numbers.Count)];
        return Eventually.Holds(
            "each stream takes more events",
            () => _acknowledged.Zip(before).All(pair => pair.First.Count >= pair.Second + EventsBetweenFaults));
    }

    // Each event goes through another copy than the one before.
    private async Task ProduceAsync(GuestCluster cluster, int stream, CancellationToken stop)
    {
        using PeriodicTimer pause = new(BetweenEvents);
        for (int number = 0; !stop.IsCancellationRequested && await pause.WaitForNextTickAsync(CancellationToken.None); number++)
        {
            int copy = (stream + number) % cluster.Count;
            if (!_isUp[copy]) continue;
            try
            {
                await cluster[copy].PostAsync(Text($"/events/s{stream}/{number}"));
                _acknowledged[stream].Add(number);
            }
            catch (Exception e)
                when (e is HttpRequestException or SocketException or OperationCanceledException or InvalidOperationException)
            {
                // The event may be stored or not.
            }
        }
    }
}
