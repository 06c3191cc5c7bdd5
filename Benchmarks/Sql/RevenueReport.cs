using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Quorleans.Benchmarks.Providers;
using Quorleans.Benchmarks.Storage;
using Quorleans.Hosting;
using Quorleans.Tests.Shared.Capacity;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Sql;

/// <summary>Asks the CLI for the revenue by product, while the application writes 200 states a second.</summary>
internal sealed class RevenueReport(EmbeddedCluster cluster, DirectoryInfo folder, CancellationToken cancellationToken)
{
    private const string Query = """
        select l.Product, sum(l.Quantity * l.Price) from (select unnest(Lines) as l from "order") group by all order by 2 desc;
        select 'end' as mark;
        """;

    private static readonly TimeSpan WritePause = TimeSpan.FromMilliseconds(5), QuietTime = TimeSpan.FromSeconds(5);
    private readonly IGrainStorage _storage = cluster.GetServices("n1")!.GetRequiredKeyedService<IGrainStorage>(Storages.Quorleans);
    private int _orders, _carts;
    private double? _firstSeconds;

    /// <summary>Adds orders up to a number, and measures. A second call has the marks of the tenfold size.</summary>
    public async Task<IReadOnlyList<Mark>> MeasureAsync(int orders, decimal revenue)
    {
        await LocalNode.ForEachAsync(orders - _orders, number => WriteAsync("order", _orders + number), cancellationToken);
        _orders = orders;
        await ProbeAsync(Task.Delay(QuietTime, cancellationToken));
        double quiet = await ProbeAsync(Task.Delay(QuietTime, cancellationToken));
        using Process cli = Start("sql", "--type", "order", "--format", "csv");
        using StreamWriter input = cli.StandardInput;
        Task<double> asking = AskAsync(cli, revenue);
        (double busy, double first, double next) = (await ProbeAsync(asking), await asking, await AskAsync(cli, revenue));
        ProcessUse use = ProcessUse.Of(cli.Id);
        input.Close();
        await cli.WaitForExitAsync(cancellationToken);
        (double? smaller, _firstSeconds) = (_firstSeconds, first);
        return
        [
            Mark.AtMost("first answer", first, 12 * smaller ?? 20, "s"),
            Mark.AtMost("next answer", next, smaller is null ? 1 : 12, "s"),
            Mark.AtMost("peak memory of the CLI", use.PeakResidentBytes / 1e6, smaller is null ? 512 : 1_000, "MB"),
            Mark.Beside("CPU of the CLI", Mark.Text(use.Processor.TotalSeconds, "s")),
            Mark.Beside("p99 of writes, before and during the load", $"{Mark.Text(quiet, "ms")}, {Mark.Text(busy, "ms")}"),
            await ExportAsync(),
        ];
    }

    private Task WriteAsync(string type, int number) =>
        _storage.WriteStateAsync(type, GrainId.Create(type, $"{number:X}"), new GrainState<Order>(Order.Of(number)));

    // Latencies count from the planned start, so that a stall counts for every write that it delays.
    private async Task<double> ProbeAsync(Task until)
    {
        (List<Task<double>> writes, Stopwatch clock) = ([], Stopwatch.StartNew());
        for (; !until.IsCompleted; await Task.Delay(1, cancellationToken))
            while (writes.Count * WritePause <= clock.Elapsed) writes.Add(TimeAsync(writes.Count * WritePause));
        return Percentiles.Of(await Task.WhenAll(writes), 99);

        async Task<double> TimeAsync(TimeSpan planned)
        {
            await WriteAsync("cart", _carts++);
            return (clock.Elapsed - planned).TotalMilliseconds;
        }
    }

    private async Task<double> AskAsync(Process cli, decimal revenue)
    {
        (Stopwatch clock, decimal sum) = (Stopwatch.StartNew(), 0);
        await cli.StandardInput.WriteLineAsync(Query);
        while (await cli.StandardOutput.ReadLineAsync(cancellationToken) is { } line and not "\"end\"")
            if (decimal.TryParse(line.Split(',')[^1], CultureInfo.InvariantCulture, out decimal some)) sum += some;
        return sum == revenue ? clock.Elapsed.TotalSeconds : throw new InvalidOperationException($"SQL has {sum} instead of {revenue}.");
    }

    private async Task<Mark> ExportAsync()
    {
        (Stopwatch clock, TimeSpan before) = (Stopwatch.StartNew(), Environment.CpuUsage.TotalTime);
        string file = Path.Combine(folder.FullName, "export");
        using Process cli = Start("grains", "export", "--type", "order", file);
        await cli.WaitForExitAsync(cancellationToken);
        if (cli.ExitCode != 0) throw new InvalidOperationException("The export has failed.");
        (double seconds, double node) = (clock.Elapsed.TotalSeconds, (Environment.CpuUsage.TotalTime - before).TotalSeconds);
        File.Delete(file);
        return Mark.Beside("grains export, and the node's CPU", $"{Mark.Text(seconds, "s")}, {Mark.Text(node, "s")}");
    }

    private Process Start(params string[] words) =>
        Process.Start(new ProcessStartInfo(Programs.Client, [.. words, "--gateway", $"{cluster.Gateways[0]}", "--timeout", "60"])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true,
            Environment = { ["PATH"] = Programs.PathWithSqlEngine, ["TMPDIR"] = folder.FullName },
        })!;
}
