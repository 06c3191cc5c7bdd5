using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Orleans.LeaseProviders;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers;
using Quorleans.Providers.Streams.Subscribers;
using Quorleans.Tests.Shared;

namespace Quorleans.Archive.Tests.Families;

/// <summary>The archive and a backup of a <see cref="Bank"/> that has used every provider. Events wait for its stopped worker.</summary>
public sealed class SavedBank : IAsyncLifetime
{
    private static readonly TimeSpan Term = TimeSpan.FromMinutes(50);
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private string _secret = "";

    public SavedBank() => Original = new(_folder.Path, "original") { HasArchive = true };

    /// <summary>The application, restarted on its own disk.</summary>
    internal Bank Original { get; }

    internal string Backup => Path.Combine(_folder.Path, "backup");

    internal string Point { get; private set; } = "";

    /// <summary>A point without the copy of the subscribers, as 0.8 wrote it.</summary>
    internal string EarlierPoint { get; private set; } = "";

    /// <summary>The reserved keys in the store when it was saved.</summary>
    internal ILookup<KeyFamily, ScanItem> Keys { get; private set; } = null!;

    /// <summary>The result of <see cref="DescribeAsync"/> after a restart.</summary>
    internal string[] AfterRestart { get; private set; } = [];

    public async ValueTask InitializeAsync()
    {
        await Original.StartAsync(0, SiloKind.Web);
        await Original.StartAsync(1, SiloKind.Worker);
        await new SiloRecords(Original.Store, "default/bank").WatchAsync(default).FirstAsync(static all => all.Count == 2);
        await UseProvidersAsync();
        await Original.App.Silos.StopAsync(1);
        await Original.Money("payer/ann").PayAsync(Bank.Streams, "shop", 50);
        await Original.Stream<string>(Bank.Streams, MailerGrain.Mails, "ann").OnNextAsync("receipt");
        await Original.App.Silos.LogsAsync("wait for the grain class 'mailer'");
        await SaveAsync();

        await Original.StartAsync(0, SiloKind.Web);
        await Original.StartAsync(1, SiloKind.Worker);
        AfterRestart = await DescribeAsync(Original);
    }

    public async ValueTask DisposeAsync()
    {
        await Original.DisposeAsync();
        _folder.Dispose();
    }

    internal Bank CreateEmpty() => new(_folder.Path, Guid.NewGuid().ToString("N"));

    /// <summary>Waits for the events, and asks each provider for its data as the application would.</summary>
    internal async Task<string[]> DescribeAsync(Bank bank)
    {
        await bank.DrainAsync(Bank.Streams);
        await bank.AwaitPromiseAsync("landlord", Term);
        GrainStates states = bank.Services.GetRequiredService<GrainStates>();
        await states.WaitForIndexAsync(RestoredShop.ByMail);
        return
        [
            $"payer {await bank.Money("payer/ann").ReadAsync()}",
            $"till {await bank.Money("till/shop").ReadAsync()}",
            $"timed {await bank.Money("till/landlord").ReadAsync()}",
            $"reminder {(await bank.App.Note("ann").ListRemindersAsync()).Single()}",
            $"index {await states.FindAllAsync(RestoredShop.ByMail, "ann@shop").SingleAsync()}",
            $"cart {await bank.Text("cart/ann").ReadAsync()}",
            $"cache {await bank.Services.GetRequiredService<IDistributedCache>().GetStringAsync("page")}",
            $"protected {bank.Services.GetDataProtector("cookies").Unprotect(_secret)}",
            $"lease {await AcquireAsync(bank)}",
            $"mailed {await bank.Store.GetStringAsync("mailed")}",
        ];
    }

    private static async Task<ResponseCode> AcquireAsync(Bank bank) =>
        (await bank.Services.GetRequiredService<ILeaseProvider>().Acquire("doors", [new("vault", TimeSpan.FromHours(1))]))[0].StatusCode;

    private async Task UseProvidersAsync()
    {
        await Original.Money("payer/ann").PayAsync(Bank.Streams, "shop", 10);
        await Original.Money("payer/ann").PromiseAsync("landlord", 7, DateTimeOffset.UtcNow + Term);
        await Original.App.Note("ann").RemindAsync("interest");
        await Original.Text("user/ann").WriteAsync("ann@shop");
        await Original.Text("cart/ann").WriteAsync("tea");
        await Original.Services.GetRequiredService<IDistributedCache>().SetStringAsync("page", "html");
        _secret = Original.Services.GetDataProtector("cookies").Protect("ann");
        await AcquireAsync(Original);
        await Original.DrainAsync(Bank.Streams);
    }

    private async Task SaveAsync()
    {
        SubscriberCopy copy = new(Original.Store, "default/bank");
        await Eventually.Holds("the copy has the worker", async () => (await copy.ReadAsync(default))?.Classes.ContainsKey("till") == true);

        // These keys exist only for moments, or belong to tools. Every other family must get its keys from a provider.
        KeyFamily[] others =
        [
            KeyFamilies.ImportMarks, KeyFamilies.IndexLocks, KeyFamilies.Outboxes, KeyFamilies.OutboxHolds, KeyFamilies.Jobs,
            KeyFamilies.JobList, KeyFamilies.BackupSchedule, KeyFamilies.Losses, KeyFamilies.Archive, KeyFamilies.Lifetimes,
            KeyFamilies.Indexes, KeyFamilies.Members,
        ];
        foreach (KeyFamily family in others) await Original.Store.PutAsync($"{family.Name}~example", "value");
        Keys = (await Original.ScanAsync(KeyRange.OfPrefix("$"u8))).ToLookup(static item => KeyFamilies.Of(item.Key.Span));
        Point = await Original.App.AwaitPointAsync();
        await Original.RunAsync($"backup {Backup}");
        await Original.Store.DeleteAsync(SubscriberCopy.KeyOf("default/bank"));
        EarlierPoint = await Original.App.AwaitPointAsync();
    }
}
