using System.Buffers.Binary;
using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Spectre.Console;

namespace Quorleans.Benchmarks.Providers;

/// <summary>A write with an event in its outbox, beside a write that is followed by <c>OnNextAsync</c>.</summary>
internal static class OutboxPart
{
    private const int Grains = 64;

    /// <summary>Starts three silos, and measures.</summary>
    public static async Task<IReadOnlyList<Mark>> RunAsync(
        DirectoryInfo folder, int rounds, TimeSpan time, CancellationToken cancellationToken)
    {
        Arrivals arrivals = new();
        await using EmbeddedCluster cluster = new(new EmbeddedClusterOptions
        {
            DataDirectory = Path.Combine(folder.FullName, "outbox"), Nodes = 3, SiloPort = 0, GatewayPort = 0,
            ConfigureSilo = (_, silo) =>
            {
                silo.Services.AddQuorleansClerk().AddSingleton(arrivals);
                silo.AddQuorleansGrainStorageAsDefault().AddQuorleansGrainStorage("PubSubStore").AddQuorleansStreams(StreamsPart.Quorleans);
            },
        });
        await cluster.StartAsync(cancellationToken);
        IGrainFactory grains = cluster.GetServices("n1")!.GetRequiredService<IGrainFactory>();
        List<Mark> marks = [];
        foreach (int callers in (int[])[Grains, 1])
        {
            List<(double Written, double Delivered)> outbox = [], pair = [];
            // The first rounds compile the code, and do not count.
            for (int round = callers == Grains ? -3 : 0; round <= rounds; round++)
            {
                foreach (bool usesOutbox in (bool[])[round % 2 == 0, round % 2 != 0])
                {
                    (double written, double delivered) = await MeasureAsync(callers, usesOutbox);
                    string way = usesOutbox ? "outbox" : "two calls";
                    AnsiConsole.Console.MarkupLineInterpolated(CultureInfo.InvariantCulture,
                        $"[grey]round {round}: {callers} grains, {way}, {written:F0}/s acknowledged, {delivered:F0}/s delivered[/]");
                    if (round > 0) (usesOutbox ? outbox : pair).Add((written, delivered));
                }
            }

            Add($"{callers} grains, acknowledged", static rates => rates.Written);
            Add($"{callers} grains, until delivered", static rates => rates.Delivered);

            void Add(string what, Func<(double Written, double Delivered), double> rate)
            {
                (List<double> ours, List<double> theirs) = ([.. outbox.Select(rate)], [.. pair.Select(rate)]);
                marks.Add(Mark.Beside($"{what}: outbox", Mark.Text(Percentiles.Of(ours, 50), "/s")));
                marks.Add(Mark.Beside($"{what}: two calls", Mark.Text(Percentiles.Of(theirs, 50), "/s")));
                marks.Add(Mark.AtLeast($"{what}: outbox against two calls", Percentiles.MedianRatio(ours, theirs), 1, "×"));
            }
        }

        return marks;

        async Task<(double, double)> MeasureAsync(int callers, bool usesOutbox)
        {
            (long start, long before) = (Stopwatch.GetTimestamp(), arrivals.Count);
            int sent = (await Task.WhenAll(Enumerable.Range(0, callers).Select(
                grain => grains.GetGrain<ISenderGrain>(FormattableString.Invariant($"sender{grain}")).Run(usesOutbox, time)))).Sum();
            double written = sent / Stopwatch.GetElapsedTime(start).TotalSeconds;
            await arrivals.WaitAsync(before + sent, cancellationToken);
            return (written, sent / Stopwatch.GetElapsedTime(start, arrivals.LastAt).TotalSeconds);
        }
    }
}

/// <summary>A grain that writes its state and sends an event with each write.</summary>
[Alias("quorleans.bench.ISenderGrain")]
public interface ISenderGrain : IGrainWithStringKey
{
    /// <summary>Writes for a time, and returns how often.</summary>
    [Alias("Run")]
    Task<int> Run(bool usesOutbox, TimeSpan time);
}

/// <summary>Its state has five numbers. Each event has 128 bytes, and begins with the time at which it was sent.</summary>
public sealed class SenderGrain([PersistentState("sent")] IPersistentState<List<long>> state) : Grain, ISenderGrain
{
    /// <inheritdoc/>
    public async Task<int> Run(bool usesOutbox, TimeSpan time)
    {
        IAsyncStream<byte[]> stream =
            this.GetStreamProvider(StreamsPart.Quorleans).GetStream<byte[]>(ConsumerGrain.Namespace, this.GetPrimaryKeyString());
        int count = 0;
        for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < time; count++)
        {
            byte[] content = new byte[128];
            BinaryPrimitives.WriteInt64LittleEndian(content, Stopwatch.GetTimestamp());
            state.State = [.. Enumerable.Repeat<long>(count, 5)];
            if (usesOutbox) state.AddToOutbox(stream, content);
            await state.WriteStateAsync();
            if (!usesOutbox) await stream.OnNextAsync(content);
        }

        return count;
    }
}
