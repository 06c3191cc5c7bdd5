using System.Text.Json;
using System.Text.Json.Serialization;
using Quorleans.MapReduce.Engine;

namespace Quorleans.MapReduce.Tests.Typed;

/// <summary>The cases of reading records that the generated jobs of Process.Tests leave out.</summary>
public sealed class BindingTests
{
    private IReadOnlyDictionary<string, long> _counters = null!;

    [Theory]
    [InlineData("csv", "Town,Amount\nBerlin,1\n", "line 2, .*input: .*no field for City of Tipped; there are Town, Amount")]
    [InlineData("csv", "City,amount\nBerlin,1\nParis,x\n", @"line 3, .*the field amount \(column 2\) is no Int64: ""x""")]
    [InlineData("csv", "City,Amount,Tip\nBerlin,1,\n", @"Tip \(column 3\) is no Int64: it is empty")]
    [InlineData("jsonl", """{"city":"a","amount":null}""", "line 1, .*amount .* it is null")]
    [InlineData("lines", "City,Amount\n", "--format selects CSV")]
    public void MemberWithoutAValue_FailsTheJob_WithItsPlace(string format, string input, string pattern) =>
        Assert.Matches(pattern, Fails<Tipped>(input, format));

    [Fact]
    public void Bytes_AreAListOfNumbers_OrBase64()
    {
        Assert.Equal("07FF", Convert.ToHexString(Read<Outer<byte[]>>("""{"inner":[7,255]}""").Inner));
        Assert.Equal("07FF", Convert.ToHexString(Read<Outer<byte[]>>("""{"inner":"B/8="}""").Inner));
        Assert.Matches(@"inner \(column 1\)", Fails<Outer<byte[]>>("""{"inner":[256]}""", "jsonl"));
        Assert.Matches(@"inner \(column 1\)", Fails<Outer<byte[]>>("""{"inner":7}""", "jsonl"));
    }

    [Fact]
    public void Bytes_AreEmpty_OnlyForAnEmptyJsonString()
    {
        Assert.Empty(Read<Outer<byte[]?>>("""{"inner":""}""").Inner!);
        Assert.Null(Read<Outer<byte[]?>>("""{"inner":null}""").Inner);
        Assert.Null(Read<Outer<byte[]?>>("Inner,Other\n,1\n", "csv").Inner);
    }

    [Fact]
    public void Property_GetsItsColumn_OrAWarning()
    {
        Assert.Equal(2, Read<Tipped>("City,Amount,Tip\nBerlin,10,2\n", "csv").Tip);
        Assert.Empty(_counters);
        Assert.Equal(0, Read<Tipped>("City,Amount,Gratuity\nBerlin,10,2\n", "csv").Tip);
        Assert.Matches("^warning: .*Tip of Tipped", Assert.Single(_counters).Key);
    }

    [Fact]
    public void Class_GetsFieldsForAllItsState_AndAnEmptyInitializerHidesNothing()
    {
        Settable read = Read<Settable>("""{"town":"Berlin","count":2,"tags":["a"],"scratch":3}""");
        Assert.Equal((2, "a", 0), (read.Count, Assert.Single(read.Tags), read.Scratch));
        Assert.Matches("^warning: .*City of Settable", Assert.Single(_counters).Key);
    }

    [Fact]
    public void NumberOfAClass_NeedsItsField_UnlessZerosAreOmitted()
    {
        Assert.Matches("line 2, .*no field for Count of Settable", Fails<Settable>("City,Number\nRome,2\n", "csv"));
        Assert.Matches("no field for Count of Settable", Fails<Settable>("""{"city":"Rome"}""", "jsonl"));
        Assert.Matches("no field for Count of Settable", Fails<Settable[]>("""[{"city":"Rome"}]""", "jsonl"));
        Assert.Equal(0, Read<Outer<Settable>>("""{"$grain":"cart","inner":{"city":"Rome"}}""").Inner.Count);
        Assert.Matches("^warning: .*Count of Settable", Assert.Single(_counters).Key);
    }

    [Theory]
    [InlineData("jsonl", """{"page":"a"}""")]
    [InlineData("jsonl", """{"page":"a","referrer":null}""")]
    [InlineData("lines", "a\n")]
    public void TextThatARecordLacks_IsEmptyAsInEarlierReleases_WithAWarning(string format, string input)
    {
        Assert.Equal(new Visit("a", ""), Read<Visit>(input, format));
        Assert.Matches("^warning: .*Referrer of Visit", Assert.Single(_counters).Key);
    }

    [Theory]
    [InlineData("csv", "page,referrer,tags\nhome,,\n")]
    [InlineData("csv", "page,other\nhome,1\n")]
    [InlineData("jsonl", """{"page":"home","referrer":null}""")]
    public void ObjectThatARecordLacks_IsNullAsInEarlierReleases_WithAWarning(string format, string input)
    {
        Assert.Equal(new Linked("home", null!, null!), Read<Linked>(input, format));
        Assert.Equal(2, _counters.Count(static counter => counter.Key.Contains("without a value", StringComparison.Ordinal)));
    }

    [Fact]
    public void TextThatIsRequiredOrNested_NeedsItsField()
    {
        Assert.Matches("page .* it is null", Fails<Visit>("""{"page":null,"referrer":"a"}""", "jsonl"));
        Assert.Matches("no field for Referrer", Fails<Outer<Visit>>("""{"inner":{"page":"a"}}""", "jsonl"));
    }

    [Fact]
    public void ValuesOfTheConstructor_AreNotOverwritten()
    {
        Cleaned read = Read<Cleaned>("""{"city":" Rome ","length":99}""");
        Assert.Equal(("Rome", 6), (read.City, read.Length));
        Assert.Matches("^warning: .*Length of Cleaned was not read", Assert.Single(_counters).Key);
    }

    [Fact]
    public void CodeWithoutAnnotations_KeepsItsEmptyText_WithAWarning()
    {
        Assert.Equal("", Read<Unannotated>("""{"town":"Berlin"}""").City);
        Assert.Matches("^warning: .*City", Assert.Single(_counters).Key);
    }

    [Fact]
    public void FormsThatEarlierReleasesRead_AreStillRead()
    {
        Assert.Equal(new Tipped("", 31), Read<Tipped>("Amount,City\n0x1F\n", "csv"));
        Assert.Equal(new Tipped("[1, 2]", 3), Read<Tipped>("""{"city":[1, 2],"amount":" +3 "}"""));
        Assert.Equal(("a", 1), Read<(string, int)>("a 1\n", "lines"));
        Assert.Equal(long.MinValue + 5, Read<long>("\0\0\0\0\0\0\0\u0005", "fixed:8"));
    }

    [Theory]
    [InlineData("lines", "1700000000\n")]
    [InlineData("jsonl", "1700000000.0\n")]
    [InlineData("csv", "time\n\"1700000000\"\n")]
    public void Number_IsReadAsText(string format, string input) => Assert.Equal(1_700_000_000, Read<long>(input, format));

    [Fact]
    public void SingleValue_ThatWouldBeAGuess_IsAnError()
    {
        Assert.Matches("has 2 fields", Fails<long>("a,b\n1,2\n", "csv"));
        Assert.Matches("it is empty", Fails<long>("\n", "lines"));
        Assert.Matches("is no Int32", Fails<int>("2.000\n", "lines"));
        Assert.Matches("is no Decimal", Fails<decimal>("1,5\n", "lines"));
        Assert.Matches("is no DateOnly", Fails<DateOnly>("2026-03-01T02:00:00Z\n", "lines"));
        Assert.Matches("is no TimeOnly", Fails<TimeOnly>("2026-03-01T02:00:00Z\n", "lines"));
        Assert.Matches("several members", Fails<DayOfWeek>("Monday,Tuesday\n", "lines"));
        Assert.Null(Read<long?>("\n", "lines"));
    }

    [Theory]
    [InlineData("01/02/2026", 1)]
    [InlineData("1-2-2026", 1)]
    [InlineData("01/13/2026", 0)]
    [InlineData("02-Jan-2026", 0)]
    [InlineData("2026-01-02", 0)]
    public void DateThatMayBeginWithTheDay_HasAWarning(string date, int warnings)
    {
        Assert.Equal(1, Read<DateOnly>(date, "lines").Month);
        Assert.Equal(warnings, _counters.Count);
    }

    [Theory]
    [InlineData("March 3", 1)]
    [InlineData("1.5", 1)]
    [InlineData("10:30:00.12345 +0100", 1)]
    [InlineData("01/31/55", 1)]
    [InlineData("Sun, 01 Mar 2026 02:00:00 GMT", 0)]
    [InlineData("2026-03-01T02:00:00.1234-0100", 0)]
    public void DateWhoseYearIsAssumed_HasAWarning(string date, int warnings)
    {
        Read<DateTimeOffset>(date, "lines");
        Assert.Equal(warnings, _counters.Count);
    }

    [Theory]
    [InlineData("23:00:00", "23:00:00")]
    [InlineData("24:00:00", "1.00:00:00")]
    [InlineData("-25:01:02.5", "-1.01:01:02.5000000")]
    [InlineData("-00:01:02", "-00:01:02")]
    [InlineData("25.01:02:03", "25.01:02:03")]
    [InlineData("25:01:02:03", "25.01:02:03")]
    public void HoursOfADuration_NeverBecomeDays(string text, string expected) =>
        Assert.Equal(expected, $"{Read<TimeSpan>(text, "lines"):c}");

    [Fact]
    public void ConverterThatATableDoesNotUse_HasAWarning()
    {
        Assert.Equal(2026, Read<Stamped>("At\n2026-01-02\n", "csv").At.Year);
        Assert.Matches("^warning: .*At of Stamped .*JsonConverter", Assert.Single(_counters).Key);
        Read<Stamped>("""{"at":60}""");
        Assert.Empty(_counters);
    }

    [Fact]
    public void TimeWithAZone_IsUtc_AtEveryDepth()
    {
        Assert.Equal("2026-03-01T02:00:00.0000000Z", $"{Read<DateTime>("2026-03-01T02:00:00Z", "lines"):O}");
        Assert.Equal("2026-03-01T02:00:00.0000000Z", $"{Read<DateTime[]>("[\"2026-03-01T03:00:00+01:00\"]")[0]:O}");
    }

    [Fact]
    public void AttributesAndTypesOfSystemTextJson_Work()
    {
        Annotated read = Read<Annotated>(
            """{"at":60,"any":"12","shape":{"radius":2,"$type":"circle"},"data":"AQI=","days":{"1":[1,"a"]}}""");
        Assert.Equal((DateTime.UnixEpoch.AddMinutes(1), "12"), (read.At, read.Any.GetString()));
        Assert.Equal(new Circle(2), read.Shape);
        Assert.Equal<byte>([1, 2], read.Data);
        Assert.Equal(2, read.Days[DayOfWeek.Monday].GetArrayLength());
    }

    [Fact]
    public void MetadataOfAGrainState_IsNotSilentlyTakenForItsMembers()
    {
        Assert.Equal(new State("ann", "cart", null), Read<State>("""{"$key":"ann","$name":"cart","$type":"Cart"}"""));
        Assert.Matches("^warning: .*Name of State", Assert.Single(_counters).Key);
    }

    private string Fails<T>(string input, string format) => Assert.Throws<MapReduceException>(() => Read<T>(input, format)).Message;

    private T Read<T>(string input, string format = "jsonl")
    {
        List<T> records = [];
        _counters = Lambdas.Run(Lambdas.Job<T, int, int>(Keep, static (_, _, _) => { }).Define(), input, format).Counters;
        return Assert.Single(records);

        (int, int) Keep(T record)
        {
            records.Add(record);
            return default;
        }
    }

    private sealed record Tipped(string City, long Amount)
    {
        public long Tip { get; init; }
    }

    private sealed record Visit([property: JsonRequired] string Page, string Referrer);

    private sealed record Outer<T>(T Inner);

    private sealed record State(string Key, string? Name, [property: JsonPropertyName("Type")] string? Type);

    private sealed record Linked(string Page, Uri Referrer, List<string> Tags);

    private sealed record Cleaned(string City)
    {
        public string City { get; init; } = City.Trim();

        public int Length { get; } = City.Length;
    }

    private sealed class Settable
    {
        public string City { get; set; } = "";

        public int Count { get; private set; }

        public List<string> Tags { get; } = [];

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool IsPaid { get; set; }

        [JsonIgnore]
        public int Scratch { get; set; }
    }

    private sealed record Stamped([property: JsonConverter(typeof(UnixTime))] DateTime At);

    private sealed record Annotated(
        [property: JsonConverter(typeof(UnixTime))] DateTime? At, JsonElement Any, Shape Shape, byte[] Data,
        Dictionary<DayOfWeek, JsonElement> Days);

    [JsonDerivedType(typeof(Circle), "circle")]
    private abstract record Shape;

    private sealed record Circle(int Radius) : Shape;

    private sealed class UnixTime : JsonConverter<DateTime>
    {
        public override DateTime Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            DateTime.UnixEpoch.AddSeconds(reader.GetInt64());

        public override void Write(Utf8JsonWriter writer, DateTime value, JsonSerializerOptions options) => writer.WriteNullValue();
    }

#nullable disable
    private sealed record Unannotated(string City);
}
