using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.States;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Tests.Shared;

namespace Quorleans.Archive.Tests.Families;

/// <summary>Only a worker has the classes of the subscribers.</summary>
public enum SiloKind
{
    Web,
    Worker,
}

/// <summary>An application with every provider, and up to two silos. The first one stores the data.</summary>
internal sealed class Bank : IAsyncDisposable
{
    /// <summary>A stream provider with one queue. The second one deletes each event when it is delivered.</summary>
    public const string Streams = "bank", BriefStreams = "brief";

    private SiloKind _nextKind;

    public Bank(string root, string name) => App = new(2, root, name)
    {
        Extend = AddProviders,
        Configure = options =>
        {
            options.Nodes.RemoveAt(1);
            options.Autopilot.Enabled = false;
            if (!HasArchive) options.Archive = options.ArchiveKey = null;
        },
    };

    public ArchivedApplication App { get; }

    public bool HasArchive { get; set; }

    /// <summary>The application's clock, which decides whether a timed event is due.</summary>
    public JumpingClock Clock { get; } = new(TimeProvider.System);

    public IClerk Store => App.Clerk.ForSystemKeys();

    public IServiceProvider Services => App.Silos.ServicesOf(0);

    public Task StartAsync(int silo, SiloKind kind)
    {
        _nextKind = kind;
        return App.StartAsync(silo);
    }

    public IMoneyGrain Money(string name) => Services.GetRequiredService<IGrainFactory>().GetGrain<IMoneyGrain>(GrainId.Parse(name));

    public ITextGrain Text(string name) => Services.GetRequiredService<IGrainFactory>().GetGrain<ITextGrain>(GrainId.Parse(name));

    public IAsyncStream<T> Stream<T>(string provider, string space, string key) =>
        Services.GetRequiredKeyedService<IStreamProvider>(provider).GetStream<T>(space, key);

    public QueueOutbox QueueOf(string provider) => new StreamStore(Store, $"default/{provider}", 1, TimeProvider.System).Outboxes[0];

    public async Task<List<ScanItem>> ScanAsync(KeyRange range) =>
        await RangeReaders.Of(Store)(range, RangeReaders.All, default).ToListAsync();

    public Task DrainAsync(string provider) => Eventually.Holds($"{provider} has no backlog", async () =>
    {
        if ((await QueueOf(provider).ReadBacklogAsync([], default)).Entries > 0) return false;
        (_, QueuePosition delivered, QueuePosition end) = await QueueOf(provider).Log.ReadPositionsAsync(default);
        return delivered.Sequence == end.Sequence;
    });

    /// <summary>Sets the clock ahead until a till has got a timed payment.</summary>
    public async Task AwaitPromiseAsync(string till, TimeSpan ahead)
    {
        int before = await Money($"till/{till}").ReadAsync();
        Clock.Error = ahead;
        await Eventually.Holds("the timed event arrives", async () => await Money($"till/{till}").ReadAsync() != before);
        Clock.Error = TimeSpan.Zero;
        await DrainAsync(Streams);
    }

    public async Task<Printed> RunAsync(string line, int status = 0, string text = "") => (await App.RunAsync(line)).Expect(status, text);

    public ValueTask DisposeAsync() => App.DisposeAsync();

    private ISiloBuilder AddProviders(ISiloBuilder silo)
    {
        if (_nextKind == SiloKind.Web)
            silo.Services.PostConfigure<GrainTypeOptions>(types => types.Classes.ExceptWith([typeof(TillGrain), typeof(MailerGrain)]));

        // Orleans keeps the system's clock.
        silo.Services.AddSingleton<TimeProvider>(Clock);
        silo.Services.AddKeyedSingleton(KeyedService.AnyKey, TimeProvider.System);
        silo.Services.AddQuorleansDistributedCache().AddDataProtection().SetApplicationName("bank").PersistKeysToQuorleans();
        silo.AddQuorleansGrainStorageAsDefault(static options =>
        {
            options.DeleteStateOnClear = true;
            options.ExpireAfterByGrainType["cart"] = TimeSpan.FromDays(1);
        });
        silo.AddQuorleansStreams(Streams, static options => options.Queues = 1);
        silo.AddQuorleansStreams(BriefStreams, static options =>
        {
            options.Queues = 1;
            options.RetentionTime = TimeSpan.Zero;
        });
        return silo.UseQuorleansLeaseProvider().AddQuorleansIndex(RestoredShop.ByMail);
    }
}
