using System.Diagnostics;
using Quorleans.HubApplication;
using Quorleans.Tests.Shared.Processes.Hubs;

namespace Quorleans.Benchmarks.SignalR;

/// <summary>Measures both backplanes on one cluster. They take turns in the same processes, each with its own hub.</summary>
internal sealed class SignalRRun(HubProcesses cluster, int processes, int connections, CancellationToken cancellationToken)
{
    private const int Padding = 50, Callers = 16, LoneMessages = 400;

    public async Task<List<Mark>> MeasureAsync(int rounds, int warmUps)
    {
        using Audience ours = new("room"), redis = new("redis");
        await ours.ConnectAsync(cluster, processes, connections, cancellationToken);
        await redis.ConnectAsync(cluster, processes, connections, cancellationToken);
        int groups = connections / Audience.GroupSize;
        Row[] rows =
        [
            new("CPU for a delivery to all", "µs", 1, audience => MeasureCpuAsync(audience, "All", spread: 1, each: 30)),
            new("CPU for a delivery to a group", "µs", 0.6, audience => MeasureCpuAsync(audience, "Group", groups, each: 30)),
            new("CPU for a delivery to a user", "µs", 0.7, audience => MeasureCpuAsync(audience, "User", connections, each: 6)),
            new("p99 of a lone message", "ms", 1.2, MeasureDelayAsync),
        ];
        for (int round = -warmUps; round < rounds; round++)
        {
            foreach (Row row in rows)
            {
                bool isOursFirst = round % 2 == 0;
                double first = await row.Measure(isOursFirst ? ours : redis);
                double second = await row.Measure(isOursFirst ? redis : ours);
                if (round >= 0) row.Rounds.Add(isOursFirst ? (first, second) : (second, first));
            }
        }

        return [.. rows.Select(Judge)];
    }

    private Mark Judge(Row row)
    {
        double[] ratios = [.. row.Rounds.Select(static round => round.Ours / round.Redis)];
        string ours = Mark.Text(Percentiles.Of(row.Rounds.Select(static round => round.Ours), 50), row.Unit);
        string redis = Mark.Text(Percentiles.Of(row.Rounds.Select(static round => round.Redis), 50), row.Unit);
        string range = $"{Mark.Text(ratios.Min(), "")} to {Mark.Text(ratios.Max(), "")}";
        string what = $"{processes} processes, {row.Title}: {ours}, Redis {redis}; {range}";
        return Mark.AtMost(what, Percentiles.Of(ratios, 50), row.Target, "×");
    }

    // All processes send a share of the notes. Each connection gets the same number of them.
    private async Task<double> MeasureCpuAsync(Audience audience, string kind, int spread, int each)
    {
        int notes = spread * each;
        TimeSpan before = ReadCpu();
        await audience.ReceiveAsync(connections * each, () => Task.WhenAll(Enumerable.Range(0, processes).Select(process =>
        {
            (int first, int end) = (process * notes / processes, (process + 1) * notes / processes);
            Sending share = new(kind, "") { First = first, Count = end - first, Spread = spread, Size = Padding, Callers = Callers };
            return cluster.SendAsync(process, share, audience.Hub);
        })), cancellationToken);
        return (ReadCpu() - before).TotalMicroseconds / (connections * each);
    }

    // One note at a time goes to a user in another process.
    private async Task<double> MeasureDelayAsync(Audience audience)
    {
        List<double> delays = [];
        for (int i = 0; i < LoneMessages; i++)
        {
            int user = i % connections, sender = (user + 1 + (i / processes % (processes - 1))) % processes;
            Sending note = new("User", "") { First = user, Spread = connections, Size = Padding };
            await audience.ReceiveAsync(1, () => cluster.SendAsync(sender, note, audience.Hub), cancellationToken);
            delays.Add(audience.LastDelay.TotalMilliseconds);
            // The other processes finish their copies of this note before the next one.
            await Task.Delay(TimeSpan.FromMilliseconds(1), cancellationToken);
        }

        return Percentiles.Of(delays, 99);
    }

    private TimeSpan ReadCpu() => cluster.ProcessIds.Aggregate(TimeSpan.Zero, static (sum, id) =>
    {
        using Process process = Process.GetProcessById(id);
        return sum + process.TotalProcessorTime;
    });

    private sealed record Row(string Title, string Unit, double Target, Func<Audience, Task<double>> Measure)
    {
        public List<(double Ours, double Redis)> Rounds { get; } = [];
    }
}
