using System.Text.RegularExpressions;
using Quorleans.Archive;
using Quorleans.Benchmarks.Application;
using Quorleans.Benchmarks.Carts;

namespace Quorleans.Benchmarks.Archiving;

/// <summary>Two clusters of three processes take turns; one of them has an archive.</summary>
internal sealed partial class LoadPart(string program, DirectoryInfo folder, TimeSpan warmUp, int rounds)
{
    private const int LinesOf40Kilobytes = 216;
    private static readonly Load Writes = new(Work.Write, 66, TimeSpan.FromSeconds(10));
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(50), IdleTime = TimeSpan.FromSeconds(30);
    private readonly string _archive = folder.CreateSubdirectory("archive").FullName;

    private static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    /// <summary>Takes the age of the newest restore point, in seconds, again and again during some work.</summary>
    public static async Task<List<double>> SampleAgesAsync(Func<Task<long>> readNewestMs, Task work)
    {
        List<double> ages = [];
        while (true)
        {
            await work.WaitAsync(Look).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (work.IsCompleted) break;
            long newestMs = await readNewestMs();
            ages.Add((NowMs - newestMs) / 1000.0);
        }

        await work;
        return ages;
    }

    public async Task<List<Mark>> MeasureAsync(CancellationToken cancellationToken)
    {
        (List<Mark> marks, double rate) = await MeasureOursAsync(cancellationToken);
        return [.. marks, .. await LitestreamPart.MeasureAsync(folder.CreateSubdirectory("sqlite").FullName, rate, cancellationToken)];
    }

    [GeneratedRegex("Node n([1-3]) writes the archive")]
    private static partial Regex Writer();

    private async Task<double> MeasureLargeAsync(CartProcesses plain, CartProcesses archived, CancellationToken cancellationToken)
    {
        (Load medium, List<double> ratios) = (Writes with { Lines = LinesOf40Kilobytes, Time = Writes.Time / 2 }, []);
        for (int round = 0; round <= rounds; round++)
        {
            double without = (await plain.RunAsync(medium, cancellationToken)).Rate();
            ratios.Add((await archived.RunAsync(medium, cancellationToken)).Rate() / without);
        }

        // The first round creates the carts.
        return Percentiles.Of(ratios.Skip(1), 50);
    }

    private async Task<(List<Mark> Marks, double Rate)> MeasureOursAsync(CancellationToken cancellationToken)
    {
        await using CartProcesses plain = new() { RuntimeSettings = RuntimeSettings.Template };
        await using CartProcesses archived = new() { RuntimeSettings = RuntimeSettings.Template };
        string[] settings = [$"--Orleans:Quorleans:Archive={_archive}", "--Logging:LogLevel:Quorleans=Information"];
        await plain.StartAsync(program, folder.CreateSubdirectory("plain"), null, [], cancellationToken);
        await archived.StartAsync(program, folder.CreateSubdirectory("archived"), null, settings, cancellationToken);
        foreach (CartProcesses one in (CartProcesses[])[plain, archived])
            await one.RunAsync(Writes with { Time = warmUp }, cancellationToken);

        using IArchiveStorage storage = ArchiveLocation.Open(_archive, TimeProvider.System);
        ArchiveObjects objects = new(storage, new ArchiveKeys(null));
        long next = (await ArchiveListing.ReadAsync(storage, cancellationToken)).Newest, newestMs = 0, bytes = 0;
        (List<Latencies> without, List<Latencies> with, List<double> ages) = ([], [], []);
        await ReadNewestAsync();
        bytes = 0;
        for (int round = 0; round < rounds; round++)
        {
            without.Add(await plain.RunAsync(Writes, cancellationToken));
            // An idle store needs no new point, so its first one is old.
            await archived.RunAsync(Writes with { Time = TimeSpan.FromSeconds(2) }, cancellationToken);
            Task<Latencies> load = archived.RunAsync(Writes, cancellationToken);
            ages.AddRange(await SampleAgesAsync(ReadNewestAsync, load));
            with.Add(await load);
        }

        double rate = Percentiles.Of(with.Select(static one => one.Rate()), 50);
        double perWrite = bytes / with.Sum(static one => one.Rate() * (one.Seconds + 2));
        double large = await MeasureLargeAsync(plain, archived, cancellationToken);
        await Task.Delay(TimeSpan.FromSeconds(3), cancellationToken);
        await ReadNewestAsync();
        long beforeIdle = next;
        await Task.Delay(IdleTime, cancellationToken);
        await ReadNewestAsync();
        long idle = next - beforeIdle;

        int writer = Enumerable.Range(0, 3).Single(i => Writer().IsMatch(archived[i].Output));
        await archived.RunAsync((writer + 1) % 3, Writes with { Callers = 22, Time = TimeSpan.FromSeconds(3) }, cancellationToken);
        Task survivor = archived.RunAsync((writer + 1) % 3, Writes with { Callers = 22 }, cancellationToken);
        await Task.Delay(TimeSpan.FromSeconds(1), cancellationToken);
        await archived[writer].KillAsync();
        double failover = (await SampleAgesAsync(ReadNewestAsync, survivor)).Max();
        ArchiveSummary summary = await (await ArchiveReader.OpenAsync(objects, cancellationToken)).SummarizeAsync(cancellationToken);
        return (
        [
            Mark.Beside("writes of 66 callers, with the archive", Mark.Text(rate, "/s")),
            Mark.AtLeast("  against none", Ratio(static one => one.Rate()), 0.9, "×"),
            Mark.AtMost("  their p99 against none", Ratio(static one => one.P99Milliseconds()), 1.2, "×"),
            Mark.AtLeast("writes of 40 kB, against none", large, 0.9, "×"),
            Mark.AtMost("age of the newest restore point, p99", Percentiles.Of(ages, 99), 2, "s"),
            Mark.AtMost("  longest after kill -9 of the writer", failover, 5, "s"),
            Mark.Is("  without a gap", $"{summary.Times.Length - 1} gaps", summary.Times.Length == 1),
            Mark.Beside("stored for a write", Mark.Text(perWrite, "B")),
            Mark.AtMost($"segments in {IdleTime.TotalSeconds} idle seconds", idle, 1, ""),
        ], rate);

        double Ratio(Func<Latencies, double> figure) => Percentiles.MedianRatio(with.Select(figure), without.Select(figure));

        async Task<long> ReadNewestAsync()
        {
            for (; File.Exists(Path.Combine(_archive, ObjectName.OfSegment(next).Text)); next++)
            {
                StoredObject segment = await objects.OpenAsync(ObjectName.OfSegment(next).Text, cancellationToken);
                (newestMs, bytes) = (segment.Header.LastCutMs, bytes + segment.Length);
            }

            return newestMs;
        }
    }
}
