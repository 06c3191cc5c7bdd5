using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Clerk;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

public interface ITracedGrain : IGrainWithStringKey
{
    Task Save();
}

public sealed class TracedGrain([PersistentState("state")] IPersistentState<List<int>> state) : Grain, ITracedGrain
{
    public Task Save() => state.WriteStateAsync();
}

/// <summary>Listeners see the whole process, so nothing runs beside these tests.</summary>
[CollectionDefinition(nameof(TelemetryTests), DisableParallelization = true)]
public sealed class TelemetryRunsAlone;

[Collection(nameof(TelemetryTests))]
[Slow]
public sealed class TelemetryTests(WebSilo shared) : IClassFixture<WebSilo>, IDisposable
{
    private const string Store = "Quorleans", Requests = "requests";
    private readonly ActivitySource _requests = new(Requests);
    private readonly ConcurrentQueue<Activity> _spans = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private IClerk Clerk => shared.App.Services.GetRequiredService<IClerk>();

    public void Dispose() => _requests.Dispose();

    [Fact]
    public async Task Operations_AreSpansOfTheRequest_WithoutKeysOrValues()
    {
        using ActivityListener listener = Listen(static name => name is Store or Requests);
        using Activity request = _requests.StartActivity("request")!;
        await Clerk.PutAsync("private-key", "private-value", Cancel);
        await Clerk.GetAsync("private-key", Cancel);
        await Clerk.ScanAsync(new ScanRequest { Prefix = "private"u8.ToArray() }, Cancel);
        await Clerk.TransactAsync(Txn.If().Then(Do.Put("private-key", "private-value")), Cancel);
        ClerkException failure =
            await Assert.ThrowsAsync<ClerkException>(() => Clerk.PutAsync("private-key"u8.ToArray(), new byte[2 << 20], Cancel));
        Assert.Same(request, Activity.Current);

        Activity[] spans = [.. _spans.Where(span => span.Parent == request)];
        Assert.Equal(["put", "get", "scan", "txn", "put"], spans.Select(static span => span.DisplayName));
        Assert.All(spans, static span =>
        {
            Assert.Equal((ActivityKind.Client, "quorleans"), (span.Kind, span.GetTagItem("db.system.name")));
            string text = $"{span.StatusDescription} {string.Join(' ', span.TagObjects)} {span.Events.Count()}";
            Assert.DoesNotContain("private", text, StringComparison.Ordinal);
        });
        Assert.Equal((ActivityStatusCode.Error, failure.Error.ToString()), (spans[^1].Status, spans[^1].GetTagItem("error.type")));
    }

    [Fact]
    public async Task BackgroundWork_JoinsNoTrace_AndBeginsNone()
    {
        using ActivityListener listener = Listen(static name => name is Store or Requests);
        FakeTimeProvider time = new();
        TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task poll;
        using (_requests.StartActivity("request"))
        {
            await using Lease lease = Clerk.StartLease(TimeSpan.FromHours(3), time);
            await lease.PutAsync("leased"u8.ToArray(), "1"u8.ToArray(), Cancel);
            using Measurements measurements = new();
            time.Advance(TimeSpan.FromHours(1));
            await Eventually.Holds("the lease is renewed", () => measurements.Has("quorleans.clerk.duration", "renew-lease"));
            poll = PollAsync();
        }

        ended.SetResult();
        await poll;
        Assert.DoesNotContain(_spans, static span => span.DisplayName is "renew-lease" or "get");

        async Task PollAsync()
        {
            await ended.Task;
            await Clerk.GetAsync("$reminders/any", Cancel);
        }
    }

    [Fact]
    public async Task Operation_IsNotWrapped_WithoutAListener()
    {
        await Clerk.GetAsync("a", Cancel);
        Assert.False(OperationTelemetry.IsObserved);
        using ActivityListener listener = Listen(static name => name is Store);
        Assert.True(OperationTelemetry.IsObserved);
    }

    // One test for all: to start the silos takes most of the time.
    [Fact]
    public async Task Cluster_TracesOnlyTheApplication_AndReportsMetricsAndBackups()
    {
        // Orleans traces its own calls and activations in other sources.
        using ActivityListener listener = Listen(static name =>
            name is Store or "Microsoft.Orleans.Application" or "System.Net.Http" or "Microsoft.AspNetCore");
        using Measurements measurements = new();
        using TestDirectory backups = TestDirectory.OnDisk();
        await using ApplicationSilos silos = new(3);
        await silos.StartAllAsync(options => options.Backup.Folder = backups.Path, static silo => silo.AddActivityPropagation());
        using (IHost client = await silos.StartClientAsync(static _ => { }, static client => client.AddActivityPropagation()))
        {
            IClerk clerk = client.Services.GetRequiredService<IClerk>();
            await clerk.PutAsync("a", "1", Cancel);
            await foreach (WatchEvent _ in clerk.Watch(new() { Key = "a"u8.ToArray(), Start = WatchStart.State }).WithCancellation(Cancel))
                break;
            await client.Services.GetRequiredService<IGrainFactory>().GetGrain<ITracedGrain>("one").Save();
            await Eventually.Holds("the client sees the backup", async () =>
                BackupAlarms.StatusOf(await ApplicationObserver.AssessAsync(client.Services)) is { File: not null });
            await client.StopAsync(Cancel);
        }

        await Eventually.Holds("a silo sees the backup", async () =>
            BackupAlarms.StatusOf(await ApplicationObserver.AssessAsync(silos.ServicesOf(1))) is { File: { } file } && File.Exists(file));
        Assert.Single(Directory.GetFiles(backups.Path));
        Assert.Equal(
            ["ITracedGrain/Save"],
            _spans.Where(static span => span.Source.Name != Store).Select(static span => span.DisplayName).Distinct());
        Assert.Equal(["capture", "put"], _spans.Where(static span => span.Source.Name == Store && span.ParentId is null)
            .Select(static span => span.DisplayName).Distinct().Order(StringComparer.Ordinal));
        Assert.Contains(_spans, span => span.Source.Name == Store && span.TraceId == _spans.First(IsSave).TraceId);

        Assert.True(measurements.Has("quorleans.clerk.duration", "put") && measurements.Has("quorleans.raft.batch_duration", "write"));
        await measurements.ShowsAsync("quorleans.raft.has_leader", "n2 g1", static value => value == 1);
        await measurements.ShowsAsync("quorleans.disk.free", "n2", static value => value > 0);
        await measurements.ShowsAsync("quorleans.disk.size", "n2", static value => value > 0);
        await measurements.ShowsAsync("quorleans.memory.budget", "n2", static value => value > 0);
        await measurements.ShowsAsync("quorleans.backup.age", "n2", static value => value > 0);
        await measurements.ShowsAsync("quorleans.backup.max_age", "n2", static value => value == 2 * 86_400);

        await silos.StopAsync(0);
        for (int i = 0; i < 5; i++) await silos.ClerkOf(1).PutAsync("a", "2", Cancel);
        await measurements.ShowsAsync("quorleans.raft.lag", "g1", static value => value >= 5);
        await silos.StopAsync(2);
        await measurements.ShowsAsync("quorleans.raft.has_leader", "n2 g1", static value => value == 0);

        static bool IsSave(Activity span) => span.DisplayName == "ITracedGrain/Save";
    }

    private ActivityListener Listen(Func<string, bool> listens)
    {
        ActivityListener listener = new()
        {
            ShouldListenTo = source => listens(source.Name),
            Sample = static (ref _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStarted = _spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        return listener;
    }

    /// <summary>The last value of each series in the store's meter.</summary>
    private sealed class Measurements : IDisposable
    {
        private readonly ConcurrentDictionary<(string Name, string Tags), double> _values = [];
        private readonly MeterListener _listener = new()
        {
            InstrumentPublished = static (instrument, self) =>
            {
                if (instrument.Meter.Name == Store) self.EnableMeasurementEvents(instrument);
            },
        };

        public Measurements()
        {
            _listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Add(instrument, value, tags));
            _listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) => Add(instrument, value, tags));
            _listener.Start();
        }

        public bool Has(string name, string tags) => Find(name, tags).Any();

        public Task<TimeSpan> ShowsAsync(string name, string tags, Func<double, bool> holds) => Eventually.Holds($"{name} of {tags}", () =>
        {
            _listener.RecordObservableInstruments();
            return Find(name, tags).Any(holds);
        });

        public void Dispose() => _listener.Dispose();

        private IEnumerable<double> Find(string name, string tags) =>
            from pair in _values where pair.Key.Name == name && pair.Key.Tags.EndsWith(tags, StringComparison.Ordinal) select pair.Value;

        private void Add(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags) =>
            _values[(instrument.Name, string.Join(' ', tags.ToArray().Select(static tag => tag.Value)))] = value;
    }
}
