using System.Buffers.Binary;
using System.Diagnostics;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.KeyValue;

namespace Quorleans.Benchmarks.Handoff;

/// <summary>Moves a shard that is many times larger than each node's memory while callers overwrite it, and checks every value.</summary>
/// <param name="megabytes">The size of the shard.</param>
/// <param name="writers">The number of callers.</param>
/// <param name="say">Receives progress messages.</param>
internal sealed class LargeMove(int megabytes, int writers, Action<string> say)
{
    private const int Shard = 5, ValueBytes = 16_000, Loaders = 64;
    private const long NodeBudget = 256 << 20;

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

        say($"moving it while {writers} callers overwrite it");
        int owner = (await cluster.Client.Shards.GetMapAsync(cancellationToken)).Shards[Shard].Owner;
        long started = Stopwatch.GetTimestamp();
        Task move = cluster.MoveAsync(new ShardId(Shard), owner == 1 ? 2 : 1, TimeSpan.FromHours(1), cancellationToken);
        List<double>[] waits = await Task.WhenAll(Enumerable.Range(0, writers).Select(n => WriteAsync(clerk, n, move, cancellationToken)));
        await move;
        TimeSpan took = Stopwatch.GetElapsedTime(started);

        say("reading it back");
        int wrong = 0;
        await Parallel.ForAsync(0, _rounds.Length, parallel, async (i, cancel) =>
        {
            if (!(await clerk.GetAsync(KeyOf(i), cancel)).Value.Span.SequenceEqual(ValueOf(i))) Interlocked.Increment(ref wrong);
        });
        List<double> all = [.. waits.SelectMany(static one => one)];
        Mark[] details = writers == 0 ? [Mark.AtLeast("  its pace", megabytes / took.TotalSeconds, 50, "MB/s")] :
        [
            Mark.Beside("  written to it meanwhile", Mark.Text((double)all.Count * ValueBytes / 1e6, "MB")),
            Mark.Beside("  these writes, p99", Mark.Text(Percentiles.Of(all, 99), "ms")),
        ];
        return
        [
            Mark.Beside($"a shard of {megabytes} MB moves in", Mark.Text(took.TotalSeconds, "s")),
            .. details,
            Mark.Is("  every value is the last one written", wrong == 0 ? "yes" : "NO", wrong == 0),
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

    private byte[] KeyOf(int i) => System.Text.Encoding.ASCII.GetBytes(FormattableString.Invariant($"large{_tag}{i}"));

    private byte[] ValueOf(int i)
    {
        byte[] value = _noise.AsSpan(i % ValueBytes, ValueBytes).ToArray();
        BinaryPrimitives.WriteInt32LittleEndian(value, i);
        BinaryPrimitives.WriteInt32LittleEndian(value.AsSpan(^sizeof(int)), _rounds[i]);
        return value;
    }
}
