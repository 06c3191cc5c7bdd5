using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Grains.Raft;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.Client.Tests.States;

/// <summary>
/// An application after a restart, with over three times more data than its cache holds. Each test has its own keys, and checks by the
/// node's counters that they came from the disk.
/// </summary>
[Slow]
public sealed class ColdApplicationTests(ColdApplicationTests.Application app) : IClassFixture<ColdApplicationTests.Application>
{
    private const int Count = 40, ValueBytes = 16_000, Fillers = 2_500;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static IEnumerable<int> Numbers => Enumerable.Range(0, Count);

    [Fact]
    public async Task GrainStates_AreReadAndWritten()
    {
        long before = app.ColdReads.Keys;
        foreach (int i in Numbers)
        {
            GrainState<string> state = await ReadAsync(Grain("read", i));
            Assert.Equal(Value(i), state.State);
            await app.Storage.WriteStateAsync("text", Grain("read", i), state);
        }

        Assert.InRange(app.ColdReads.Keys - before, Count, long.MaxValue);
    }

    [Fact]
    public async Task Reminders_AreListedReadAndRemoved()
    {
        (long keys, long blocks) = (app.ColdReads.Keys, app.BlockLookups);
        Assert.Equal(Count, (await app.Reminders.ReadRows(0, 0)).Reminders.Count);
        Assert.InRange(app.BlockLookups - blocks, 1, long.MaxValue);
        foreach (int i in Numbers)
        {
            ReminderEntry? entry = await app.Reminders.ReadRow(Grain("reminded", i), "care");
            Assert.Equal(TimeSpan.FromDays(i + 1), entry!.Period);
            Assert.True(await app.Reminders.RemoveRow(entry.GrainId, "care", entry.ETag!));
        }

        Assert.InRange(app.ColdReads.Keys - keys, Count, long.MaxValue);
        Assert.Empty((await app.Reminders.ReadRows(0, 0)).Reminders);
    }

    [Fact]
    public async Task Backup_IsRestored()
    {
        string file = app.PathOf("cold.qbackup");
        await RunColdAsync(Fillers / 2, "backup", file);
        GrainState<string> state = await ReadAsync(Grain("saved", 0));
        state.State = "changed";
        await app.Storage.WriteStateAsync("text", Grain("saved", 0), state);
        (await app.RunAsync("restore", file, "--grain", "saved/0", "--overwrite")).Succeeds();
        Assert.Equal(Value(0), (await ReadAsync(Grain("saved", 0))).State);

        long before = app.ColdReads.Keys;
        (await app.RunAsync("restore", file, "--prefix", "copy/")).Succeeds();
        Assert.InRange(app.ColdReads.Keys - before, Fillers / 2, long.MaxValue);
        Ran copy = await RunColdAsync(Fillers / 2, "export", "--prefix", "copy/a/");
        Assert.Equal(Enumerable.Range(0, Fillers).Select(Value), copy.Json.Select(static line => line.GetProperty("value").GetString()));
    }

    [Fact]
    public async Task Export_WritesTheKeysOfItsPrefix()
    {
        Ran lines = await RunColdAsync(Count, "export", "--prefix", "export/");
        Assert.Equal(
            Numbers.Select(static i => ((string?)Key("export/", i), (string?)Value(i))).Prepend(("export/", "first")),
            lines.Json.Select(static line => (line.GetProperty("key").GetString(), line.GetProperty("value").GetString())));
    }

    [Fact]
    public async Task Count_TakesSeveralCalls_AndLeavesOutReservedKeys()
    {
        long before = app.BlockLookups;
        Assert.Equal($"{Fillers + 1}\n", (await app.RunAsync("scan", "--count", "--to", "b")).Succeeds().Out);
        Assert.InRange(app.BlockLookups - before, 1, long.MaxValue);
    }

    [Theory]
    [InlineData("kv:input/")]
    [InlineData("grains:input")]
    public async Task Job_ReadsItsInputFromTheStore(string input)
    {
        string output = app.PathOf(input[..2]);
        await RunColdAsync(
            Count, "mr", "run", "--app", "grep", "--arg", "pattern=value", "--reducers", "1", "--input", input, "--output", output);
        string found = await File.ReadAllTextAsync(Path.Combine(output, "mr-out-0"), Cancel);
        Assert.All(Numbers, i => Assert.Contains(Value(i), found, StringComparison.Ordinal));
    }

    private static GrainId Grain(string type, int i) => GrainId.Create(type, i.ToString(CultureInfo.InvariantCulture));

    private static string Key(string prefix, int i) => string.Create(CultureInfo.InvariantCulture, $"{prefix}{i:0000}");

    // Runs are compressed, so only random bytes are sure to take their size on the disk.
    private static string Value(int i)
    {
        byte[] bytes = new byte[ValueBytes];
        new Random(i).NextBytes(bytes);
        return Key("value", i) + Convert.ToBase64String(bytes);
    }

    private async Task<GrainState<string>> ReadAsync(GrainId grain)
    {
        GrainState<string> state = new("");
        await app.Storage.ReadStateAsync("text", grain, state);
        return state;
    }

    /// <summary>Runs a command that must read a number of values from the disk.</summary>
    private async Task<Ran> RunColdAsync(int values, params string[] args)
    {
        long before = app.ColdReads.Bytes;
        Ran ran = (await app.RunAsync(args)).Succeeds();
        Assert.InRange(app.ColdReads.Bytes - before, (long)values * ValueBytes, long.MaxValue);
        return ran;
    }

    /// <summary>One silo with the least memory budget, and one connection of the console.</summary>
    public sealed class Application : IAsyncLifetime
    {
        private readonly ApplicationSilos _silos = new(1);
        private readonly SharedConnector _connector = new(new OrleansConnector());

        public IGrainStorage Storage => _silos.ServicesOf(0).GetRequiredService<IGrainStorage>();

        public IReminderTable Reminders => _silos.ServicesOf(0).GetRequiredService<IReminderTable>();

        public (long Keys, long Bytes) ColdReads => _silos.ServicesOf(0).GetRequiredService<NodeService>().ColdReads;

        /// <summary>Rises with each scan of runs, also if an earlier scan has left their blocks in the cache.</summary>
        public long BlockLookups => _silos.ServicesOf(0).GetRequiredService<NodeService>().BlockLookups;

        public string PathOf(string name) => Path.Combine(_silos.Folder, name);

        public async ValueTask InitializeAsync()
        {
            await StartAsync();
            await Task.WhenAll(Numbers.Select(WriteAsync));
            foreach (string key in (string[])["$price", "export.", "export/", "export0"]) await PutAsync(key, "first");

            // The cache cannot hold these changes, so checkpoints follow all earlier writes, and the restart replays none of those.
            foreach (int[] keys in Enumerable.Range(0, Fillers).Chunk(50))
                await Task.WhenAll(keys.Select(i => PutAsync(Key("a/", i), Value(i))));
            await _silos.StopAsync(0);
            await StartAsync();
        }

        public async ValueTask DisposeAsync()
        {
            await _connector.DisposeAsync();
            await _silos.DisposeAsync();
        }

        internal Task<Ran> RunAsync(params string[] args) =>
            Ran.OfAsync(_connector, [.. args, "--gateway", _silos.Gateway, "--timeout", "120"]);

        private async Task WriteAsync(int i)
        {
            foreach (string type in (string[])["read", "saved", "input"])
                await Storage.WriteStateAsync("text", Grain(type, i), new GrainState<string>(Value(i)));
            foreach (string prefix in (string[])["export/", "input/"]) await PutAsync(Key(prefix, i), Value(i));
            await Reminders.UpsertRow(new ReminderEntry
            {
                GrainId = Grain("reminded", i), ReminderName = "care", Period = TimeSpan.FromDays(i + 1),
                StartAt = DateTime.UtcNow.AddDays(1),
            });
        }

        // The node is busy while a checkpoint is late.
        private Task<TimeSpan> PutAsync(string key, string value) => Eventually.Holds($"{key} is written", async () =>
        {
            await _silos.ServicesOf(0).GetRequiredService<IClerk>().PutAsync(key, value);
            return true;
        }, Expected.NoResponse);

        private Task StartAsync() => _silos.DeployAsync(0, static silo =>
            silo.UseQuorleans(static options => (options.MapReduce, options.MemoryBudgetBytes) = (new MapReduceOptions(), 16 << 20)));
    }
}
