using Microsoft.Extensions.DependencyInjection;
using Newtonsoft.Json;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Storage.Json;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Providers.Tests.Storage.Json;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>The node of the tests of changed classes.</summary>
[CollectionDefinition(nameof(ClassesNode))]
public sealed class ClassesNode : ICollectionFixture<OneNode>;

/// <summary>A newer build reads the states of an older one.</summary>
[Collection(nameof(ClassesNode))]
[Slow]
public sealed class ChangedClassTests(OneNode node) : IDisposable
{
    private const string Credit = "class S { [Id(0)] public int Credit; }";
    private readonly Builds _builds = new(node.Clerk);

    public void Dispose() => _builds.Dispose();

    [Fact]
    public async Task RenamedMember_KeepsItsValueInBothDirections_AndIsLoggedOnce()
    {
        Build first = await _builds.DeployAsync(Credit, "s.Credit += 500");
        await first.RunAsync();
        Build second = await _builds.DeployAsync("class S { [Id(0)] public int Balance { get; set; } }", "s.Balance++");
        Assert.Equal("{Balance:501}", await second.RunAsync());
        Assert.Equal("{Credit:1001}", await first.RunAsync());
        Assert.Equal("{Balance:1001}", await second.ReadAsync());
        Assert.Matches("^Warning.*The stored S.Credit is read as Balance.", Assert.Single(second.Messages));
        await _builds.DeployAsync("class S { [Id(0)] public long Balance; }");
        Assert.Equal("{Sum:1001}", await (await _builds.DeployAsync("record S([Id(0)] long Sum);")).ReadAsync());
    }

    [Theory]
    [InlineData("[Id(0)] public int Other; [Id(1)] public int Credit;", "{Other:0,Credit:500}", false)]
    [InlineData("[Id(0)] int _sum; public int Twice => 2 * _sum;", "{Twice:1000}", false)]
    [InlineData("[FormerName(\"Credit\")] public long Sum;", "{Sum:500}", false)]
    [InlineData("[Id(0), NewMember] public int Age;", "{Age:0}", true)]
    [InlineData("[Id(0)] public string Name;", "{Name:null}", true)]
    public async Task Member_IsFoundByName_ThenByAttributeOrId(string members, string expected, bool isDropped)
    {
        Build first = await _builds.DeployAsync(Credit, "s.Credit = 500"), second = await _builds.DeployAsync($"class S {{{members}}}", "");
        await first.RunAsync();
        Assert.Equal(expected, await second.RunAsync());
        Assert.Equal(isDropped ? 1 : 0, second.Messages.Count(static line => line.Contains("erases", StringComparison.Ordinal)));
        Assert.Equal(isDropped ? "{Credit:0}" : "{Credit:500}", await first.ReadAsync());
    }

    [Fact]
    public async Task SameId_WithAnotherNameAndNumber_NeedsAnAttribute()
    {
        await (await _builds.DeployAsync(Credit, "s.Credit = 500")).RunAsync();
        Build unclear = await _builds.DeployAsync("class S { [Id(0)] public long Sum; }");
        Assert.Matches(
            @"S.Credit.*\[FormerName\]", (await Assert.ThrowsAsync<JsonSerializationException>(() => unclear.ReadAsync())).Message);
        await _builds.DeployAsync("class S { [Id(0), FormerName(\"Credit\")] public long Sum; }");
        Assert.Equal("{Sum:500}", await unclear.ReadAsync());
    }

    [Fact]
    public async Task NameWithAnotherId_IsReported_AFormerNameInUseIsRefused_AndTheAdviceWorks()
    {
        await (await _builds.DeployAsync("class S { [Id(0)] public int A; [Id(1)] public int B; }", "s.A = 1; s.B = 2")).RunAsync();
        const string Swapped = "class S { [Id(0)] public int B; [Id(1)] public int A; }", Moved = "S.A has moved from the id 0 to 1";
        Assert.Contains(Moved, (await _builds.Compile(Swapped).CheckAsync()).ToString());
        Build swapped = await _builds.DeployAsync(Swapped);
        Assert.Contains(Moved, string.Concat(swapped.Messages));
        Assert.Equal("{B:2,A:1}", await swapped.ReadAsync());

        const string Marked = """class S { [Id(0), FormerName("A")] public int B; [Id(1), FormerName("B")] public int A; }""";
        Build refused = await _builds.DeployAsync(Marked, "");
        Assert.Contains("another member has that name", Assert.Single(refused.Messages));
        Assert.Contains("Give S.B a name", (await Assert.ThrowsAsync<JsonSerializationException>(() => refused.ReadAsync())).Message);
        Assert.Contains("Give S.B a name", (await Assert.ThrowsAsync<QuorleansStorageException>(() => refused.RunAsync("2"))).Message);
        Build advised =
            await _builds.DeployAsync("""class S { [Id(0), FormerName("A")] public int X; [Id(1), FormerName("B")] public int Y; }""");
        Assert.Equal("{X:1,Y:2}", await advised.ReadAsync());
    }

    [Fact]
    public async Task NamesThatDifferInCase_AreTwoMembers()
    {
        Build first = await _builds.DeployAsync("class S { [Id(0)] public int Url; }", "s.Url++");
        Build second = await _builds.DeployAsync("class S { [Id(0)] public int Url; [Id(1)] public int URL; }", "s.Url = 1; s.URL = 7");
        await second.RunAsync();
        Assert.Equal("{Url:2}", await first.RunAsync());
        Assert.Equal("{Url:2,URL:7}", await second.ReadAsync());
        Assert.Equal("{Url:2}", await (await _builds.DeployAsync("class S { [Id(0)] public long Url; }")).ReadAsync());
    }

    [Fact]
    public async Task FormerNameAsAGetter_KeepsTheValueInBothDirections()
    {
        Build first = await _builds.DeployAsync(Credit, "s.Credit += 500");
        await first.RunAsync();
        Build second = await _builds.DeployAsync("class S { [Id(0)] public int Sum { get; set; } public int Credit => -Sum; }", "s.Sum++");
        Assert.Equal("{Sum:501,Credit:-501}", await second.RunAsync());
        Assert.Equal("{Credit:1001}", await first.RunAsync());
        Assert.Equal("{Sum:1001,Credit:-1001}", await second.ReadAsync());
    }

    [Theory]
    [InlineData("[Id(0), NewMember, FormerName(\"Age\")]", 7)]
    [InlineData("[Id(0)]", 7)]
    [InlineData("[Id(1), NewMember]", 0)]
    public async Task NewMemberTwice_IsRefused_UntilTheClassTellsARenameFromAReuse(string attributes, int expected)
    {
        await (await _builds.DeployAsync("class S { [Id(0), NewMember] public int Age; }", "s.Age = 7")).RunAsync();
        Build unclear = await _builds.DeployAsync("class S { [Id(0), NewMember] public int Years; }");
        Assert.Matches("S.Age.*both have", (await Assert.ThrowsAsync<JsonSerializationException>(() => unclear.ReadAsync())).Message);
        Build advised = await _builds.DeployAsync($"class S {{ {attributes} public int Years; }}");
        Assert.Equal($"{{Years:{expected}}}", await advised.ReadAsync());
    }

    [Fact]
    public async Task NewMembersOfAStruct_GetTheirInitializers_AndKeepWrittenZeros()
    {
        const string State = "class S { public P? V; } struct P { public P() { } public int A = 3; ";
        await (await _builds.DeployAsync(State + "}", "s.V = new P { A = 0 }")).RunAsync();
        Build second = await _builds.DeployAsync(
            State + "public int B = 7; public List<int> L = [8]; }", "s.V = new P { B = 0, L = null }");
        Assert.Equal("{V:{A:0,B:7,L:[8]}}", await second.ReadAsync());
        Assert.Equal(await second.RunAsync(), await second.ReadAsync());
    }

    [Fact]
    public async Task RenameInAGenericClass_SurvivesTheRenameOfItsArgument()
    {
        await (await _builds.DeployAsync(
            "enum E { A, B } class Box<T> { [Id(0)] public T V; } class S { public Box<E> Box; }", "s.Box = new() { V = E.B }")).RunAsync();
        Build second = await _builds.DeployAsync(
            """[Alias("E")] enum F { A, B } class Box<T> { [Id(0)] public T Value; } class S { public Box<F> Box; }""");
        Assert.Equal("{Box:{Value:1}}", await second.ReadAsync());
    }

    [Fact]
    public async Task EnumWithItsHighestBit_IsWritten_AndOrleansReadsIt()
    {
        Build build = await _builds.DeployAsync(
            "[Flags] enum F : ulong { A = 1, Hi = 1UL << 63 } class S { public F V; public List<F?> L; public object O; }",
            "s.V = F.A | F.Hi; s.L = [F.A, F.Hi]; s.O = F.Hi");
        Assert.Equal(await build.RunAsync(), await build.ReadAsync());
        object state = (await build.UseAsync("S", "1"))!;
        BinaryData json = build.Services.GetRequiredService<StateJsonSerializer>().Serialize(state);
        object? copy = build.Services.GetRequiredService<Orleans.Storage.IGrainStorageSerializer>().Deserialize<object>(json);
        Assert.Equal(JsonConvert.SerializeObject(state), JsonConvert.SerializeObject(copy));
    }

    [Theory]
    [InlineData("decimal", "19.99m", "long", null)]
    [InlineData("decimal", "20.00m", "int", "20")]
    [InlineData("int?", "null", "int", null)]
    [InlineData("int", "5", "bool", null)]
    [InlineData("string", "\"007\"", "int", null)]
    [InlineData("string", "\"tea\"", "Guid", null)]
    [InlineData("List<string>", "[\"a\", \"a\"]", "HashSet<string>", null)]
    [InlineData("List<int>", "[1]", "Dictionary<int, int>", null)]
    [InlineData("List<KeyValuePair<int, decimal>>", "[new(1, 1.5m)]", "List<KeyValuePair<int, long>>", null)]
    [InlineData("Dictionary<string, int>", "new() { [\"$id\"] = 7 }", "Dictionary<string, long>", "{$id:7}")]
    [InlineData("HashSet<string>", "new(StringComparer.OrdinalIgnoreCase) { \"a\" }", "List<string>", "[a]")]
    [InlineData("byte[]", "[1, 2]", "List<int>", "[1,2]")]
    [InlineData("List<int>", "[1, 2]", "byte[]", "AQI=")]
    [InlineData("(int, float)", "(1, 0.1f)", "(long, double)?", "{Item1:1,Item2:0.1}")]
    [InlineData("object", "5", "long", "5")]
    public async Task ChangedType_KeepsTheValue_OrNamesTheMember(string before, string value, string after, string? expected)
    {
        _builds.IsStrict = value == "null";
        await _builds.Compile($"class S {{ public {before} Amount; }}", $"s.Amount = {value}").RunAsync();
        Build second = _builds.Compile($"class S {{ public {after} Amount; }}");
        if (expected is not null) Assert.Equal($"{{Amount:{expected}}}", await second.ReadAsync());
        else Assert.Matches(@"S\.Amount.*ConvertStored", (await Assert.ThrowsAnyAsync<JsonException>(() => second.ReadAsync())).Message);
    }

    [Fact]
    public void OtherCollection_OfAClassThatOrleansDoesNotAllow_IsRead()
    {
        StateJsonSerializer serializer = node.Services.GetRequiredService<StateJsonSerializer>();
        BinaryData list = serializer.Serialize<List<Unmarked>>([new() { Number = 7 }]);
        Assert.Equal(7, Assert.Single(serializer.Deserialize<Unmarked[]>(list)!).Number);
    }

    [Fact]
    public async Task NewParameters_GetTheirDefaults_AndKeepWrittenZeros()
    {
        await (await _builds.DeployAsync("record S(int Net);", "s = new(100)")).RunAsync();
        Build second = await _builds.DeployAsync(
            """record S(int Net, int Vat = 19, string Currency = "EUR", DayOfWeek? Day = DayOfWeek.Friday);""",
            "s = new(1, 0, null, null)");
        Assert.Equal("{Net:100,Vat:19,Currency:EUR,Day:5}", await second.ReadAsync());
        Assert.Equal(await second.RunAsync(), await second.ReadAsync());
    }

    [Fact]
    public async Task SharedList_AndKeys_FollowTheirNewTypes()
    {
        await (await _builds.DeployAsync(
            "record K([Id(0)] int X); class S { public List<int> A, B; [Id(0)] internal Dictionary<K, int> Map; }",
            "s.A = s.B = [1]; s.Map = new() { [new(7)] = 8 }")).RunAsync();
        Build second = await _builds.DeployAsync("record K([Id(0)] int Y); "
            + "class S { public List<int> A; public long[] B; [Id(0)] Dictionary<K, int> Map; public int Found => Map[new(7)]; }");
        Assert.Equal("{Found:8,A:[1],B:[1]}", await second.ReadAsync());
    }

    [Fact]
    public async Task Conversion_RunsAtTheRead_AndIndexesFollow()
    {
        const string Index = """public Price P; public static GrainIndex<S, long> Index = new("price", "s", "state", s => [(long)s.P.""";
        Build first = await _builds.DeployAsync($"record Price(decimal Euros); class S {{ {Index}Euros]); }}", "s.P = new(19.99m)");
        await first.RunAsync();
        Assert.Single(await FindAsync(first, 19));
        Build second = await _builds.DeployAsync($$"""
            class S { {{Index}}Cents]); }
            record Price(long Cents)
            {
                [ConvertStored]
                static void ToCents(JsonObject json)
                {
                    if (json["Euros"] is { } euros && json.Remove("Euros")) json["Cents"] = 100 * (decimal)euros;
                }
            }
            """, "");
        Assert.Single(await FindAsync(second, 1999));
        Assert.Equal("{P:{Cents:1999}}", await second.RunAsync());
        Assert.Empty(second.Messages);

        static async Task<IEnumerable<GrainId>> FindAsync(Build build, long value)
        {
            StateIndexes indexes = build.Services.GetRequiredKeyedService<StateIndexes>("Default");
            await indexes.CreateKeepers()[0].StepAsync(default);
            string encoded = IndexValue.Encode(value);
            return (await indexes.Queries.FindAsync(build.Index!, encoded, encoded + IndexKeys.AfterValue, 10, null, default)).Items;
        }
    }

    [Theory]
    [InlineData("static void Twice(JsonObject json) => json[\"A\"] = 2 * (int)json[\"A\"];", "S.Twice must leave the current JSON")]
    [InlineData("void Twice(string json) { }", "static void Twice(")]
    public async Task WrongConversion_RefusesTheWrite(string method, string expected)
    {
        Build build = await _builds.DeployAsync($"class S {{ public int A; [ConvertStored] {method} }}", "s.A = 1");
        Assert.Contains(expected, (await Assert.ThrowsAsync<QuorleansStorageException>(() => build.RunAsync())).Message);
    }
}
