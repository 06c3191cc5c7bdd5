using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using NATS.Client.Core;
using Orleans.Streaming.NATS.Hosting;
using Quorleans.Benchmarks.Peers.Servers;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Spectre.Console;

namespace Quorleans.Benchmarks.Providers;

/// <summary>Events from producer grains to consumer grains, with our stream provider and one of Orleans'.</summary>
/// <remarks>The peer is the provider for NATS. Without a server that it can use, the peer is Orleans' memory streams.</remarks>
/// <param name="grains">The silos' grains.</param>
/// <param name="arrivals">The counts of the consumers.</param>
internal sealed class StreamsPart(IGrainFactory grains, Arrivals arrivals)
{
    /// <summary>The names of the providers.</summary>
    public const string Quorleans = "quorleans", Nats = "nats", Memory = "memory";

    private const int Producers = 64, SinglesInRound = 30;

    /// <summary>Starts three silos and a NATS server, and measures.</summary>
    /// <param name="folder">A folder for their data.</param>
    /// <param name="rounds">The number of rounds.</param>
    /// <param name="time">The time for which the producers send in a round.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public static async Task<IReadOnlyList<Mark>> RunAsync(
        DirectoryInfo folder, int rounds, TimeSpan time, CancellationToken cancellationToken)
    {
        string? problem = await NatsServer.FindProblemAsync();
        if (problem is not null) AnsiConsole.Console.WriteLine($"The peer is Orleans' memory streams, because {problem}.");
        string[] providers = [Quorleans, problem is null ? Nats : Memory];
        await using IPeerServers? nats =
            providers.Contains(Nats) ? await NatsServer.StartAsync(folder.CreateSubdirectory(Nats).FullName, cancellationToken) : null;
        Arrivals arrivals = new();
        await using EmbeddedCluster cluster = new(new EmbeddedClusterOptions
        {
            DataDirectory = Path.Combine(folder.FullName, "streams"), Nodes = 3, SiloPort = 0, GatewayPort = 0,
            ConfigureSilo = (_, silo) =>
            {
                silo.Services.AddQuorleansClerk().AddSingleton(arrivals);
                silo.AddQuorleansGrainStorage("PubSubStore").AddQuorleansStreams(Quorleans);
                if (providers.Contains(Memory)) silo.AddMemoryStreams(Memory);
                if (nats is null) return;
                NatsOpts client = new() { Url = nats.Endpoints };
                silo.AddNatsStreams(Nats, options => (options.StreamName, options.NatsClientOptions) = ("bench", client));
            },
        });
        await cluster.StartAsync(cancellationToken);
        StreamsPart part = new(cluster.GetServices("n1")!.GetRequiredService<IGrainFactory>(), arrivals);
        return await part.MeasureAsync(providers, rounds, time, cancellationToken);
    }

    private async Task<IReadOnlyList<Mark>> MeasureAsync(string[] providers, int rounds, TimeSpan time, CancellationToken cancellationToken)
    {
        Dictionary<string, (List<double> Rates, List<double> Delays)> figures =
            providers.ToDictionary(static name => name, static _ => (new List<double>(), new List<double>()));
        // The first round compiles the code and registers the streams. It does not count.
        for (int round = 0; round <= rounds; round++)
        {
            foreach (string provider in round % 2 == 0 ? providers : providers.Reverse())
            {
                (long start, TimeSpan cpu) = (Stopwatch.GetTimestamp(), Environment.CpuUsage.TotalTime);
                int events = await SendAsync(provider, Enumerable.Range(0, Producers), time, cancellationToken);
                double rate = events / Stopwatch.GetElapsedTime(start, arrivals.LastAt).TotalSeconds;
                double cost = (Environment.CpuUsage.TotalTime - cpu).TotalMicroseconds / events;
                AnsiConsole.Console.MarkupLineInterpolated(
                    CultureInfo.InvariantCulture, $"[grey]round {round}: {provider}, {rate:F0} events/s, {cost:F0} µs of CPU each[/]");
                if (round == 0) continue;
                figures[provider].Rates.Add(rate);
                for (int i = 0; i < SinglesInRound; i++)
                {
                    await SendAsync(provider, [Random.Shared.Next(Producers)], TimeSpan.Zero, cancellationToken);
                    figures[provider].Delays.Add(arrivals.LastDelay.TotalMilliseconds);
                }
            }
        }

        List<Mark> marks = [];
        foreach ((string provider, (List<double> rates, List<double> delays)) in figures)
        {
            string name = provider switch
            {
                Nats => "nats (one copy, does not sync each write)",
                Memory => "memory (one copy, no disk)",
                _ => provider,
            };
            marks.Add(Mark.Beside($"events of 1 KiB, {Producers} producers: {name}", Mark.Text(Percentiles.Of(rates, 50), "/s")));
            marks.Add(Mark.Beside($"delay of a single event, median: {provider}", Mark.Text(Percentiles.Of(delays, 50), "ms")));
            marks.Add(Mark.Beside($"delay of a single event, p99: {provider}", Mark.Text(Percentiles.Of(delays, 99), "ms")));
        }

        double ratio = Percentiles.MedianRatio(figures[Quorleans].Rates, figures[providers[1]].Rates);
        return [.. marks, Mark.AtLeast($"events, against {providers[1]}", ratio, providers[1] == Nats ? 1.0 : 0.5, "×")];
    }

    // Returns the number of events when all of them have arrived.
    private async Task<int> SendAsync(string provider, IEnumerable<int> producers, TimeSpan time, CancellationToken cancellationToken)
    {
        long before = arrivals.Count;
        Task<int[]> sending = Task.WhenAll(producers.Select(producer => Producer(producer).Run(provider, time)));
        int sent = (await sending.WaitAsync(cancellationToken)).Sum();
        await arrivals.WaitAsync(before + sent, cancellationToken);
        return sent;

        IProducerGrain Producer(int number) => grains.GetGrain<IProducerGrain>(FormattableString.Invariant($"{provider}{number}"));
    }
}
