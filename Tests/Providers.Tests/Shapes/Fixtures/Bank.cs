// The application of DeploymentTests. SECOND renames a member and adds two. BAD loses a member and a grain class.
using System.Diagnostics;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Hosting;
using Orleans.Storage;
using Orleans.Streams;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.UseOrleans(silo => silo.UseQuorleans().AddQuorleansStreams("events"));
WebApplication app = builder.Build();
if (app.Configuration["check"] is { } source)
{
    Stopwatch time = Stopwatch.StartNew();
    Console.WriteLine(System.IO.Path.IsPathRooted(source)
        ? await app.CheckClassesAgainstArchiveAsync(new(source))
        : await app.CheckClassesAgainstClusterAsync(source, cluster => cluster.Secret = app.Configuration["secret"]));
    Process own = Process.GetCurrentProcess();
    Console.WriteLine(
        $"{time.Elapsed.TotalSeconds:F1} s, {own.TotalProcessorTime.TotalSeconds:F1} s of CPU, {own.PeakWorkingSet64 >> 20} MiB");
    return;
}

IGrainFactory grains = app.Services.GetRequiredService<IGrainFactory>();
app.MapGet("/silos", async () => (await grains.GetGrain<IManagementGrain>(0).GetHosts(onlyActive: true)).Count);
app.MapGet("/stop", () => app.Lifetime.StopApplication());
app.MapGet("/add/{key}/{number}", (long key, int number) => grains.GetGrain<IAccount>(key).Add(number));
app.MapGet("/show/{key}", (long key) => grains.GetGrain<IAccount>(key).Show());
app.MapGet("/fill/{type}/{count}", (IGrainStorage storage, string type, int count) => Parallel.ForAsync(
    0, count, new ParallelOptions { MaxDegreeOfParallelism = 500 }, async (i, _) => await storage.WriteStateAsync(
        "state", GrainId.Create(type, $"{i + 1000:X}"), new GrainState<Account>(new Account().Add(i).Add(i + 1)))));
app.Run();

public interface IAccount : IGrainWithIntegerKey
{
    /// <summary>Returns the marks that this build has stored.</summary>
    Task<string> Add(int number);

    Task<string> Show();
}

public sealed class AccountGrain([PersistentState("state")] IPersistentState<Account> account) : Grain, IAccount
{
    public async Task<string> Add(int number)
    {
        // The next activation may be on a silo of the other build.
        if (number % 3 == 0) DeactivateOnIdle();
        account.State = account.State.Add(number) with { Self = this.AsReference<IAccount>() };
        if (number % 2 == 0) account.AddToOutbox(this.GetStreamProvider("events").GetStream<int>("added", "all"), number);
        await account.WriteStateAsync();
        return new Account().Add(number).ToString();
    }

    public Task<string> Show() => Task.FromResult(account.State.ToString());
}

#if !BAD
public sealed class LoanGrain : Grain<Account>, IGrainWithIntegerKey;
#endif

[GenerateSerializer]
public sealed record Account
{
    [Id(9)] public IAccount Self { get; init; }
#if FIRST
    [Id(0)] public ImmutableList<Entry> Credits { get; init; } = [];

    public Account Add(int number) => this with { Credits = Credits.Add(new(number)) };

    public override string ToString() => string.Join(' ', Credits.Select(entry => entry.Number));

    [GenerateSerializer] public sealed record Entry(int Number);
#elif SECOND
    [Id(0)] public ImmutableList<Entry> Entries { get; init; } = [];
    [Id(1)] public string Log { get; init; } = "";

    public Account Add(int number) => this with { Entries = Entries.Add(new(number, $"note{number}")), Log = $"{Log} log{number}" };

    public override string ToString() => string.Join(' ', Entries.Select(entry => $"{entry.Number} {entry.Note}")) + Log;

    [GenerateSerializer] public sealed record Entry(int Number, string Note = "none");
#else
    [Id(1)] public string Log { get; init; } = "";

    public Account Add(int number) => this;
#endif
}
