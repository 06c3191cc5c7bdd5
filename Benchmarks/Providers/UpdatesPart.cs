using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Providers;

namespace Quorleans.Benchmarks.Providers;

/// <summary>Atomic updates beside <c>WriteStateAsync</c>, and grains without events in silos with and without streams.</summary>
internal static class UpdatesPart
{
    private const int Callers = 64, SlicesInRound = 4, WarmSlices = 8;

    /// <summary>Starts two clusters of one silo, which take turns.</summary>
    public static async Task<IReadOnlyList<Mark>> RunAsync(
        DirectoryInfo folder, int rounds, TimeSpan time, CancellationToken cancellationToken)
    {
        await using EmbeddedCluster plain = Create(hasStreams: false), streaming = Create(hasStreams: true);
        await plain.StartAsync(cancellationToken);
        await streaming.StartAsync(cancellationToken);
        (string Name, EmbeddedCluster Cluster, Func<ITallyGrain, Task> Call, List<double> Rates)[] ways =
        [
            ("writes", plain, static grain => grain.Write(), []), ("updates", plain, static grain => grain.Update(), []),
            ("writes with streams on", streaming, static grain => grain.Write(), []),
            ("calls without storage", plain, static grain => grain.Peek(), []),
            ("calls with streams on", streaming, static grain => grain.Peek(), []),
        ];
        for (int slice = -WarmSlices; slice < rounds * SlicesInRound; slice++)
        {
            foreach (var (_, cluster, call, rates) in slice % 2 == 0 ? ways : Enumerable.Reverse(ways))
            {
                cancellationToken.ThrowIfCancellationRequested();
                double rate = await MeasureAsync(cluster, call, time / SlicesInRound);
                if (slice >= 0) rates.Add(rate);
            }
        }

        return [.. ways.Select(static way => Mark.Beside(way.Name, Mark.Text(Percentiles.Of(way.Rates, 50), "/s"))),
            Ratio(1, 0, 0.9), Ratio(2, 0, 0.95), Ratio(4, 3, 0.95)];

        Mark Ratio(int one, int other, double least) => Mark.AtLeast(
            $"{ways[one].Name} against {ways[other].Name}", Percentiles.MedianRatio(ways[one].Rates, ways[other].Rates), least, "×");

        EmbeddedCluster Create(bool hasStreams) => new(new EmbeddedClusterOptions
        {
            DataDirectory = Path.Combine(folder.FullName, $"updates-{hasStreams}"), Nodes = 1, SiloPort = 0, GatewayPort = 0,
            ConfigureSilo = (_, silo) =>
            {
                silo.AddQuorleansGrainStorageAsDefault().Services.AddQuorleansClerk();
                if (hasStreams) silo.AddQuorleansGrainStorage("PubSubStore").AddQuorleansStreams(StreamsPart.Quorleans);
            },
        });
    }

    private static async Task<double> MeasureAsync(EmbeddedCluster cluster, Func<ITallyGrain, Task> call, TimeSpan time)
    {
        IGrainFactory grains = cluster.GetServices("n1")!.GetRequiredService<IGrainFactory>();
        long start = Stopwatch.GetTimestamp();
        int[] counts = await Task.WhenAll(Enumerable.Range(0, Callers).Select(async key =>
        {
            int count = 0;
            for (ITallyGrain grain = grains.GetGrain<ITallyGrain>(key); Stopwatch.GetElapsedTime(start) < time; count++) await call(grain);
            return count;
        }));
        return counts.Sum() / Stopwatch.GetElapsedTime(start).TotalSeconds;
    }
}

/// <summary>A grain with both kinds of states.</summary>
[Alias("quorleans.bench.ITallyGrain")]
public interface ITallyGrain : IGrainWithIntegerKey
{
    /// <summary>Changes and writes the persistent state.</summary>
    [Alias("Write")]
    Task Write();

    /// <summary>Updates the atomic state.</summary>
    [Alias("Update")]
    Task Update();

    /// <summary>Looks at the persistent state in memory.</summary>
    [Alias("Peek")]
    Task<int> Peek();
}

/// <summary>Each state has 20 texts, in about 1 kB. A change replaces the oldest.</summary>
public sealed class TallyGrain(
    [PersistentState("written")] IPersistentState<List<string>> written, [AtomicState] IAtomicState<List<string>> updated)
    : Grain, ITallyGrain
{
    /// <inheritdoc/>
    public Task Write()
    {
        Change(written.State);
        return written.WriteStateAsync();
    }

    /// <inheritdoc/>
    public Task Update() => updated.UpdateAsync(static (texts, _) => Change(texts));

    /// <inheritdoc/>
    public Task<int> Peek() => Task.FromResult(written.State.Count);

    private static void Change(List<string> texts)
    {
        while (texts.Count <= 20) texts.Add(Random.Shared.GetHexString(40));
        texts.RemoveAt(0);
    }
}
