using System.Diagnostics;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Archiving;

/// <summary>Litestream copies an SQLite database to a folder, while 66 carts are overwritten at a given rate.</summary>
internal static class LitestreamPart
{
    private const int Carts = 66, Seconds = 30;

    public static async Task<Mark[]> MeasureAsync(string folder, double rate, CancellationToken cancellationToken)
    {
        if (Minio.Find("litestream") is not { } litestream || Minio.Find("sqlite3") is not { } sqlite)
            return [Mark.Beside("Litestream", "not installed: micromamba install -c conda-forge litestream sqlite")];
        (string database, string replica) = (Path.Combine(folder, "carts.db"), Path.Combine(folder, "replica"));
        await RunAsync($"""
            PRAGMA journal_mode = WAL;
            CREATE TABLE cart (id INTEGER PRIMARY KEY, state TEXT);
            INSERT INTO cart SELECT value, hex(randomblob(80)) || hex(zeroblob(220)) FROM generate_series(1, {Carts});
            """);
        await using ChildProcess copier = await ChildProcess.StartAsync(litestream, ["replicate", database, $"file://{replica}"]);
        if (!await Poll.UntilAsync(() => Task.FromResult(Files().Any()), TimeSpan.FromMilliseconds(50), TimeSpan.FromMinutes(1),
            cancellationToken))
        {
            throw new InvalidOperationException($"Litestream has copied nothing.\n{copier}");
        }

        Dictionary<string, long> sizes = [];
        long writes = 0, start = Stopwatch.GetTimestamp();
        List<double> ages = await LoadPart.SampleAgesAsync(() => Task.FromResult(ReadNewest()), WriteAsync());
        return
        [
            Mark.Beside("Litestream: writes", Mark.Text(writes / Stopwatch.GetElapsedTime(start).TotalSeconds, "/s")),
            Mark.Beside("  age of the newest restore point, p99", Mark.Text(Percentiles.Of(ages, 99), "s")),
            Mark.Beside("  stored for a write", Mark.Text((double)sizes.Values.Sum() / writes, "B")),
        ];

        // A transaction changes all carts, as a batch of the callers does.
        async Task WriteAsync()
        {
            using PeriodicTimer timer = new(TimeSpan.FromSeconds(0.2));
            while (Stopwatch.GetElapsedTime(start).TotalSeconds < Seconds && await timer.WaitForNextTickAsync(cancellationToken))
            {
                int due = (int)((Stopwatch.GetElapsedTime(start).TotalSeconds * rate) - writes) / Carts;
                await RunAsync(string.Concat(Enumerable.Range(0, due).Select(_ =>
                    $"UPDATE cart SET state = printf('%08d', {writes += Carts}) || substr(state, 9);\n")));
            }
        }

        // Litestream dates each file with the time of its content.
        long ReadNewest()
        {
            FileInfo[] files = [.. Files().Where(static file => file.Exists)];
            foreach (FileInfo file in files) sizes[file.Name] = file.Length;
            return new DateTimeOffset(files.Max(static file => file.LastWriteTimeUtc)).ToUnixTimeMilliseconds();
        }

        IEnumerable<FileInfo> Files() =>
            new DirectoryInfo(Path.Combine(replica, "ltx", "0")) is { Exists: true } level ? level.GetFiles("*.ltx") : [];

        async Task RunAsync(string script)
        {
            await using ChildProcess shell = await ChildProcess.StartAsync(sqlite, ["-cmd", ".timeout 10000", database], script);
            if (await shell.WaitAsync() != 0) throw new InvalidOperationException($"sqlite3 has failed.\n{shell}");
        }
    }
}
