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
    private VirtualTime.Clock? _process;

    public World(int seed)
    {
        (Random, _clock, Cluster) = (new(seed), new(Time), new(Guid.NewGuid(), Time));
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

    public void Start(long clockErrorMs = 0)
    {
        Say($"start, with a clock that is wrong by {clockErrorMs / Day} days");
        VirtualTime.Clock clock = _process = new(Time, clockErrorMs);
        TimedStorage storage = new(() => new Bucket(this, clock, () => Trouble) { DelayMs = 30 }, "the bucket", clock);
        Cluster.Open();
        Writer = new(new ArchiveSite(Cluster, Options, storage, clock, this));
        _ = Writer.RunAsync(CancellationToken.None);
    }

    public void Kill()
    {
        Say("the process ends");
        _process!.IsKilled = true;
    }

    /// <summary>Stops gracefully.</summary>
    /// <returns>The warning that writes are missing; null if there is none.</returns>
    public async Task<string?> StopAsync()
    {
        int lines = Trace.Count;
        await Writer.FinishAsync(CancellationToken.None);
        Kill();
        return Trace.Skip(lines).FirstOrDefault(static line => line.Contains("[9407]", StringComparison.Ordinal));
    }

    public void Write()
    {
        Cluster.Write($"k{Random.Next(8)}", (ChangeKind)Random.Next(1, 4), Random.GetHexString(3));
        History.Add((NowMs, Cluster.Content));
    }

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
