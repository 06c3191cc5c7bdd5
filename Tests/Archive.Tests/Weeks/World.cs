using Microsoft.Extensions.Logging;
using Quorleans.Client;
using Quorleans.Hosting;
using Quorleans.KeyValue;

namespace Quorleans.Archive.Tests;

/// <summary>The product's writer and reader in virtual time, with a model of the cluster and of the bucket.</summary>
internal sealed class World : ILogger
{
    public const long Second = 1_000, Minute = 60 * Second, Hour = 60 * Minute, Day = 24 * Hour;
    private readonly VirtualTime.Clock _clock;
    private readonly Dictionary<string, (VirtualTime.Clock Clock, ArchiveWriter Writer)> _processes = [];

    public World(int seed)
    {
        (Random, _clock, Cluster) = (new(seed), new(Time), new(Guid.NewGuid()));
        // The writer treats a folder and a cloud differently. Nothing is sent to either.
        Options = new(seed % 2 == 0 ? "/archive" : "s3://archive");
    }

    public VirtualTime Time { get; } = new();

    public long NowMs => Time.NowMs;

    public Random Random { get; }

    public ModelCluster Cluster { get; set; }

    /// <summary>The settings for the next start.</summary>
    public ArchiveOptions Options { get; set; }

    public Dictionary<string, byte[]> Objects { get; set; } = [];

    public long Size => Objects.Values.Sum(static bytes => (long)bytes.Length);

    public long? Quota { get; set; }

    /// <summary>The link of all uploads; null if they take no time.</summary>
    public Link? Link { get; set; }

    /// <summary>The trouble of the writer's requests.</summary>
    public Trouble Trouble { get; set; }

    public bool IsResting { get; private set; }

    /// <summary>The writer of the last start.</summary>
    public ArchiveWriter Writer { get; private set; } = null!;

    public ClusterAlarm? Alarm => ArchiveAlarms.Find(Writer.Describe());

    /// <summary>The store's content after each change, with the true time.</summary>
    public List<(long TimeMs, string Content)> History { get; } = [(ModelStore.StartMs, "")];

    /// <summary>The steps, and the writer's log.</summary>
    public List<string> Trace { get; } = [];

    public void Say(string text) => Trace.Add($"{TimeRange.FormatExactly(NowMs)} {text}");

    /// <summary>The number of log lines with an event id.</summary>
    public int Count(int id) => Trace.Count(line => line.Contains($"[{id}]", StringComparison.Ordinal));

    public void Start(long clockErrorMs = 0, string node = "n1")
    {
        Say($"{node} starts, with a clock that is wrong by {clockErrorMs / Day} days");
        (VirtualTime.Clock clock, ModelNode store) = (new(Time, clockErrorMs), new(Cluster, node));
        TimedStorage storage = new(() => new Bucket(this, clock, () => Trouble) { DelayMs = 30 }, "the bucket", clock);
        _processes[node] = (clock, Writer = new(new ArchiveSite(store, Options, storage, clock, this)));
        Cluster.Stamper = new(clock, entry => Task.FromResult(Cluster.Apply(entry)));
        Cluster.Throttle = new(clock);
        _ = Writer.RunAsync(CancellationToken.None);
        _ = GuardAsync(new TailGuard(store, Writer.Site, this));

        async Task GuardAsync(TailGuard guard)
        {
            while (true) await Task.Delay(await guard.CheckAsync(default), clock);
        }
    }

    public void Kill(string node = "n1")
    {
        Say($"the process of {node} ends");
        _processes[node].Clock.IsKilled = true;
        _processes.Remove(node);
        if (Cluster.Voters > 1) Cluster.Running.Remove(node);
        Cluster.Stamper =
            _processes.Count == 0 ? null : new(_processes.Values.First().Clock, entry => Task.FromResult(Cluster.Apply(entry)));
    }

    /// <summary>Stops gracefully, in the order of <see cref="ArchiveService"/>.</summary>
    /// <returns>The warning that writes are missing; null if there is none.</returns>
    public async Task<string?> StopAsync(string node = "n1")
    {
        (int lines, ArchiveWriter writer) = (Trace.Count, _processes[node].Writer);
        Cluster.Running = [.. Cluster.Running.OrderBy(name => name == node)];
        ArchiveDrain? drain = await writer.FinishAsync(default) ? null : new(writer.Site);
        if (drain is not null) await drain.WaitAsync(mayWait: true, default);
        Kill(node);
        if (drain is not null) await drain.ReportAsync();
        return Trace.Skip(lines).FirstOrDefault(static line => line.Contains("[9407]", StringComparison.Ordinal));
    }

    /// <summary>Changes a plain key, a part of a grain's state, or a key that the archive omits.</summary>
    public void Write()
    {
        (string key, string text) = (Random.Next(3) == 0 ? Part() : $"k{Random.Next(6)}", Random.GetHexString(3));
        int choice = Random.Next(10);
        if (choice == 0) Cluster.Write("$mr/job", (OperationKind)Random.Next(1, 4), text);
        if (choice == 1) Cluster.Write(key, OperationKind.PutExpiring, text, Random.Next(1, 9) * Second);
        else if (choice < 5) Cluster.Patch(key, key[0] == '$' ? Part() : key, text);
        else Cluster.Write(key, (OperationKind)Random.Next(1, 4), text);
        Cluster.Pass(Second);
        Remember();

        string Part() => $"$grains/{{s/g}}/{Random.Next(3)}";
    }

    public void Remember() => History.Add((NowMs, Cluster.Content));

    /// <summary>Writes about once a second.</summary>
    public async Task WorkAsync(long timeMs)
    {
        for (long endMs = NowMs + timeMs; NowMs < endMs; await WaitAsync(Random.Next(2_000))) Write();
    }

    public Task WaitAsync(long timeMs) => Task.Delay(TimeSpan.FromMilliseconds(timeMs), _clock);

    /// <summary>Lets a long time pass, in large steps.</summary>
    public async Task RestAsync(long timeMs)
    {
        IsResting = true;
        await WaitAsync(5 * Second);
        Time.StepMs = Math.Clamp(timeMs / 100, 1, 20 * Minute);
        await WaitAsync(timeMs);
        (Time.StepMs, IsResting) = (1, false);
        await WaitAsync(5 * Second);
    }

    /// <summary>Opens the archive as the CLI does.</summary>
    public OpenArchive Open(string? key = null, Func<Trouble>? trouble = null) => new(
        "/archive", new ArchiveKeys(key ?? Options.Key), _clock,
        new TimedStorage(() => new Bucket(this, _clock, trouble ?? (static () => Trouble.None)), "the bucket", _clock));

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        Say($"  [{eventId.Id}] {formatter(state, exception)} {exception}");

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;
}
