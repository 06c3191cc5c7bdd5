using System.Diagnostics;
using Quorleans.Archive;
using Quorleans.Benchmarks.Storage;
using Quorleans.KeyValue;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Archiving;

/// <summary>The CLI reads an archive of orders, with hours of changes. The product's writer makes it without a cluster.</summary>
internal sealed class RestorePart(ArchiveObjects objects, int orders, int hours, CancellationToken cancellationToken) : IWriterRegistry
{
    private const int OrdersInGigabyte = 1_000_000, WritesInSecond = 10, Watched = 7, WatchedEvery = 600;
    private static readonly ShardFunction Shards = ShardFunction.Default;
    private static readonly StateScope Scope = new("shop", "");
    private static readonly KeyRules Rules = new(static _ => true, static _ => Scope.Below(StateScope.StatesRoot).Length);
    private readonly long[] _revisions = new long[Shards.ShardCount];

    /// <summary>Reads a history, restores the store, starts it, and restores one grain into it.</summary>
    public static async Task<Mark[]> MeasureAsync(string folder, int gigabytes, int hours, CancellationToken cancellationToken)
    {
        (string archive, string data, string grain) = (Path.Combine(folder, "orders"), Path.Combine(folder, "data"), $"order/{Watched:d9}");
        string middle = TimeRange.FormatExactly(DateTimeOffset.UtcNow.AddMinutes(-30).ToUnixTimeMilliseconds());
        using TimedStorage storage = ArchiveLocation.Open(archive, TimeProvider.System);
        RestorePart part = new(new(storage, new ArchiveKeys(null)), gigabytes * OrdersInGigabyte, hours, cancellationToken);
        double bytes = await part.WriteAsync();
        double stored = new DirectoryInfo(archive).GetFiles("*", SearchOption.AllDirectories).Sum(static file => file.Length);
        double history = await part.TimeAsync("grains", "history", grain, "--archive", archive);
        double restore = await part.TimeAsync("archive", "restore", "--to", data, "--adopt", "--embedded", "--archive", archive);

        int port = Ports.FindRun(3);
        await using ChildProcess silo = await ChildProcess.StartAsync(Programs.Silo,
        [
            "--nodes", "1", "--data", data, "--archive", archive, "--no-dashboard", "--gateway-port", $"{port}",
            "--silo-port", $"{port + 1}", "--http", $"{port + 2}",
        ]);
        // The command stores a point for its undo, which needs the new cluster's base.
        while ((await storage.ListAsync(ObjectName.Bases, cancellationToken)).Count < 2)
        {
            if (silo.HasExited) throw new InvalidOperationException($"The silo has ended.\n{silo}");
            await Task.Delay(500, cancellationToken);
        }

        double one = await part.TimeAsync(
            "archive", "restore", "--at", middle, "--grain", grain, "--yes", "--gateway", $"127.0.0.1:{port}");
        return
        [
            Mark.Beside($"archive of {Mark.Text(bytes / 1e9, "GB")} and {hours} h of changes", Mark.Text(stored / 1e9, "GB")),
            Mark.AtMost("  one grain's history", history, 10, "s"),
            Mark.AtMost("  one grain's restore", one, 10, "s"),
            Mark.AtLeast("  restore, in a heap of 512 MiB", bytes / 1e6 / restore, 50, "MB/s"),
        ];
    }

    /// <summary>Restores 1 GB from a <see cref="SlowBucket"/>, without and with failures.</summary>
    public static async Task<Mark[]> MeasureFailuresAsync(string folder, int hours, CancellationToken cancellationToken)
    {
        using IArchiveStorage storage = ArchiveLocation.Open(Path.Combine(folder, "bucket"), TimeProvider.System);
        RestorePart part = new(new(storage, new ArchiveKeys(null)), OrdersInGigabyte, hours, cancellationToken);
        await part.WriteAsync();
        using SlowBucket bucket = new(storage);
        double sound = await part.TimeAsync("archive", "restore", "--to", Path.Combine(folder, "sound"), "--archive", bucket.Location);
        bucket.Fails = true;
        double failing = await part.TimeAsync("archive", "restore", "--to", Path.Combine(folder, "failing"), "--archive", bucket.Location);
        return
        [
            Mark.Beside($"restore of 1 GB and {hours} h of changes, at 50 ms a request", Mark.Text(sound, "s")),
            Mark.AtMost("  if one request in twenty fails", failing, 2 * sound, "s"),
        ];
    }

    /// <summary>Restores the shares of three nodes and of six. Each node has a machine of its own, so the slowest one counts.</summary>
    public static async Task<Mark[]> MeasureSharesAsync(string folder, int gigabytes, int hours, CancellationToken cancellationToken)
    {
        string archive = Path.Combine(folder, "shares");
        using IArchiveStorage storage = ArchiveLocation.Open(archive, TimeProvider.System);
        RestorePart part = new(new(storage, new ArchiveKeys(null)), gigabytes * OrdersInGigabyte, hours, cancellationToken);
        double written = await part.WriteAsync() / 1e9;
        double three = await part.TimeSlowestShareAsync(archive, nodes: 3) / written;
        double six = await part.TimeSlowestShareAsync(archive, nodes: 6) / written;
        return
        [
            Mark.Beside($"restore of {Mark.Text(written, "GB")} into three nodes, for each gigabyte", Mark.Text(three, "s")),
            Mark.AtMost("  into six nodes", six, three, "s"),
        ];
    }

    Task<bool> IWriterRegistry.CheckAsync(long number, ObjectHeader? newest, CancellationToken cancellationToken) => Task.FromResult(true);

    Task IWriterRegistry.ReserveAsync(Guid writer, long number, CancellationToken cancellationToken) => Task.CompletedTask;

    private static StateKey KeyOf(int order) => Scope.StateOf(GrainId.Create("order", $"{order:d9}"), "state");

    private static (byte[] Key, byte[] Value) Item(int order, int content)
    {
        StateKey key = KeyOf(order);
        WriteId write = new((ulong)order + 1, (ulong)content);
        return (key.Record, StateRecord.Encode(key, StateFlags.Exists, write, JsonStates.Of(content)));
    }

    private async Task<double> TimeSlowestShareAsync(string archive, int nodes)
    {
        string[] names = [.. Enumerable.Range(1, nodes).Select(static number => $"n{number}")];
        string[] restore = ["archive", "restore", "--archive", archive, "--plan", $"{archive}-{nodes}.json"];
        double planning = await TimeAsync([.. restore, "--nodes", string.Join(',', names)]);
        double slowest = 0;
        foreach (string node in names)
        {
            string data = $"{archive}-{node}";
            slowest = Math.Max(slowest, await TimeAsync([.. restore, "--node", node, "--to", data]));
            Directory.Delete(data, recursive: true);
        }

        return planning + slowest;
    }

    private async Task<double> TimeAsync(params string[] arguments)
    {
        long start = Stopwatch.GetTimestamp();
        Dictionary<string, string> environment = new(SlowBucket.Variables) { ["DOTNET_GCHeapHardLimit"] = "0x20000000" };
        await using ChildProcess cli = await ChildProcess.StartAsync(Programs.Client, arguments, environment: environment);
        return await cli.WaitAsync(TimeSpan.FromHours(1)).WaitAsync(cancellationToken) == 0
            && !cli.Output.Contains("nothing differs", StringComparison.Ordinal)
            ? Stopwatch.GetElapsedTime(start).TotalSeconds
            : throw new InvalidOperationException($"{arguments[1]} has failed.\n{cli}");
    }

    private async Task<long> WriteAsync()
    {
        LogWriter log = (await LogWriter.TryTakeOverAsync(objects, this, Guid.Empty, Guid.NewGuid(), cancellationToken))!;
        BaseWriter basis = new(objects, log.Last.Number + 1, Shards, KeyValueLimits.Default, Rules);
        ILookup<int, int> shards = Enumerable.Range(0, orders).ToLookup(static order => Shards.Of(KeyOf(order).Record).Value);
        for (int shard = 0; shard < _revisions.Length; shard++)
        {
            foreach ((byte[] key, byte[] value) in shards[shard].AsParallel().AsOrdered().Select(static order => Item(order, order)))
            {
                basis.Add(new Change(shard, ChangeKind.Put, ++_revisions[shard], key, value, 0));
                if (basis.IsFull) await basis.FlushAsync(cancellationToken);
            }
        }

        await basis.FlushAsync(cancellationToken);
        (long[] from, long nowMs, long bytes) = ([.. _revisions], DateTimeOffset.UtcNow.AddHours(-hours).ToUnixTimeMilliseconds(), 0);
        ChangeCollector collector = new(new ObjectHeader { Run = Guid.NewGuid(), To = from }, "n1", Rules, nowMs);
        Upkeep upkeep = new(objects, TimeSpan.FromDays(7));
        Random random = new(1);
        for (int second = 0; second < hours * 3_600; second++, nowMs += 1000)
        {
            for (int i = 0; i < WritesInSecond; i++)
                Put(collector, i == 0 && second % WatchedEvery == 0 ? Watched : random.Next(orders), random.Next(), nowMs);
            collector.Add(new Cut([.. _revisions], []), nowMs, nowMs, nowMs);
            await log.AppendAsync([collector.TrySeal()!], cancellationToken);
            if (second == 0) bytes = (await basis.CompleteAsync(from, log.Last.Header, cancellationToken)).Bytes;
            if (second % Upkeep.PackSegments != 0) continue;
            ArchiveListing listing = await ArchiveListing.ReadAsync(objects.Storage, cancellationToken);
            await upkeep.DeleteAsync(listing, nowMs, cancellationToken);
            await upkeep.PackAsync(listing, static () => true, cancellationToken);
        }

        return bytes;
    }

    private void Put(ChangeCollector collector, int order, int content, long nowMs)
    {
        (byte[] key, byte[] value) = Item(order, content);
        ShardId shard = Shards.Of(key);
        ChangesAnswerBuilder answer = new();
        answer.Begin();
        answer.BeginPart(shard);
        answer.Add(ChangeKind.Put, ++_revisions[shard.Value], key, value);
        answer.EndPart(ChangesStatus.Ok, _revisions[shard.Value]);
        collector.Take(new("n1", [shard.Value], []), answer.ToArray(), nowMs, nowMs);
    }
}
