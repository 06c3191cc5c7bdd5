using System.Data.Common;
using System.Runtime.InteropServices;
using System.Text;
using Dapper;
using Quorleans.Clerk;
using Quorleans.Client.Sql;
using Quorleans.Providers;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;
using Quorleans.Tests.Shared;

namespace Quorleans.Sql.Tests;

/// <summary>Tables of records in memory. Their JSON is written with single quotes.</summary>
public sealed class TableTests : IDisposable
{
    private const string Map = "'$type':'System.Collections.Generic.Dictionary`2[[System.String],[System.Int32]]'";
    private static readonly StateScope Scope = new("shop", "");
    private readonly List<ScanItem> _items = [];
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory, Slow]
    [InlineData("1|-9223372036854775808", "BIGINT", "1|-9223372036854775808")]
    [InlineData("1|18446744073709551615", "HUGEINT", "1|18446744073709551615")]
    [InlineData("1|1234567890123456.78", "DECIMAL(38,2)", "1.00|1234567890123456.78")]
    [InlineData("1|1E+30", "DOUBLE", "1.0|1e+30")]
    [InlineData("true|null", "BOOLEAN", "true|")]
    [InlineData("'2024-05-06T07:08:09+02:00'", "TIMESTAMP WITH TIME ZONE", "2024-05-06 05:08:09+00")]
    [InlineData("'2024-05-06T07:08:09'", "TIMESTAMP", "2024-05-06 07:08:09")]
    [InlineData("'2024-05-06T07:08:09'|'2024-13-06T07:08:09'", "VARCHAR", "2024-05-06T07:08:09|2024-13-06T07:08:09")]
    [InlineData("1234567890123456.78|'1'|[1]", "JSON", "1234567890123456.78|\"1\"|[1]")]
    [InlineData("{'$id':'1','$values':[]}|[1.5,null]", "DECIMAL(18,2)[]", "[]|[1.50, NULL]")]
    [InlineData("{" + Map + ",'tea':1,'Tea':2}", "MAP(VARCHAR, BIGINT)", "{tea=1, Tea=2}")]
    [InlineData("{'a':1,'A':2,'':3}", "STRUCT(a BIGINT, A_2 BIGINT, _ BIGINT)", "{'a': 1, 'A_2': 2, '_': 3}")]
    [InlineData("{'$type':'A, X'}|{'$type':'B, X'}", "STRUCT(_type VARCHAR)", "{'_type': A}|{'_type': B}")]
    [InlineData("[{'$id':'1','a':1},{'$ref':'1'}]", "STRUCT(a BIGINT)[]", "[{'a': 1}, {'a': 1}]")]
    [InlineData("{'$id':'1','a':{'$ref':'1'}}", "STRUCT(a JSON)", "{'a': '{\"$ref\":\"1\"}'}")]
    [InlineData("{'$type':'System.Decimal, X','$value':'1.50'}", "DECIMAL(18,2)", "1.50")]
    [InlineData("{}", "JSON", "{}")]
    public async Task WithoutACatalog_AllValuesDecide(string values, string type, string expected)
    {
        foreach (string value in values.Split('|')) Add($"{{'x':{value}}}");
        await using GrainDatabase db = await OpenAsync();
        Assert.Equal((type, expected), (Ask(db, "select distinct typeof(x) from t"), Ask(db, "select x::varchar from t order by _key")));
    }

    [Fact]
    public async Task LateFractionAndLateMember_AreKept()
    {
        for (int i = 0; i < 30_000; i++) Add("{'x':1}");
        Add("{'x':1.5,'_key':2,'a\\'\\u0027b':3}");
        await using GrainDatabase db = await OpenAsync();
        Assert.Equal("30001.50 2 3", Ask(db, "select concat_ws(' ', sum(x), sum(_key_2), sum(\"a\"\"'b\")) from t"));
        Assert.Contains("30000 of 30001", Assert.Single((await Query.ParseAsync("select _key_2 from T", Cancel))!.WarningsOf(db)));
        Assert.Empty((await Query.ParseAsync("select sum(x), count(*) from t", Cancel))!.WarningsOf(db));
    }

    [Theory]
    [InlineData("select sum(whole) from t union all select sum(price) from u order by 1", "1.000|24.891")]
    [InlineData("select case when count(*) = 0 then sum(whole) else sum(fee) end from t", "0.600")]
    [InlineData("select least(sum(whole) * 9, 4.5) from t", "4.500")]
    [InlineData("select count(*) from t where whole = '1.4'", "0")]
    [InlineData("select case when fee = 0 then large else fee end from t", "0.600")]
    [InlineData("select third from t", "0.3333333333333333333333333333")]
    public async Task Decimals_ShareTheirScale_SoThatSumsAreNotRounded(string query, string expected)
    {
        Add("{'whole':{'$type':'System.Decimal, X','$value':'1'},'fee':0.6,'large':18446744073709551615,"
            + "'third':0.3333333333333333333333333333}");
        Add("{'price':24.891}", type: "u");
        await using GrainDatabase db = await OpenAsync();
        Assert.Equal(expected, Ask(db, $"select x::varchar from ({query}) q(x)"));
    }

    [Fact]
    public async Task NamesThatHideOthers_AreWarnedOf()
    {
        ClassShape status = new("Status") { Values = new() { ["Open"] = 0, ["Canceled"] = 1, ["Cancelled"] = 1 } };
        GrainShape grain = new("e", KeyKinds.Integer, new() { ["s"] = new("Status") });
        Put(ShapeCatalog.KeyOf(Scope, grain), ShapeCatalog.Encode(grain));
        Put(ShapeCatalog.KeyOf(Scope, status), ShapeCatalog.Encode(status));
        Add("1", type: "e");
        Add("{'id':1,'Id':2,'x':3}");
        foreach (string state in (string[])["one", "One"]) Add("1", type: "multi", state: state);
        await using GrainDatabase db = await OpenAsync();
        Assert.Contains("'Canceled' in place of 'Cancelled'", Assert.Single(await WarningsAsync("from e")));
        Assert.Contains("Id is named Id_2", Assert.Single(await WarningsAsync("select Id from t")));
        Assert.Contains("\"multi/one_2\"", Assert.Single(await WarningsAsync("select count(*) from \"multi/one\"")));
        Assert.Empty(await WarningsAsync("select x, Id_2 from t, \"multi/one_2\""));
        Assert.Equal(3, db.Warnings.Count);

        async Task<IEnumerable<string>> WarningsAsync(string query) => (await Query.ParseAsync(query, Cancel))!.WarningsOf(db);
    }

    [Fact]
    public async Task MapKeys_OfSeveralGrainTypes_StayApart()
    {
        Add($"{{{Map},{KeyOf("a")}:1,{KeyOf("b")}:2,'{{':3}}");
        await using GrainDatabase db = await OpenAsync();
        Assert.Equal("a|b", Ask(db, "select k->>'$.Id.Type' from t, unnest(map_keys(_value)[:2]) u(k) order by 1"));

        static string KeyOf(string type) =>
            $"'{("{'Id':{'Type':'" + type + "','Key':'1'},'Interface':''}").Replace("'", "\\'", StringComparison.Ordinal)}'";
    }

    [Fact]
    public async Task MapKey_ThatRefersToAnotherMember_IsWarnedOf()
    {
        Add("{'a':{'$id':'2','x':1},'m':{" + Map + ",'{\\'$ref\\':\\'2\\'}':1}}");
        await using GrainDatabase db = await OpenAsync();
        Assert.StartsWith("t.m has a $ref in 1 keys", Assert.Single(db.Warnings));
    }

    [Theory]
    [InlineData(PosixSignal.SIGHUP, false)]
    [InlineData(PosixSignal.SIGINT, true)]
    public void SignalThatEndsTheProcess_RemovesTheFiles(PosixSignal signal, bool isSecond)
    {
        using WorkFolder work = new(_folder.Path);
        using SignalCleanup cleanup = new() { Folder = work, PartFile = Path.Combine(_folder.Path, "out.part") };
        File.WriteAllText(cleanup.PartFile, "");
        cleanup.Handle(PosixSignal.SIGINT);
        cleanup.ForgetInterrupts();
        if (isSecond) cleanup.Handle(signal);
        Assert.Equal(2, Directory.GetFileSystemEntries(_folder.Path).Length);
        cleanup.Handle(signal);
        Assert.Empty(Directory.GetFileSystemEntries(_folder.Path));
    }

    [Fact]
    public async Task ExcessiveValues_AreJsonOrWarned()
    {
        string wide = string.Join(',', Enumerable.Range(0, 600).Select(static i => $"'m{i}':{i}"));
        string deep = $"{new string('[', 900)}7{new string(']', 900)}";
        Add($"{{'wide':{{{wide}}},'deep':{deep},'n':[100000000000,0.3333333333333333333333333333]}}");
        await using GrainDatabase db = await OpenAsync();
        Assert.Equal("JSON 599", Ask(db, "select typeof(wide) || ' ' || wide.m599 from t"));
        Assert.Equal(deep, Ask(db, "select to_json(deep)::varchar from t"));
        Assert.StartsWith("t.n is rounded", Assert.Single(db.Warnings));
    }

    [Fact]
    public async Task Catalog_JoinsRenamedMembers_AndTypesEmptyTables()
    {
        TypeShape money = new("System.Decimal"), lines = new("List") { Item = new("New") };
        ClassShape old = new("Old") { Aliases = ["a"], First = 1, Last = 1, Members = [new("Sum", money) { Id = 0 }] };
        ClassShape current =
            new("New") { Aliases = ["a"], First = 2, Last = 2, Members = [new("Total", money) { Id = 0 }, new("Parts", lines)] };
        GrainShape grain = new("t", KeyKinds.Integer, new() { ["s"] = new("New"), ["empty"] = lines });
        Put(ShapeCatalog.KeyOf(Scope, grain), ShapeCatalog.Encode(grain));
        foreach (ClassShape shape in (ClassShape[])[old, current]) Put(ShapeCatalog.KeyOf(Scope, shape), ShapeCatalog.Encode(shape));
        Add("{'$type':'Old, X','Sum':1.5}");
        Add("{'$type':'New, X','Total':2}");
        Add("{'$type':'New, X','#Total':null}");
        await using GrainDatabase db = await OpenAsync();
        Assert.Equal("1.50|2.00|0.00", Ask(db, "select Total::varchar from \"t/s\" order by _key + 1"));
        Assert.Equal("_key|Total|Parts|_etag", Ask(db, "describe \"t/s\""));
        Assert.Equal("", Ask(db, "select sum(_value[1].Total)::varchar from \"t/empty\""));
    }

    [Fact]
    public async Task Parts_AreJoined_AroundOtherStatesAndLeftovers()
    {
        foreach (string name in (string[])["s", "s-2", "s2"])
        {
            StateKey key = Scope.StateOf(GrainId.Create("t", "a"), name);
            Put(key.Record, StateRecord.EncodeParts(key, default, 2, name.Length + 2, StateFlags.None));
            Put(key.PartList, [1]);
            Put(key.Part(default, 0), Encoding.UTF8.GetBytes($"\"{name}"));
            Put(key.Part(default, 1), [(byte)'"']);
            Put(key.Part(WriteId.Read("another write id"u8), 0), [1]);
        }

        await using GrainDatabase db = await OpenAsync();
        Assert.Equal("s s-2 s2", Ask(db, "select concat_ws(' ', a._value, b._value, c._value) from \"t/s\" a, \"t/s-2\" b, \"t/s2\" c"));
    }

    [Theory]
    [InlineData("\u0001binary")]
    [InlineData("{'x':{'$ref':'9'}}")]
    [InlineData("{'x':'\\ud800'}")]
    [InlineData("record")]
    [InlineData("parts")]
    public async Task UnreadableState_IsNamed_OrSkipped(string bad)
    {
        Add("{'x':1}");
        Add("{'x':true}");
        Add("", StateFlags.None);
        StateKey key = Scope.StateOf(GrainId.Create("t", "10003"), "s");
        if (bad is "record" or "parts") Put(key.Record, bad == "record" ? [0] : StateRecord.EncodeParts(key, default, 2, 9, default));
        else Add(bad);
        Assert.Contains("t/10003", (await Assert.ThrowsAsync<QuorleansStorageException>(() => OpenAsync())).Message);
        Assert.Empty(Directory.GetFileSystemEntries(_folder.Path));
        await using GrainDatabase db = await OpenAsync(skips: true);
        Assert.Equal((1, "1|true"), (db.SkippedStates, Ask(db, "select x::varchar from t order by _key")));
    }

    [Fact, Slow]
    public async Task LargeState_Loads_OrIsRefusedByName()
    {
        Add($"'{new string('x', 21 << 20)}'");
        await using (GrainDatabase db = await OpenAsync()) Assert.Equal("21", Ask(db, "select (length(_value) >> 20)::varchar from t"));
        Add($"'{new string('x', 22 << 20)}'");
        Assert.Contains("t/10001 needs", (await Assert.ThrowsAsync<QuorleansStorageException>(() => OpenAsync(skips: true))).Message);
    }

    [Fact]
    public async Task Connection_ReachesOnlyTheStates_AlsoAfterItIsOpenedAgain()
    {
        Add("{'x':1}");
        Put([.. "$users/ann"u8], [.. "{}"u8]);
        string file = Path.Combine(_folder.Path, "other.csv");
        await File.WriteAllTextAsync(file, "a\n1", Cancel);
        await using GrainDatabase db = await OpenAsync();
        await db.Connection.CloseAsync();
        await db.Connection.OpenAsync(Cancel);
        Assert.Equal("t", Ask(db, "show tables"));
        Assert.Equal("false|false|false", Ask(db, "select value from duckdb_settings() where name ~ '.*known_extensions|.*_access'"));
        Assert.All(
            [$"from '{file}'", $"copy t to '{file}'", $"attach '{file}.db'", $"from glob('{file}*')", $"load '{file}'"],
            (string sql) => Assert.StartsWith("Permission Error", Refusal(sql)));
        Assert.Contains("locked", Refusal("set autoload_known_extensions = true"));
        Assert.Contains("read-only", Refusal("delete from t"));

        string Refusal(string sql) => Assert.ThrowsAny<DbException>(() => Ask(db, sql)).Message;
    }

    [Fact]
    public async Task Cancellation_EndsAQuery_AndKeepsTheDatabase()
    {
        await using GrainDatabase db = await OpenAsync();
        using CancellationTokenSource stop = new();
        Task query = db.Connection.RunAsync($"copy (from range(1e15::bigint) where hash(range) = 1) to '{db.ResultFile}'", stop.Token);
        await Eventually.Holds("the query runs", () => File.Exists(db.ResultFile));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => query);
        Assert.Equal("a", Ask(db, "select 'a'"));
    }

    [Theory]
    [InlineData("{'a':[1,' ',true,null,{}],'b\\'':''}", true)]
    [InlineData("{'a' :1}", false)]
    [InlineData("{'a': 1}", false)]
    [InlineData("[1 ,2]", false)]
    [InlineData("[ ]", false)]
    [InlineData(" 1", false)]
    [InlineData("1\n", false)]
    [InlineData("{}{}", false)]
    [InlineData("", false)]
    [InlineData("{'a':1,'$id':'1'}", false)]
    public void Export_EmbedsOnlyJsonThatComesBackUnchanged(string json, bool expected) =>
        Assert.Equal(expected, StateText.IsCanonical(Encoding.UTF8.GetBytes(json.Replace('\'', '"'))));

    public void Dispose() => _folder.Dispose();

    private static string Ask(GrainDatabase db, string sql) => string.Join('|', db.Connection.Query<string>(sql));

    private void Put(byte[] key, byte[] value) => _items.Add(new ScanItem(key, value, 1));

    private void Add(string json, StateFlags flags = StateFlags.Exists, string type = "t", string state = "s")
    {
        StateKey key = Scope.StateOf(GrainId.Create(type, $"{0x10000 + _items.Count:X}"), state);
        Put(key.Record, StateRecord.Encode(key, flags, default, Encoding.UTF8.GetBytes(json.Replace('\'', '"'))));
    }

    private async Task<GrainDatabase> OpenAsync(bool skips = false)
    {
        await Application.LoadEngineAsync();
        return await GrainDatabase.OpenAsync(
            new() { Folder = _folder.Path, SkipUnreadable = skips },
            spool => spool.ReadAsync(RangeReaders.Of(_items), [Scope], null, Cancel), Cancel);
    }
}
