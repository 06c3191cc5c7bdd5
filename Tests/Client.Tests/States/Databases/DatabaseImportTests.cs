using Quorleans.Client.States;
using Quorleans.Client.States.Databases;

namespace Quorleans.Client.Tests.States.Databases;

/// <summary><c>grains import</c> from real servers that Orleans' providers have filled, into a store in memory.</summary>
public sealed class DatabaseImportTests : IDisposable
{
    private readonly GrainBench _store = new();

    [Fact, Slow]
    public Task Import_FromRedis_CanBeRepeated_AndKeepsNewerStates() => RepeatAsync<RedisServer>();

    [Fact, Slow]
    public Task Import_FromPostgres_CanBeRepeated_AndKeepsNewerStates() => RepeatAsync<PostgresServer>("--map", "cart=cart:string");

    [Fact, Slow]
    public async Task Redis_WithUnclearOrForeignKeys_AsksOrRefuses()
    {
        const string service = "a*[b]/c";
        await using RedisServer redis = await DatabaseServer.StartAsync<RedisServer>();
        (await ImportAsync(redis, "--service", "shop")).Fails(ExitCode.Usage, "is it the right database?");
        await using OldApplication old = await OldApplication.StartAsync(redis, service);
        await old.Json.CreateAsync("cart", GrainBench.Cart("west/ann"), 1);
        await old.Json.CreateAsync("v2/notes", GrainBench.Cart("ann"), 2);
        string[] services = ["--from-service", service, "--service", "shop"], all = [.. services, "--state", "cart", "--state", "v2/notes"];

        (await ImportAsync(redis, services)).Fails(ExitCode.Usage, "add --state 'cart' --state 'notes'; otherwise");
        await RequireEmptyAsync();
        (await ImportAsync(redis, all)).Succeeds();
        Assert.Equal(
            ("1", "2"), (await _store.ReadAsync(GrainBench.Cart("west/ann")), await _store.ReadAsync(GrainBench.Cart("ann"), "v2/notes")));

        await redis.ExecuteAsync("ZADD", service + "/reminders", 0, "noise");
        (await ImportAsync(redis, all)).Fails(ExitCode.Usage, "which is no reminder");
        (await ImportAsync(redis, [.. all, "--only", "states"])).Succeeds();
        await redis.ExecuteAsync("SET", service + "/state/cart/bob/cart", "noise");
        (await ImportAsync(redis, all)).Fails(ExitCode.Usage, "/state/cart/bob/cart\" is no hash");
    }

    [Fact, Slow]
    public async Task Postgres_WithUnclearRowsOrMissingTables_AsksOrRefuses()
    {
        await using PostgresServer postgres = await DatabaseServer.StartAsync<PostgresServer>();
        await using OldApplication old = await OldApplication.StartAsync(postgres);
        string[] keys = ["ann", "0+ann", "Ada", "007", "0123456789ABCDEF0123456789ABCDEF", "00000000000000000000000000000000+ann", "bee+"];
        foreach (string key in keys) await old.Json.CreateAsync("state", GrainBench.Cart(key), new Basket { Owner = key });
        await old.Json.CreateAsync("state", AccountGrain.IdOf(42), new Account { Balance = 1 });
        await File.WriteAllLinesAsync(_store.PathOf("keys"), keys, TestContext.Current.CancellationToken);
        string carts = $"state@{typeof(Basket).FullName}", accounts = $"state@{typeof(Account).FullName}";
        string[] maps = ["--service", "shop", "--map", $"{carts}=cart:string", "--map", $"{accounts}=account:integer"];
        string[] all = [.. maps, "--keys", _store.PathOf("keys")];

        (await ImportAsync(postgres, "--service", "shop"))
            .Fails(ExitCode.Usage, $"Add --map '{accounts}=TYPE:integer' --map '{carts}=TYPE:string', with");
        (await ImportAsync(postgres, "--service", "shop", "--map", "state=cart:lower")).Fails(ExitCode.Usage, "have several classes");
        (await ImportAsync(postgres, maps)).Fails(ExitCode.Usage, "without its case and leading zeros");
        await RequireEmptyAsync();
        Assert.StartsWith("ok, 8 states", (await ImportAsync(postgres, all)).Succeeds().Out, StringComparison.Ordinal);
        foreach (string key in keys) Assert.Contains(
            $"\"{key}\"", await _store.ReadAsync(GrainBench.Cart(key), "state"), StringComparison.Ordinal);
        Assert.NotNull(await _store.ReadAsync(AccountGrain.IdOf(42), "state"));

        await postgres.ExecuteAsync("DROP TABLE OrleansRemindersTable");
        (await ImportAsync(postgres, all)).Fails(ExitCode.Usage, "has no table OrleansRemindersTable; add --only states");
        (await ImportAsync(postgres, [.. all, "--only", "states"])).Succeeds();
        await postgres.ExecuteAsync("INSERT INTO OrleansStorage SELECT * FROM OrleansStorage WHERE GrainIdN1 = 42");
        (await ImportAsync(postgres, [.. all, "--only", "states"])).Fails(
            ExitCode.Usage, "has 2 rows for the state \"state\" of the key \"2A\"");
        await postgres.ExecuteAsync("DROP TABLE OrleansStorage");
        (await ImportAsync(postgres, all)).Fails(ExitCode.Usage, "has neither the table");
    }

    [Fact, Slow]
    public async Task Redis_ThatDropsTheConnection_IsNotTakenAsComplete()
    {
        await using RedisServer redis = await DatabaseServer.StartAsync<RedisServer>();
        await HalfReadAsync(
            redis, selection => new RedisSource(redis.PatientConnection, selection, new([])), () =>
                redis.ExecuteAsync("CLIENT", "KILL", "TYPE", "normal"));
    }

    [Fact, Slow]
    public async Task Postgres_ThatStops_IsNotTakenAsComplete()
    {
        await using PostgresServer postgres = await DatabaseServer.StartAsync<PostgresServer>();
        await HalfReadAsync(
            postgres, selection => new PostgresSource(postgres.Connection, selection, new([StateMap.Parse("cart=cart:string")], [])),
            postgres.StopAsync);
    }

    [Theory]
    [InlineData("connection string", "--redis", "redis://:hunter2@127.0.0.1")]
    [InlineData("connection string", "--redis", "127.0.0.1;password=hunter2")]
    [InlineData("connection string", "--redis", "password=hunter2")]
    [InlineData("connection string", "--postgres", "postgres://shop:hunter2@127.0.0.1/shop")]
    [InlineData("connection string", "--postgres", "Host=127.0.0.1,Password=hunter2")]
    [InlineData("is not set", "--postgres", "env:Password=hunter2")]
    [InlineData("is not STATE=TYPE:KEYS", "--postgres", "Password=hunter2", "--map", "cart=TYPE:string")]
    [InlineData("one source", "file", "--redis", "password=hunter2")]
    [InlineData("--map needs --postgres", "--redis", "password=hunter2", "--map", "cart=skip")]
    [InlineData("--only needs --redis or --postgres", "file", "--only", "states")]
    public async Task CommandLine_ThatIsWrong_IsRefusedWithoutItsPassword(string message, params string[] args)
    {
        Ran ran = await _store.RunAsync(["grains", "import", .. args]);

        Assert.Equal(ExitCode.Usage, ran.Status);
        Assert.Contains(message, ran.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", ran.Error + ran.Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Multiplexing=true")]
    [InlineData("write coalescing buffer threshold bytes=2000")]
    [InlineData("WriteCoalescingBufferThresholdBytes=2000")]
    public void ConnectionString_WithASettingOfNpgsql10_IsAccepted(string setting)
    {
        PostgresSource source = new($"Host=127.0.0.1;{setting};Database='a;b'", new("shop", GrainBench.Shop, 1), new([], []));

        Assert.Equal("PostgreSQL at 127.0.0.1 (database a;b)", source.Name);
    }

    public void Dispose() => _store.Dispose();

    private static async Task HalfReadAsync(DatabaseServer server, Func<DatabaseSelection, IImportSource> open, Func<Task> interrupt)
    {
        await using (OldApplication old = await OldApplication.StartAsync(server))
            await Parallel.ForAsync(0, 1100, async (number, _) =>
                await old.Json.CreateAsync("cart", GrainBench.Cart($"user {number}"), number));
        await using IAsyncEnumerator<GrainItem> items = open(new("shop", GrainBench.Shop, 1)).ReadAsync(default).GetAsyncEnumerator();
        Assert.True(await items.MoveNextAsync());

        await interrupt();

        ClientException failure = await Assert.ThrowsAsync<ClientException>(async () =>
        {
            while (await items.MoveNextAsync()) Assert.NotNull(items.Current);
        });
        Assert.Contains(" failed after ", failure.Message, StringComparison.Ordinal);
    }

    private async Task RepeatAsync<TServer>(params string[] flags) where TServer : DatabaseServer, new()
    {
        await using TServer server = await DatabaseServer.StartAsync<TServer>();
        string[] keys = ["same", "source", "store", "cleared", "purged", "gone"], shop = ["--service", "shop", .. flags];
        await using (OldApplication old = await OldApplication.StartAsync(server))
        {
            foreach (string key in keys) await old.Json.CreateAsync("cart", GrainBench.Cart(key), "first");
            await old.Reminders.UpsertRow(GrainBench.Reminder(GrainBench.Cart("same")));
            (await ImportAsync(server, flags)).Fails(ExitCode.Usage, "add --service with the application's ServiceId");
            (await ImportAsync(server, ["--service", "Shop", .. flags])).Fails(
                ExitCode.Usage, "nothing of the ServiceId \"Shop\"; it has \"shop\"");
            Ran refused = await _store.RunAsync(["grains", "import", server.Option, server.Connection.Replace("server", "other"), .. shop]);
            refused.Fails(ExitCode.Error, "cannot be read: ");
            Assert.DoesNotContain("password-of", refused.Error, StringComparison.Ordinal);
            (await ImportAsync(server, [.. shop, "--dry-run"])).Succeeds();
            await RequireEmptyAsync();

            Assert.Contains("7 written", (await ImportAsync(server, shop)).Succeeds().Out, StringComparison.Ordinal);
            await _store.WriteAsync(GrainBench.Cart("store"), "\"newer\"");
            await _store.WriteAsync(GrainBench.Cart("cleared"), null);
            await _store.PurgeAsync(GrainBench.Cart("purged"));
            foreach (string key in keys[1..]) await old.Json.ReplaceAsync<object>(
                "cart", GrainBench.Cart(key), key == "gone" ? null : "second");
        }

        Assert.Contains(
            "2 written, 2 already equal, 3 skipped", (await ImportAsync(server, shop)).Succeeds().Out, StringComparison.Ordinal);
        Assert.Equal(
            (string?[])["\"first\"", "\"second\"", "\"newer\"", null, null, null],
            await Task.WhenAll(keys.Select(key => _store.ReadAsync(GrainBench.Cart(key)))));

        await server.StopAsync();
        (await ImportFromAsync(server.Option, server.Connection, shop)).Fails(ExitCode.Error, "Nothing was imported");
    }

    private Task<Ran> ImportAsync(DatabaseServer server, params string[] flags) =>
        ImportFromAsync(server.Option, server.PatientConnection, flags);

    private async Task<Ran> ImportFromAsync(string option, string connection, string[] flags)
    {
        Ran ran = await _store.RunAsync(["grains", "import", option, connection, .. flags]);
        Assert.DoesNotContain(DatabaseServer.Password, ran.Out + ran.Error, StringComparison.Ordinal);
        return ran;
    }

    private async Task RequireEmptyAsync() => Assert.Empty(await _store.Store.Catalog.ScopesAsync(default, default).ToListAsync());
}
