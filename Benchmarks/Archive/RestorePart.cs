using System.Diagnostics;
using Quorleans.Archive;
using Quorleans.Benchmarks.Storage;
using Quorleans.KeyValue;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Archiving;

/// <summary>The CLI reads an archive of orders, with a day of changes. The product's writer makes it without a cluster.</summary>
internal sealed class RestorePart(ArchiveObjects objects, int orders, CancellationToken cancellationToken) : IWriterRegistry
{
    private const int OrdersInGigabyte = 1_000_000, Seconds = 86_400, WritesInSecond = 10, Watched = 7, WatchedEvery = 600;
    private static readonly ShardFunction Shards = ShardFunction.Default;
    private static readonly StateScope Scope = new("shop", "");
    private static readonly KeyRules Rules = new(static _ => true, static _ => Scope.Below(StateScope.StatesRoot).Length);
    private readonly long[] _revisions = new long[Shards.ShardCount];

    public static async Task<Mark[]> MeasureAsync(string folder, int gigabytes, CancellationToken cancellationToken)
    {
        string archive = Directory.CreateDirectory(Path.Combine(folder, "orders")).FullName;
        using IArchiveStorage storage = ArchiveLocation.Open(archive, TimeProvider.System);
        RestorePart part = new(new ArchiveObjects(storage, new ArchiveKeys(null)), gigabytes * OrdersInGigabyte, cancellationToken);
        double bytes = await part.WriteAsync();
        double stored = new DirectoryInfo(archive).GetFiles("*", SearchOption.AllDirectories).Sum(static file => file.Length);
        double history = await TimeAsync("grains", "history", $"order/{Watched:d9}");
        double restore = await TimeAsync("archive", "restore", "--to", Path.Combine(folder, "restored"));
        return
        [
            Mark.Beside($"archive of {Mark.Text(bytes / 1e9, "GB")} and a day of changes", Mark.Text(stored / 1e9, "GB")),
            Mark.AtMost("  one grain's history", history, 10, "s"),
            Mark.AtLeast("  restore, in a heap of 512 MiB", bytes / 1e6 / restore, 50, "MB/s"),
        ];

        async Task<double> TimeAsync(params string[] arguments)
        {
            long start = Stopwatch.GetTimestamp();
            Dictionary<string, string> environment = new() { ["DOTNET_GCHeapHardLimit"] = "0x20000000" };
            await using ChildProcess cli =
                await ChildProcess.StartAsync(Programs.Client, [.. arguments, "--archive", archive], environment: environment);
            return await cli.WaitAsync(TimeSpan.FromHours(1)).WaitAsync(cancellationToken) == 0
                ? Stopwatch.GetElapsedTime(start).TotalSeconds
                : throw new InvalidOperationException($"{arguments[1]} has failed.\n{cli}");
        }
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
        (long[] from, long nowMs, long bytes) = ([.. _revisions], DateTimeOffset.UtcNow.AddDays(-1).ToUnixTimeMilliseconds(), 0);
        ChangeCollector collector = new(new ObjectHeader { Run = Guid.NewGuid(), To = from }, "n1", Rules, nowMs);
        Upkeep upkeep = new(objects, TimeSpan.FromDays(7));
        Random random = new(1);
        for (int second = 0; second < Seconds; second++, nowMs += 1000)
        {
            for (int i = 0; i < WritesInSecond; i++)
                Put(collector, i == 0 && second % WatchedEvery == 0 ? Watched : random.Next(orders), random.Next(), nowMs);
            collector.Add(new Cut([.. _revisions], []), nowMs, nowMs, nowMs);
            await log.AppendAsync([collector.TrySeal()!], cancellationToken);
            if (second == 0) bytes = (await basis.CompleteAsync(from, log.Last.Header, cancellationToken)).Bytes;
            if (second % Upkeep.PackSegments != 0) continue;
            ArchiveListing listing = await ArchiveListing.ReadAsync(objects.Storage, cancellationToken);
            await upkeep.DeleteAsync(listing, nowMs, cancellationToken);
            await upkeep.PackAsync(listing, cancellationToken);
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
