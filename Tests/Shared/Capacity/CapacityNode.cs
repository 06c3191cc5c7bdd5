using System.Diagnostics;
using Quorleans.Clerk;
using Quorleans.Client;

namespace Quorleans.Tests.Shared.Capacity;

/// <summary>One silo process with a limited heap and no other setting, and the steps of the capacity run.</summary>
/// <param name="folder">An empty folder for its data.</param>
/// <param name="silo">The silo's executable.</param>
/// <param name="heapBytes">The limit of its heap.</param>
/// <param name="data">The data.</param>
/// <param name="say">Receives progress.</param>
internal sealed class CapacityNode(string folder, string silo, long heapBytes, KnownData data, Action<FormattableString> say)
    : IAsyncDisposable
{
    private const string Node = "n1";
    private const int SampledKeys = 100_000;
    private static readonly TimeSpan ProgressEvery = TimeSpan.FromSeconds(10), Look = TimeSpan.FromMilliseconds(20);

    private readonly Processes.ClusterProcesses _cluster =
        new(folder, nodes: 1) { Silo = silo, Environment = _ => ProcessUse.HeapLimit(heapBytes) };
    private ICluster? _client;

    /// <summary>A store that stalls for this long fails the run. It exceeds the Clerk's default: others may share the machine.</summary>
    public TimeSpan OperationTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The most resident memory that any of its processes has had.</summary>
    public long PeakResidentBytes { get; private set; }

    /// <summary>The most bytes that its files had at a report of progress.</summary>
    public long PeakDiskBytes { get; private set; }

    private IClerk Clerk => _client!.Clerk;

    /// <summary>Loads the data, overwrites it, kills the process during further writes, starts it again and verifies everything.</summary>
    /// <exception cref="InvalidDataException">The store has returned wrong data.</exception>
    /// <exception cref="ClerkException">The store has refused an operation, or has not answered it.</exception>
    /// <exception cref="InvalidOperationException">The process has ended by itself.</exception>
    public async Task<CapacityResult> RunAsync(CancellationToken cancellationToken)
    {
        await StartAsync(cancellationToken);
        CapacityStep load = await WriteAllAsync("load", cancellationToken), overwrite = await WriteAllAsync("overwrite", cancellationToken);
        TimeSpan restart = await CrashAsync(Math.Min(data.Keys / 10, SampledKeys), cancellationToken);
        CapacityStep scan = await StepAsync(
            "read back", data.Keys, (tally, stop) => data.ReadAllAsync(Clerk, tally, stop), cancellationToken);
        CapacityStep gets = await SampleAsync(
            "random gets", Math.Min(data.Keys, SampledKeys), number => data.ReadAsync(Clerk, number), cancellationToken);
        return new CapacityResult([load, overwrite, scan, gets], restart);
    }

    /// <summary>Starts the process and connects to it.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await _cluster.BeginAsync(Node);
        await _cluster.WaitReadyAsync(Node, cancellationToken);
        ConnectOptions options = new()
        {
            Gateways = "", Config = _cluster.Config, Timeout = OperationTimeout, ConfigureClerk = KnownData.UseLargeBatches,
        };
        _client = await new OrleansConnector().ConnectAsync(options, cancellationToken);
    }

    /// <summary>Writes every key once.</summary>
    public Task<CapacityStep> WriteAllAsync(string name, CancellationToken cancellationToken) =>
        StepAsync(name, data.Keys, (tally, stop) => data.WriteAllAsync(Clerk, tally, stop), cancellationToken);

    /// <summary>Kills the process while random keys are written, and starts it again.</summary>
    /// <param name="writes">The number of writes before the kill.</param>
    /// <param name="cancellationToken">Ends it.</param>
    /// <returns>The time from the start of the process to the answer of a linearizable read, which follows the replay of the log.</returns>
    public async Task<TimeSpan> CrashAsync(int writes, CancellationToken cancellationToken)
    {
        Tally tally = new();
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task writing = RepeatAsync(long.MaxValue, tally, number => data.WriteAsync(Clerk, number).AsTask(), end.Token);
        await Poll.UntilAsync(
            () => Task.FromResult(tally.Count >= writes || writing.IsCompleted), Look, TimeSpan.MaxValue, cancellationToken);
        RequireRunning();
        if (writing.IsCompleted) await writing;
        Measure();
        await _cluster.KillAsync(Node);

        // The client ends with the process. Otherwise it would repeat its open writes, and hide their loss.
        await end.CancelAsync();
        await DisconnectAsync();
        await writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        long start = Stopwatch.GetTimestamp();
        await StartAsync(cancellationToken);
        await data.ReadAsync(Clerk, 0);
        TimeSpan took = Stopwatch.GetElapsedTime(start);
        say($"kill -9 after {tally.Count} more writes; the next process answers after {took.TotalSeconds:F1} s");
        return took;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        await DisconnectAsync();
    }

    /// <summary>The output of the running process, for the report of a failure.</summary>
    public override string ToString() => _cluster.Has(Node) ? _cluster[Node].ToString() : "";

    private async Task DisconnectAsync()
    {
        if (_client is { } client) await client.DisposeAsync();
        _client = null;
    }

    private Task<CapacityStep> SampleAsync(string name, int count, Func<int, Task> operation, CancellationToken cancellationToken) =>
        StepAsync(name, count, (tally, stop) => RepeatAsync(count, tally, operation, stop), cancellationToken);

    private Task RepeatAsync(long count, Tally tally, Func<int, Task> operation, CancellationToken cancellationToken)
    {
        int callers = Math.Min(data.BulkCallers, data.Keys);
        return Callers.RunAsync(callers, async (caller, stop) =>
        {
            for (; !stop.IsCancellationRequested && tally.Count < count; tally.Add(1))
            {
                await operation(KnownData.Pick(caller, callers, data.Keys));
                await Task.Yield();
            }
        }, cancellationToken);
    }

    private async Task<CapacityStep> StepAsync(
        string name, int keys, Func<Tally, CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        Tally tally = new();
        ProcessUse before = Measure();
        long start = Stopwatch.GetTimestamp();
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task working = work(tally, end.Token);
        try
        {
            while (true)
            {
                await working.WaitAsync(ProgressEvery, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                cancellationToken.ThrowIfCancellationRequested();
                RequireRunning();
                bool isDone = working.IsCompleted;
                if (isDone) await working;
                ProcessUse use = Measure();
                TimeSpan time = Stopwatch.GetElapsedTime(start);
                long disk = DiskBytes(), done = Math.Min(100, 100 * tally.Count / keys);
                PeakDiskBytes = Math.Max(PeakDiskBytes, disk);
                double rate = tally.Count / time.TotalSeconds;
                say($"{name}: {done} %, {rate:F0} keys/s, resident {use.ResidentBytes >> 20} MiB, disk {disk / 1e9:F2} GB");
                if (!isDone) continue;
                double written = (use.WrittenBytes - before.WrittenBytes) / ((double)tally.Count * data.ItemBytes);
                return new CapacityStep(name, tally.Count, time, tally.LongestGap, use.Processor - before.Processor, written);
            }
        }
        finally
        {
            await end.CancelAsync();
        }
    }

    private void RequireRunning()
    {
        if (_cluster[Node].HasExited) throw new InvalidOperationException($"The silo has ended by itself.\n{_cluster[Node]}");
    }

    private ProcessUse Measure()
    {
        ProcessUse use = ProcessUse.Of(_cluster[Node].Id);
        PeakResidentBytes = Math.Max(PeakResidentBytes, Math.Max(use.ResidentBytes, use.PeakResidentBytes));
        return use;
    }

    // The node deletes files meanwhile.
    private long DiskBytes() =>
        new DirectoryInfo(folder).EnumerateFiles("*", SearchOption.AllDirectories).Sum(static file => file.Exists ? file.Length : 0);
}

/// <summary>The figures of a step.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Keys">The number of keys that it has written or read.</param>
/// <param name="Time">Its duration.</param>
/// <param name="LongestGap">The longest time without an answer.</param>
/// <param name="Processor">The node's processor time.</param>
/// <param name="WrittenPerByte">The bytes that the node has written to the disk for each byte of keys and values.</param>
internal sealed record CapacityStep(string Name, long Keys, TimeSpan Time, TimeSpan LongestGap, TimeSpan Processor, double WrittenPerByte);

/// <summary>The figures of a capacity run that has passed.</summary>
/// <param name="Steps">Its steps.</param>
/// <param name="Restart">The time of the restart.</param>
internal sealed record CapacityResult(IReadOnlyList<CapacityStep> Steps, TimeSpan Restart);
