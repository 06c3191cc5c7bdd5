using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Tests.Shared;

namespace Quorleans.Client.Tests.States.Databases;

/// <summary>An application follows <c>docs/migrating.md</c> to Quorleans and back. QUORLEANS_MIGRATION_STATES sets its size.</summary>
public sealed class MigrationTests(ITestOutputHelper output)
{
    private static readonly int States = Environment.GetEnvironmentVariable("QUORLEANS_MIGRATION_STATES") is { } states
        ? int.Parse(states, CultureInfo.InvariantCulture)
        : Depth.Of(100_000);

    private static readonly int Reminders = Math.Max(10, States / 100);
    private static readonly long[] Accounts = [0, 42, -1, long.MinValue];
    private readonly DateTime _due = DateTime.UtcNow.Date.AddDays(20);
    private readonly Stopwatch _clock = Stopwatch.StartNew();

    [Fact, Slow]
    public Task Application_OnRedis_MovesWithEqualStates_AndBack() => MoveAsync<RedisServer>("--state", "basket");

    [Fact, Slow]
    public Task Application_OnPostgres_MovesWithEqualStates_AndBack() => MoveAsync<PostgresServer>(
        "--map", "basket=basket:string", "--map", "order=order:guid", "--map", "stock=stock:integer", "--map", "state=account:integer");

    private static (string Name, GrainId Grain) StateOf(int number)
    {
        Guid guid = new(number, 1, -2, 3, 4, 5, 6, 7, 8, 9, 250);
        (string name, IdSpan key) = (number % 6) switch
        {
            0 => ("basket", IdSpan.Create($"user {number}")),
            1 => ("basket", IdSpan.Create($"zoë/[{number}]+x/*")),
            2 => ("order", GrainIdKeyExtensions.CreateGuidKey(number == 2 ? Guid.Empty : guid)),
            3 => ("order", GrainIdKeyExtensions.CreateGuidKey(number == 3 ? Guid.Empty : guid, "west+1")),
            4 => ("stock", GrainIdKeyExtensions.CreateIntegerKey(100 - number)),
            _ => ("stock", GrainIdKeyExtensions.CreateIntegerKey(5 - number, "west")),
        };
        return (name, GrainId.Create(GrainType.Create(name), key));
    }

    private static Task ForAsync(int count, Func<int, Task> action) =>
        Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 256 }, async (number, _) => await action(number));

    private static async Task<string[]> ListAsync(IReminderTable table) =>
    [
        .. (await table.ReadRows(0, 0)).Reminders
            .Select(static one => $"{one.GrainId} {one.ReminderName} {one.StartAt:O} {one.Period}").Order(StringComparer.Ordinal),
    ];

    private async Task MoveAsync<TServer>(params string[] flags) where TServer : DatabaseServer, new()
    {
        await using TServer database = await DatabaseServer.StartAsync<TServer>();
        await using OldApplication old = await OldApplication.StartAsync(database);
        await ForAsync(States, number =>
            (number % 5 == 0 ? old.Binary : old.Json).CreateAsync(StateOf(number).Name, StateOf(number).Grain, Basket.Of(number)));
        await ForAsync(Reminders, number => old.Reminders.UpsertRow(ReminderOf(number)));
        foreach (long key in Accounts) await old.Json.CreateAsync("state", AccountGrain.IdOf(key), new Account { Balance = 10 });
        await old.Json.ReplaceAsync<Account>("state", AccountGrain.IdOf(-1), null);
        Done("filled");

        await using NewApplication application = new();
        await application.DeployAsync(static silo => silo.UseQuorleans());
        Done("started");
        Ran import = await application.RunAsync(
            ["grains", "import", database.Option, database.PatientConnection, "--service", "shop", .. flags]);
        int states = States + Accounts.Length;
        Assert.Equal(
            $"ok, {states} states and {Reminders} reminders: {states + Reminders} written, 0 already equal, 0 skipped\n",
                import.Succeeds().Out);
        Done("imported");

        await ForAsync(States, async number =>
        {
            GrainState<Basket> read = await application.Storage.ReadAsync<Basket>(StateOf(number).Name, StateOf(number).Grain);
            Assert.True(read.RecordExists && read.State!.IsEqualTo(Basket.Of(number)), $"{StateOf(number)} differs");
        });
        IReminderTable reminders = application.Services.GetRequiredService<IReminderTable>();
        Assert.Equal(Reminders, (await ListAsync(reminders)).Length);
        Assert.Equal(await ListAsync(old.Reminders), await ListAsync(reminders));
        Assert.Equal((long[])[10, 10, 0, 10], await Task.WhenAll(Accounts.Select(key => application.Account(key).Add(0))));
        Done("compared");

        await GoBackAsync(application, database, old);
        Done("went back");
    }

    private async Task GoBackAsync(NewApplication application, DatabaseServer database, OldApplication old)
    {
        await application.Account(42).Add(5);
        await application.Account(7).Add(7);
        await application.Account(0).Close();
        IReminderTable table = application.Services.GetRequiredService<IReminderTable>();
        ReminderEntry first = (await table.ReadRow(ReminderOf(0).GrainId, ReminderOf(0).ReminderName))!;
        Assert.True(await table.RemoveRow(first.GrainId, first.ReminderName, first.ETag!));
        await table.UpsertRow(ReminderOf(Reminders));
        string[] reminders = await ListAsync(table);

        await application.DeployAsync(silo =>
        {
            database.AddStorage(silo, "old");
            database.AddReminders(silo);
            silo.UseQuorleans();
            silo.AddQuorleansGrainStorageAsDefault(static options => options.MigrateFrom("old", mirrorWrites: true));
            silo.AddStartupTask(static async (services, cancellationToken) =>
            {
                await QuorleansMigration.CopyStatesBackAsync<Account>(services, "account", "state", cancellationToken: cancellationToken);
                await QuorleansMigration.CopyRemindersBackAsync(services, cancellationToken);
            });
        });
        Assert.Equal(reminders, await ListAsync(old.Reminders));
        Assert.Equal((long?[])[15, 7, null, 10], await BalancesAsync(42, 7, 0, long.MinValue));

        await old.Json.CreateAsync("state", AccountGrain.IdOf(8), new Account { Balance = 8 });
        Assert.Equal(9, await application.Account(8).Add(1));
        await application.Account(42).Close();
        await application.Account(0).Add(3);
        Assert.Equal((long?[])[9, null, 3], await BalancesAsync(8, 42, 0));

        Task<long?[]> BalancesAsync(params long[] keys) => Task.WhenAll(keys.Select(async key =>
            await old.Json.ReadAsync<Account>("state", AccountGrain.IdOf(key)) is { RecordExists: true } read ? read.State!.Balance : (
                long?)null));
    }

    private ReminderEntry ReminderOf(int number) => new()
    {
        GrainId = StateOf(number).Grain, ReminderName = $"care \"é\"/{number % 2}", StartAt = _due.AddMilliseconds(number),
        Period = TimeSpan.FromHours(1 + number),
    };

    private void Done(string step)
    {
        output.WriteLine($"{step}: {_clock.Elapsed.TotalSeconds:F1} s");
        _clock.Restart();
    }
}
