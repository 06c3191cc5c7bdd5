using Microsoft.Extensions.DependencyInjection;
using Newtonsoft.Json;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.Storage.Json;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>The declarations, and the limits of the inferences that remain without strict classes.</summary>
[Collection(nameof(ClassesNode))]
[Slow]
public sealed class DeclaredChangeTests(OneNode node) : IDisposable
{
    private const string Token = "class S { [Id(0)] public int Token; }", Nickname = "class S { [Id(0)] public int Nickname; }";
    private const string ToCents = """
        [ConvertStored] static void ToCents(JsonObject json)
        {
            if (json["Euros"] is { } euros && json.Remove("Euros")) json["Cents"] = 100 * (int)euros;
        }
        """;

    private readonly Builds _builds = new(node.Clerk);

    public void Dispose() => _builds.Dispose();

    [Theory]
    [InlineData(false, Token, "class S;", Nickname)]
    [InlineData(true, Token, "class S;", Nickname)]
    [InlineData(false, Token, Token, "class B { [Id(0)] public int Nickname; } class S : B;")]
    [InlineData(false, Token, Token, "[RetiredMember(\"Token\")] " + Nickname)]
    public async Task NewMember_WithTheIdOfARemovedOne_GetsNoValue(bool isRollback, string first, string second, string third)
    {
        if (isRollback) await _builds.DeployAsync(second);
        await (await _builds.DeployAsync(first, "s.Token = 4711")).RunAsync();
        await _builds.DeployAsync(second);
        Assert.Equal("{Nickname:0}", await _builds.Compile(third).ReadAsync());
        await _builds.DeployAsync(third);
        await _builds.DeployAsync(first);
        Assert.Equal("{Nickname:0}", await (await _builds.DeployAsync(third)).ReadAsync());
    }

    [Theory]
    [InlineData(1, 0, true)]
    [InlineData(3, 0, false)]
    [InlineData(1, 3, false)]
    [InlineData(1, 5, true)]
    public void CatalogOfTheFormerRelease_KeepsItsRenames_UnlessAVersionLiesBetween(long first, long last, bool isRenamed)
    {
        ClassShape old = new("S") { Members = [new("A", new("T")) { Id = 0 }], First = 2, Last = 2 };
        ClassShape now = new("S") { Members = [new("B", new("T")) { Id = 0 }], First = 4, Last = 4 };
        ShapeCatalog catalog = new([], [old, now, new("S") { First = first, Last = Math.Max(first, last) }]);
        Assert.Equal(isRenamed, catalog.FindSuccessor(now, "A") is not null);
    }

    [Fact]
    public async Task InferredRename_AndCarriedMember_AreListedByTheStartAndTheCheck()
    {
        await _builds.DeployAsync(Token);
        await (await _builds.DeployAsync("class S { [Id(0)] public int Code; [Id(1)] public int Passport; }", "")).RunAsync();
        ClassReport report = await _builds.Compile(Token).CheckAsync();
        Assert.Empty(report.Problems);
        Assert.Equal([ClassProblemKind.Inferred, ClassProblemKind.Carried], report.Notes.Select(static note => note.Kind));
        const string Both = """(?s)S.Code is read as Token.*S.Passport.*\[RetiredMember\("Passport", 1\)\]""";
        Assert.Matches(Both, report.ToString());
        Assert.Matches("^Warning.*" + Both, string.Concat((await _builds.DeployAsync(Token)).Messages));
    }

    [Theory]
    [InlineData("[Id(0)]", "[FormerName(\"Token\")]", 7)]
    [InlineData("[Id(0)]", "[NewMember]", 0)]
    [InlineData("", "[FormerName(\"Token\")]", 7)]
    public async Task StrictClasses_RefuseAnUndeclaredRename_AndTheAdviceWorks(string id, string advice, int expected)
    {
        _builds.IsStrict = true;
        Build first = await _builds.DeployAsync($"class S {{ {id} public int Token; }}", "s.Token = 7");
        await first.RunAsync();
        Build unclear = await _builds.DeployAsync($"class S {{ {id} public int Code; }}");
        Assert.Contains(advice, Assert.Single(unclear.Messages));
        Assert.Contains(advice, await RefusalAsync(unclear));
        Build advised = await _builds.DeployAsync($"class S {{ {id}{advice} public int Code; }}", "");
        Assert.Equal($"{{Code:{expected}}}", await advised.RunAsync());
        Assert.Equal("{Token:7}", await first.ReadAsync());
    }

    [Theory]
    [InlineData("[FormerName(\"A\"), FormerName(\"B\")] public int C;")]
    [InlineData("[FormerName(\"A\")] public int C; [FormerName(\"A\")] public int D;")]
    public async Task StrictClasses_RefuseAMergeOrSplit(string members)
    {
        _builds.IsStrict = true;
        await (await _builds.DeployAsync("class S { public int A, B; }", "")).RunAsync();
        Assert.Contains("two values would go to one member", await RefusalAsync(await _builds.DeployAsync($"class S {{ {members} }}")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task RemovedMember_IsKeptWithAWarning_UntilItIsRetired(bool isStrict)
    {
        _builds.IsStrict = isStrict;
        Build without = await _builds.DeployAsync("class S;", ""), with = await _builds.DeployAsync(Token, "s.Token = 7");
        await with.RunAsync();
        await without.RunAsync();
        Assert.Matches("^Warning.*S.Token", Assert.Single(without.Messages));
        Assert.Equal("{Token:7}", await with.ReadAsync());
        Build retiring = await _builds.DeployAsync("[RetiredMember(\"Token\", 0)] class B; class S : B;", "");
        Assert.EndsWith("Problems: 0.", (await retiring.CheckAsync()).ToString());
        await retiring.RunAsync();
        Assert.Empty(retiring.Messages);
        Assert.Equal("{Token:0}", await with.ReadAsync());
    }

    [Theory]
    [InlineData("[Id(0)] public int Code;", "has the id 0 of the retired Token")]
    [InlineData("[Id(1)] public int token;", "uses the retired name")]
    [InlineData("[ItemKey] public int Key => 1;", "is not stored")]
    public async Task WrongDeclaration_RefusesReadsAndWrites(string member, string expected)
    {
        await (await _builds.DeployAsync(Token, "")).RunAsync();
        Build wrong = await _builds.DeployAsync($"[RetiredMember(\"Token\", 0)] class S {{ {member} }}", "");
        Assert.Contains(expected, await RefusalAsync(wrong));
        Assert.Contains(expected, (await Assert.ThrowsAsync<QuorleansStorageException>(() => wrong.RunAsync("2"))).Message);
    }

    [Theory]
    [InlineData(false, "", "s.L.RemoveAt(2); s.L.Add(new(\"CHF\", 4))", "ab-", "has lost")]
    [InlineData(false, "", "s.L.RemoveAt(0); s.L.Add(new(\"EUR\", 4))", "bc-", "has lost")]
    [InlineData(false, "", "s.L[2] = s.L[2] with { N = 4 }", "abc", "wrong value")]
    [InlineData(true, "", "s.L[2] = s.L[2] with { N = 4 }", "ab-", "has lost")]
    [InlineData(true, "[ItemKey]", "s.L = [new(\"EUR\", 4), s.L[0] with { Currency = \"CHF\" }]", "-a", "keeps it")]
    [InlineData(true, "[ItemKey]", "s.L = [s.L[0] with { }, s.L[0] with { }]", "--", "has lost")]
    public async Task NewItem_ContinuesAnother_OnlyByAKeyOrAUniqueValue(bool isStrict, string key, string edit, string tags, string warning)
    {
        _builds.IsStrict = isStrict;
        const string State = "class S { public List<I> L; public override string ToString() => string.Concat(L); }";
        Build old = await _builds.DeployAsync($"{State} record I(string Currency, {key} int N);", edit);
        Build next = await _builds.DeployAsync(
            State + "record I(string Currency, int N, string Tag) { public override string ToString() => Tag ?? \"-\"; }",
            """s.L = [new("EUR", 1, "a"), new("EUR", 2, "b"), new("USD", 3, "c")]""");
        await next.RunAsync();
        await old.RunAsync();
        Assert.Equal(tags, $"{await next.UseAsync("S", "1")}");
        Assert.Matches("I.Tag.*" + warning, old.Messages.Last());
    }

    [Theory]
    [InlineData(false, "[Id(1)] public int Cents;" + ToCents)]
    [InlineData(false, "[Id(0)] public int Cents;" + ToCents)]
    [InlineData(true, "[Id(1)] public int Cents;" + ToCents)]
    [InlineData(false, "[Id(0)] public int Cents; public int Euros { set => Cents = 100 * value; }")]
    [InlineData(false, """
        [Id(0)] public int Cents; [Newtonsoft.Json.JsonExtensionData] Dictionary<string, object> _rest = [];
        [System.Runtime.Serialization.OnDeserialized] void Read(System.Runtime.Serialization.StreamingContext _)
        {
            if (_rest.Remove("Euros", out object euros)) Cents = 100 * Convert.ToInt32(euros);
        }
        """)]
    public async Task ConvertedState_IsRefusedByOlderBuilds_UnlessTheyConvertItBack(bool isStrict, string members)
    {
        _builds.IsStrict = isStrict;
        Build old = await _builds.DeployAsync("class S { [Id(0)] public int Euros; }", "s.Euros = 19");
        await old.RunAsync();
        Assert.Equal("{Cents:1900}", await (await _builds.DeployAsync($"class S {{ {members} }}", "")).RunAsync());
        Assert.Contains("Euros", await RefusalAsync(old));
        Build hotfix = await _builds.DeployAsync("class S { [Id(0)] public int Euros; [Id(7)] public bool Fix; }");
        Assert.Contains("Euros", await RefusalAsync(hotfix));
        Assert.Equal("{Euros:19}", await (await _builds.DeployAsync("""
            class S
            {
                [Id(0)] public int Euros;
                [ConvertStored] static void Back(JsonObject json)
                {
                    if (json["Cents"] is { } cents && json.Remove("Cents")) json["Euros"] = (int)cents / 100;
                }
            }
            """)).ReadAsync());
    }

    [Theory]
    [InlineData("class S { public P P; public int A; @ } class P { public long[] C; }")]
    [InlineData("[RetiredMember(\"A\")] class S { public P P; @ } class P { public int B; public long[] C; }")]
    public async Task ConversionAcrossObjects_IsRefusedByOlderBuilds(string converted)
    {
        Build old = await _builds.DeployAsync("class S { public P P; public int A; } class P { public int B; }");
        await (await _builds.DeployAsync(converted.Replace("@", ToCents, StringComparison.Ordinal), "s.P = new()")).RunAsync();
        Assert.Contains("Another build has converted", await RefusalAsync(old));
    }

    [Theory]
    [InlineData("class S { public @ On; }")]
    [InlineData("record S(@ On);")]
    public async Task Null_IsReadAsTheDefaultWithAWarning_UnlessClassesAreStrict(string source)
    {
        await (await _builds.DeployAsync(source.Replace("@", "bool?", StringComparison.Ordinal), "")).RunAsync();
        Build next = await _builds.DeployAsync(source = source.Replace("@", "bool", StringComparison.Ordinal));
        Assert.Equal("{On:false}", await next.ReadAsync());
        Assert.Matches("^Warning.*S.On is null", next.Messages.Last());
        _builds.IsStrict = true;
        Assert.Matches("S.On is null.*ConvertStored", await RefusalAsync(_builds.Compile(source)));
    }

    [Theory]
    [InlineData("public int Cents;", "json[\"Cents\"] = (int)b[\"In\"][\"N\"]", "Cents:7")]
    [InlineData("public int Cents; public int B => 1;", "json[\"Cents\"] ??= 7", "Cents:7")]
    [InlineData("public int Cents;", "json[\"Cent\"] = 7", null)]
    public async Task Conversion_SeesSharedObjects_MayKeepAGetter_AndMustSetKnownMembers(string members, string step, string? expected)
    {
        _builds.IsStrict = true;
        const string Shared = "class P { public int N; public P In; public S Owner; } class S { public P A; ";
        await (await _builds.DeployAsync(Shared + "public P B; }", "s.A = s.B = new() { In = new() { N = 7 }, Owner = s }")).RunAsync();
        Build next = await _builds.DeployAsync(Shared + members + $$"""
            [ConvertStored] static void Convert(JsonObject json) { if (json["B"] is { } b) {{step}}; json.Remove("B"); } }
            """, "");
        Assert.Contains(expected ?? "has set S.Cent,", await (expected is null ? RefusalAsync(next) : next.RunAsync()));
    }

    [Theory]
    [InlineData("struct P { public P() { } public int A; @ }", "new() { N = 7 }", "", true)]
    [InlineData("record P { [ItemKey] public decimal A; @ }", "new() { A = 1.50m, N = 7 }", "s.V = new() { A = 1.5m }", true)]
    [InlineData("record P { [ItemKey] public int A; @ } record Q : P;", "new() { A = 1, N = 7 }", "s.V = new Q { A = 1 }", false)]
    [InlineData("record P { public int A; @ }", "new() { N = 7 }", "s.W ??= s.V; s.V = s.V with { A = 2 }", false)]
    public async Task ReplacedObject_KeepsItsUnknownMember_OrTheLogSaysSo(string type, string value, string edit, bool isKept)
    {
        _builds.IsStrict = true;
        string source = "class S { public P V, W; } " + type;
        Build old = await _builds.DeployAsync(source.Replace("@", "", StringComparison.Ordinal), edit, edit);
        Build next = await _builds.DeployAsync(source.Replace("@", "public int N;", StringComparison.Ordinal), $"s.V = {value}");
        await next.RunAsync();
        await old.RunAsync();
        Assert.Contains(isKept ? "N:7},W" : "N:0},W", await next.ReadAsync());
        Assert.Equal(!isKept, old.Messages.Any(static line => line.Contains("has lost", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task GenericRecordStruct_WithAnotherArgument_GetsItsDefaults_AndKeepsItsRename()
    {
        _builds.IsStrict = true;
        Build old = await _builds.DeployAsync("class S { public P<int> V; } record struct P<T>(T A);", "s.V = new(1)");
        await old.RunAsync();
        Build next = await _builds.DeployAsync("class S { public P<long> V; } record struct P<T>([FormerName(\"A\")] T B, int C = 5);", "");
        Assert.Equal("{V:{B:1,C:5}}", await next.RunAsync());
        Assert.Equal("{V:{A:1}}", await old.ReadAsync());
    }

    [Fact]
    public void Fraction_FromBeforeTheCatalog_IsRounded()
    {
        StateJsonSerializer serializer = node.Services.GetRequiredService<StateJsonSerializer>();
        Assert.Equal(0.3f, serializer.Deserialize<Ledger>(new("""{"Rate":0.30000000000000004}"""))!.Rate);
        Assert.Throws<JsonSerializationException>(() => serializer.Deserialize<Ledger>(new("""{"Rate":16777217}""")));
    }

    [Fact]
    public void PrivateField_ThatAWriteWouldLose_RefusesIt_ButNoCacheOrLock()
    {
        (StateJsonSerializer serializer, Ledger ledger) = (node.Services.GetRequiredService<StateJsonSerializer>(), new() { Rate = 2 });
        serializer.Serialize(ledger);
        ledger.Book(100);
        Assert.Contains("_entries is lost", Assert.Throws<StateRefusedException>(() => serializer.Serialize(ledger)).Message);
    }

    private static async Task<string> RefusalAsync(Build build) =>
        (await Assert.ThrowsAsync<JsonSerializationException>(() => build.ReadAsync())).Message;

    private sealed class Ledger
    {
        private readonly Lock _lock = new();
        private readonly List<decimal> _entries = [];
        [JsonIgnore] private readonly Guid _instance = Guid.NewGuid();

        public float Rate { get; set; }

        public string Label => field ??= $"{Rate}";

        public Guid Book(decimal amount)
        {
            lock (_lock) _entries.Add(amount);
            return _instance;
        }
    }
}
