using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Quorleans.Providers.Storage.Json;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Storage.Json;

/// <summary>
/// A state that is written without the check must pass the check, and have the same bytes. Both readers must give the same state.
/// </summary>
public sealed partial class PlainStateTests(OpenSerializers serializers, Serializers usual)
    : IClassFixture<OpenSerializers>, IClassFixture<Serializers>
{
    // Values that other programs or earlier classes may have written.
    private static readonly string[] Tokens =
    [
        "null", "true", "0", "-0", "-0.0", "0.00", "-1", "1.0", "1.50", "1e2", "1E+400", "010", "256", "2147483648", "9007199254740993",
        "79228162514264337593543950336", "0.12345678901234567890123456785", "NaN", "[]", "{}", "{\"$ref\":\"0\"}", "\"\"", "\"1\"",
        "\"+1\"", "\"\\ud800\"", "\"\\u0031\"", "\"AQ\"", "\"AQ==\"", "\"1.02:03\"", "\"25:00:00\"", "\"1:2:3\"", "\"2 Ordinal\"",
        "\"1=again2\"", "\"1 OrdinalIgnoreCase\"", "\"2024-05-06\"", "\"2024-05-06T07:08\"", "\"2024-05-06T07:08+02\"",
        "\"2024-05-06T07:08:09\"", "\"2024-05-06T07:08:09.Z\"", "\"2024-05-06T07:08:09Z\"", "\"2024-05-06T07:08:09+02\"",
        "\"2024-05-06T07:08:09.5-02:30\"", "\"2024-05-06T07:08:09.123456789Z\"", "\"0001-01-01T00:00:00+01:00\"", "\"2024-05-06T24:00:00\"",
        "\"Count\"", "\"count\"", "\"#Name\"", "\"Items\"", "\"$id\"", "\"#aliases\"",
        "\"07:08\"", "\"07:08:09\"", "1E+39", "0.123456789",
    ];

    private enum Way
    {
        Plain,
        Partly,
        Whole,
        Refused,
    }

    private StateJsonSerializer Own => (StateJsonSerializer)serializers.Own;

    [Fact, Slow]
    public void RandomStates_HaveTheBytesOfACheckedWrite() => Assert.All(
        [typeof(Numbers), typeof(Times), typeof(Position), typeof(Nested), typeof(Dictionary<string, string>), typeof(List<decimal?>),
            typeof(Dictionary<Guid, DateTimeOffset>), typeof(Dictionary<long, double>), typeof(Dictionary<int, DateTime?>),
            typeof(Dictionary<string, TimeSpan>), typeof(HashSet<string>), typeof(string[][]), typeof(List<byte[]>), typeof(string)],
        (Type type) => Assert.InRange(CountPlain(type, seeds: Depth.Of(2000)), Depth.Of(200), Depth.Of(2000)));

    /// <summary>These classes were made to show losses.</summary>
    [Fact, Slow]
    public void RandomStates_OfAllClassesOfTheTests_AreCheckedOrPass() => Assert.NotEqual(0, typeof(Numbers).Assembly.GetTypes()
        .Where(static type => type is { IsAbstract: false, ContainsGenericParameters: false } && OrleansMembers.HasSerializer(type))
        .Sum(type => CountPlain(type, seeds: 40)));

    [Fact, Slow]
    public void RandomTypes_AreWrittenReadAndRefused_AsWithTheWholeCheck()
    {
        double minutes = double.Parse(Environment.GetEnvironmentVariable("QUORLEANS_PLAIN_MINUTES") ?? "0", CultureInfo.InvariantCulture);
        (long start, int[] counts, List<string> failures) = (Stopwatch.GetTimestamp(), new int[4], []);
        for (int seed = 0; failures.Count < 10 && (seed < 250 || Stopwatch.GetElapsedTime(start).TotalMinutes < minutes); seed++)
        {
            Type type = Building.Next(new Random(seed), levels: 1 + (seed % 3));
            StateJsonSerializer own = seed % 4 == 0 ? (StateJsonSerializer)usual.Own : Own;
            Exception? failure = Record.Exception(() => Try(type, own, seed, 12, false).ToList().ForEach(way => counts[(int)way]++));
            if (failure is not null) failures.Add($"Seed {seed}: {(failure is Xunit.Sdk.XunitException ? failure.Message : failure)}");
        }

        Assert.True(failures.Count == 0, string.Join("\n\n", failures));
        TestContext.Current.TestOutputHelper!.WriteLine($"{string.Join(", ", Enum.GetValues<Way>().Zip(counts))}");
        Assert.All(counts, static count => Assert.InRange(count, 100, int.MaxValue));
    }

    [Fact]
    public void OrdinaryMembers_NeedNoCheck_AndAnOddOneOnlyItsOwn()
    {
        Item shared = new();
        Assert.All(
            [
                WayOf(new DateTime(2024, 5, 6, 7, 8, 9, DateTimeKind.Local)), WayOf(0.1f), WayOf(new DateOnly(2024, 5, 6)),
                WayOf(new TimeOnly(7, 8)), WayOf(new Money(1, "EUR")), WayOf<Money?>(new Money(1, "EUR")), WayOf((1, "a")),
                WayOf<IReadOnlyList<Item>>([shared, shared]), WayOf(new Queue<int>([1])), WayOf(ImmutableArray.Create(1)),
                WayOf(new HashSet<string>(StringComparer.OrdinalIgnoreCase)), WayOf(new Account()), WayOf<Shape>(new Circle()),
                WayOf(new Unmarked()), WayOf(new Building.Inheriting<int>(1, 2, 3)), WayOf(new Building.Constructed<int>(1, 2)),
                WayOf(new Building.Guarded<int>()), WayOf(new Building.Hiding<int>()), WayOf<ImmutableArray<int>?>([1]),
            ],
            static way => Assert.Equal(Way.Plain, way));
        Assert.Equal(Way.Partly, WayOf(new Building.Computed<object> { Value = 1 }));

        (Item[] Lines, Uri Link) state = ([.. Enumerable.Range(0, 300).Select(static _ => new Item())], new("https://example.com/"));
        Assert.NotNull(Own.TryReadPlain<(Item[], Uri)>(Own.TryWriteAndCheckOdd(state, out PlainWriter writer)!));
        Assert.Equal(("\"https://example.com/\"".Length, "Item2"), (writer.OddLength, writer.Cause?.Info.Name));

        Way WayOf<T>(T value) => Compare<Box<T>>((StateJsonSerializer)usual.Own, new Box<T> { Value = value });
    }

    [Fact]
    public void CallbackOfAWrite_RunsOnce_AlsoIfALaterValueNeedsTheWholeCheck()
    {
        List<int> shared = [1];
        Assert.Equal(1, serializers.Copy((Stamp: new Building.Stamping(), shared, shared)).Stamp.Writes);
    }

    [Fact]
    public void CodeThatRunsInARead_KeepsTheCheck()
    {
        AssertRefused(new Trimmed(" tea") { Name = " tea" });
        AssertRefused(new Swapped(1, 2));
        AssertRefused(new Counting { Value = 1 });
        AssertRefused(new SharedInitial { Items = [1], Inner = new Holder { Items = [2] } });
        AssertRefused(new Parity { Items = [1, 3] });
    }

    [Fact]
    public void ValuesWithoutAnExactForm_KeepTheCheck()
    {
        AssertRefused(new List<string> { "\ud800" });
        AssertRefused(new Parity().Items);
        AssertRefused(new List<float> { 7.038531E-26f });
        Nested cycle = new();
        cycle.Next = cycle;
        Nested copy = serializers.Copy(cycle);
        Assert.Same(copy, copy.Next);
    }

    [Fact]
    public void MemberWithTheNameOfTheAliases_IsReadBack()
    {
        Person state = new() { Aliases = ["Ann"] };
        Assert.Equal(["Ann"], serializers.Copy(state).Aliases);
        Assert.Equal(["Ann"], Own.ReadAny<Person>(Own.Serialize(state))!.Aliases);
        Assert.Equal(["Ann"], Own.ReadAny<Member>(Own.Serialize(new Member(["Ann"])))!.Aliases);
    }

    [GeneratedRegex(@"""(?:[^""\\]|\\.)*""|[-+.\w]+")]
    private static partial Regex Token();

    [GeneratedRegex(@",""#?\w+"":(?:""(?:[^""\\]|\\.)*""|[-+.\w]+)")]
    private static partial Regex SimpleMember();

    // Replaces a name or a value, or leaves a member out.
    private static BinaryData Change(string json, Random random)
    {
        bool omits = random.Next(4) == 0 && SimpleMember().IsMatch(json);
        Match place = random.GetItems((omits ? SimpleMember() : Token()).Matches(json).ToArray(), 1)[0];
        return new(json.Remove(place.Index, place.Length).Insert(place.Index, omits ? "" : Tokens[random.Next(Tokens.Length)]));
    }

    // The checked write shows all values, comparers and shared objects of a state.
    private static string Describe<T>(StateJsonSerializer own, Func<T?> read)
    {
        T? state = default;
        string? json = null;
        if (Record.Exception(() => state = read()) is { } failure) return $"unreadable: {failure.Message}";
        return Record.Exception(() => json = own.WriteAndCheck(state).ToString())?.Message ?? json!;
    }

    private static bool IsReadPlainly<T>(StateJsonSerializer own, BinaryData json)
    {
        if (own.TryReadPlain<T>(json) is null) return false;
        (string expected, string actual) = (Describe(own, () => own.ReadAny<T>(json)), Describe(own, () => own.Deserialize<T>(json)));
        Assert.True(expected == actual || expected != Describe(own, () => own.ReadAny<T>(json)), $"{json}\n{expected}\n{actual}");
        return true;
    }

    private void AssertRefused<T>(T state) => Assert.Throws<StateRefusedException>(() => Own.Serialize(state));

    private int CountPlain(Type type, int seeds) => Try(type, Own, 0, seeds, isTame: true).Count(static way => way == Way.Plain);

    private static IEnumerable<Way> Try(Type type, StateJsonSerializer own, int first, int seeds, bool isTame)
    {
        var compare = new Func<StateJsonSerializer, object?, Way>(Compare<object>).Method.GetGenericMethodDefinition()
            .MakeGenericMethod(type).CreateDelegate<Func<StateJsonSerializer, object?, Way>>();
        return Enumerable.Range(first, seeds).Select(seed => compare(own, new RandomValues(new Random(seed), isTame).Make(type)));
    }

    private static Way Compare<T>(StateJsonSerializer own, object? value)
    {
        T? state = value is T typed ? typed : default;
        (BinaryData? fast, BinaryData? whole, PlainWriter writer) = (null, null, null!);
        Exception? refusal = Record.Exception(() => whole = own.WriteAndCheck(state));
        Exception? early = Record.Exception(() => fast = own.TryWriteAndCheckOdd(state, out writer));
        (string? expected, string? actual) = (refusal?.Message ?? whole?.ToString(), early?.Message ?? fast?.ToString());

        // A computed member may have another value each time.
        Assert.True(actual is null || expected == actual || expected != Describe(own, () => state), $"{typeof(T)}\n{expected}\n{actual}");
        if (whole is null) return Way.Refused;
        Assert.True(IsReadPlainly<T>(own, whole) || fast is null || writer.OddLength > 0, expected);

        // Two reads differ in a member that keeps a random initial value.
        bool isRepeatable = typeof(T) != typeof(Times)
            && (typeof(T).DeclaringType == typeof(PlainStateTests) || typeof(T).IsGenericType || StateModel.IsFramework(typeof(T)));
        Random random = new(whole.ToArray().Sum(static one => one));
        for (int i = 0; isRepeatable && fast is not null && i < 10; i++) IsReadPlainly<T>(own, Change(expected!, random));
        return fast is null ? Way.Whole : writer.OddLength > 0 ? Way.Partly : Way.Plain;
    }

    private class Numbers
    {
        public int Count { get; set; } = 3;
        public long? Large { get; set; } = 4;
        public uint Unsigned { get; init; }
        public bool Flag { get; set; } = true;
        public double Ratio { get; set; } = 1;
        public decimal Price { get; set; } = 1;
        public DayOfWeek? Day { get; set; }
        public bool IsEmpty => Count == 0;
        public decimal Cost => Price;
    }

    private sealed class Times : Numbers
    {
        public DateTime Created { get; set; } = DateTime.UtcNow;
        public DateTimeOffset Due { get; set; } = DateTimeOffset.UtcNow;
        public TimeSpan Limit { get; set; }
        public Guid Key { get; set; } = Guid.NewGuid();
        public string? Text { get; set; } = "new";
        public DateTimeOffset Deadline => Due;
    }

    [GenerateSerializer, Alias("plain-position")]
    internal sealed record Position(string? Name, int? Quantity, decimal Price, DateTimeOffset Added, List<string>? Tags)
    {
        [Id(0)] public byte[]? Picture { get; init; }
    }

    private sealed class Nested
    {
        public List<Position> Positions { get; } = [new("first", 1, 1, default, null)];
        public Dictionary<string, Holder>? Holders { get; set; } = new() { ["first"] = new() };
        public Holder Holder { get; set; } = new() { Items = [1] };
        public Numbers Numbers { get; set; } = new() { Count = 9 };
        public Holder Fixed { get; } = new();
        public Position Last { get; set; } = new("last", 1, 1, default, ["new"]);
        public int[] Steps { get; set; } = [];
        public Nested? Next { get; set; }
    }

    [GenerateSerializer, Alias("plain-person")]
    internal sealed class Person
    {
        [Id(0)] public List<string> Aliases { get; set; } = [];
    }

    [GenerateSerializer, Alias("plain-member")]
    internal sealed record Member(List<string> Aliases);

    private sealed class Holder
    {
        public List<int> Items { get; set; } = [];
    }

    private sealed record Trimmed(string Name)
    {
        public string Name { get; init; } = Name.Trim();
    }

    private sealed record Swapped(int First, int Second)
    {
        public int Second { get; init; } = First;
        public int First { get; init; } = Second;
    }

    private sealed class Counting
    {
        public int Value { get; set => field = value + 1; }
    }

    private sealed class SharedInitial
    {
        public SharedInitial() => Items = Inner.Items;

        public List<int> Items { get; set; }
        public Holder Inner { get; set; } = new();
    }

    private sealed class Parity
    {
        public HashSet<int> Items { get; set; } = new(EqualityComparer<int>.Create(static (a, b) => a % 2 == b % 2, static a => a % 2));
    }
}
