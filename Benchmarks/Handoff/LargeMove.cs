using System.Buffers.Binary;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Text;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.KeyValue;

namespace Quorleans.Benchmarks.Handoff;

/// <summary>Moves a shard that is many times larger than each node's memory while callers overwrite it, and checks every value.</summary>
/// <param name="megabytes">The size of the shard.</param>
/// <param name="writers">The number of callers. With 0, it moves without clients, and back beside clients of other shards.</param>
/// <param name="say">Receives progress messages.</param>
internal sealed class LargeMove(int megabytes, int writers, Action<string> say)
{
    private const int Shard = 5, ValueBytes = 16_000, Loaders = 64, Neighbours = 8;
    private const long NodeBudget = 256 << 20;
    private static readonly TimeSpan QuietRound = TimeSpan.FromSeconds(5);

    private readonly string _tag = KeyPicker.TagOf(Shard);
    private readonly byte[] _noise = System.Security.Cryptography.RandomNumberGenerator.GetBytes(2 * ValueBytes);

    // How often each key was overwritten. Each key has one writer.
    private readonly int[] _rounds = new int[megabytes * 1_000_000L / ValueBytes];

    /// <summary>Measures.</summary>
    public async Task<IReadOnlyList<Mark>> RunAsync(DirectoryInfo folder, CancellationToken cancellationToken)
    {
        say($"three nodes, two groups; loading {megabytes} MB into shard {Shard}");
        EmbeddedClusterOptions options = new() { MemoryBudgetBytes = BenchCluster.Nodes.Length * NodeBudget };
        await using BenchCluster cluster = await BenchCluster.StartAsync(folder, options, null, cancellationToken);
        await cluster.JoinAsync([2], cancellationToken);
        IClerk clerk = cluster.Client.Clerk;
        ParallelOptions parallel = new() { MaxDegreeOfParallelism = Loaders, CancellationToken = cancellationToken };
        await Parallel.ForAsync(0, _rounds.Length, parallel, async (i, cancel) => await clerk.PutAsync(KeyOf(i), ValueOf(i), cancel));
        Mark[] marks = writers == 0
            ? [.. await MoveQuietlyAsync(cluster, cancellationToken), .. await MoveBesideClientsAsync(cluster, cancellationToken)]
            : await MoveOverwrittenAsync(cluster, cancellationToken);

        say("reading it back");
        int wrong = 0;
        await Parallel.ForAsync(0, _rounds.Length, parallel, async (i, cancel) =>
        {
            if (!(await clerk.GetAsync(KeyOf(i), cancel)).Value.Span.SequenceEqual(ValueOf(i))) Interlocked.Increment(ref wrong);
        });
        return [.. marks, Mark.Is("every value is the last one written", wrong == 0 ? "yes" : "NO", wrong == 0)];
    }

    /// <summary>Moves the shard to the other group.</summary>
    /// <returns>The seconds that it took.</returns>
    private static async Task<double> MoveAsync(BenchCluster cluster, CancellationToken cancellationToken)
    {
        int owner = (await cluster.Client.Shards.GetMapAsync(cancellationToken)).Shards[Shard].Owner;
        long started = Stopwatch.GetTimestamp();
        await cluster.MoveAsync(new ShardId(Shard), owner == 1 ? 2 : 1, TimeSpan.FromHours(1), cancellationToken);
        return Stopwatch.GetElapsedTime(started).TotalSeconds;
    }

    /// <summary>The bytes that all nodes of this process have written to runs.</summary>
    private static long RunBytes()
    {
        long sum = 0;
        using MeterListener listener = new();
        listener.InstrumentPublished = static (instrument, listener) =>
        {
            if (instrument.Name == "quorleans.storage.written_bytes") listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, bytes, _, _) => sum += bytes);
        listener.Start();
        listener.RecordObservableInstruments();
        return sum;
    }

    /// <summary>Waits until the nodes have written no run for some seconds, so their checkpoints and merges have ended.</summary>
    private static async Task AwaitMergesAsync(CancellationToken cancellationToken)
    {
        for (long written = -1; written != RunBytes();)
        {
            written = RunBytes();
            await Task.Delay(TimeSpan.FromSeconds(3), cancellationToken);
        }
    }

    /// <summary>Writes small values to other shards until a task ends.</summary>
    /// <returns>The latencies in milliseconds.</returns>
    private static async Task<List<double>> WriteElsewhereAsync(IClerk clerk, Task end, CancellationToken cancellationToken)
    {
        List<double>[] waits = await Task.WhenAll(Enumerable.Range(0, Neighbours).Select(async caller =>
        {
            byte[] key = Encoding.ASCII.GetBytes(KeyPicker.TagOf(Shard + 1 + caller)), value = new byte[100];
            List<double> own = [];
            while (!end.IsCompleted)
            {
                long started = Stopwatch.GetTimestamp();
                await clerk.PutAsync(key, value, cancellationToken);
                own.Add(Stopwatch.GetElapsedTime(started).TotalMilliseconds);
            }

            return own;
        }));
        return [.. waits.SelectMany(static one => one)];
    }

    private async Task<Mark[]> MoveQuietlyAsync(BenchCluster cluster, CancellationToken cancellationToken)
    {
        await AwaitMergesAsync(cancellationToken);
        say("moving it without clients");
        (TimeSpan cpu, long runs) = (Environment.CpuUsage.TotalTime, RunBytes());
        double seconds = await MoveAsync(cluster, cancellationToken);
        (TimeSpan cpuAtEnd, long runsAtEnd) = (Environment.CpuUsage.TotalTime, RunBytes());
        say("waiting for the merges that follow");
        await AwaitMergesAsync(cancellationToken);
        string Cpu(TimeSpan until) => Mark.Text((until - cpu).TotalSeconds, "s");
        string Runs(long until) => Mark.Text((until - runs) / (1e6 * megabytes * BenchCluster.Nodes.Length), "×");
        return
        [
            Mark.Beside($"a shard of {megabytes} MB moves without clients in", Mark.Text(seconds, "s")),
            Mark.AtLeast("  its pace", megabytes / seconds, 50, "MB/s"),
            Mark.Beside("  CPU time of all nodes; with the merges that follow", $"{Cpu(cpuAtEnd)}; {Cpu(Environment.CpuUsage.TotalTime)}"),
            Mark.Beside("  runs that a node writes, by the shard's size; with those merges", $"{Runs(runsAtEnd)}; {Runs(RunBytes())}"),
        ];
    }

    private async Task<Mark[]> MoveBesideClientsAsync(BenchCluster cluster, CancellationToken cancellationToken)
    {
        say($"{Neighbours} callers write to other shards, first without a move and then with one");
        IClerk clerk = cluster.Client.Clerk;
        await WriteElsewhereAsync(clerk, Task.Delay(QuietRound, cancellationToken), cancellationToken); // warms the process up
        List<double> without = await WriteElsewhereAsync(clerk, Task.Delay(QuietRound, cancellationToken), cancellationToken);
        Task<double> move = MoveAsync(cluster, cancellationToken);
        List<double> with = await WriteElsewhereAsync(clerk, move, cancellationToken);
        string Both(int rank) => $"{Mark.Text(Percentiles.Of(with, rank), "ms")}; {Mark.Text(Percentiles.Of(without, rank), "ms")}";
        return
        [
            Mark.Beside($"its pace while {Neighbours} callers write to other shards", Mark.Text(megabytes / await move, "MB/s")),
            Mark.Beside("  their p50; without a move", Both(50)),
            Mark.Beside("  their p99; without a move", Both(99)),
        ];
    }

    private async Task<Mark[]> MoveOverwrittenAsync(BenchCluster cluster, CancellationToken cancellationToken)
    {
        say($"moving it while {writers} callers overwrite it");
        IClerk clerk = cluster.Client.Clerk;
        Task<double> move = MoveAsync(cluster, cancellationToken);
        List<double>[] waits = await Task.WhenAll(Enumerable.Range(0, writers).Select(n => WriteAsync(clerk, n, move, cancellationToken)));
        List<double> all = [.. waits.SelectMany(static one => one)];
        return
        [
            Mark.Beside($"a shard of {megabytes} MB moves in", Mark.Text(await move, "s")),
            Mark.Beside("  written to it meanwhile", Mark.Text((double)all.Count * ValueBytes / 1e6, "MB")),
            Mark.Beside("  these writes, p99", Mark.Text(Percentiles.Of(all, 99), "ms")),
        ];
    }

    private async Task<List<double>> WriteAsync(IClerk clerk, int writer, Task move, CancellationToken cancellationToken)
    {
        List<double> waits = [];
        for (Random random = new(writer); !move.IsCompleted;)
        {
            int i = (random.Next(_rounds.Length / writers) * writers) + writer;
            _rounds[i]++;
            long started = Stopwatch.GetTimestamp();
            await clerk.PutAsync(KeyOf(i), ValueOf(i), cancellationToken);
            if (writer == 0 && waits.Count % 2000 == 1999) say($"about {(long)waits.Count * writers * ValueBytes / 1_000_000} MB written");
            waits.Add(Stopwatch.GetElapsedTime(started).TotalMilliseconds);
        }

        return waits;
    }

    private byte[] KeyOf(int i) => Encoding.ASCII.GetBytes(FormattableString.Invariant($"large{_tag}{i}"));

    private byte[] ValueOf(int i)
    {
        byte[] value = _noise.AsSpan(i % ValueBytes, ValueBytes).ToArray();
        BinaryPrimitives.WriteInt32LittleEndian(value, i);
        BinaryPrimitives.WriteInt32LittleEndian(value.AsSpan(^sizeof(int)), _rounds[i]);
        return value;
    }
}
