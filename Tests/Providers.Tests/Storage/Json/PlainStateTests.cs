using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Quorleans.Providers.Storage.Json;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Storage.Json;

/// <summary>
/// A state that is written without the check must pass the check, and have the same bytes. Both readers must give the same state.
/// </summary>
public sealed partial class PlainStateTests(OpenSerializers serializers) : IClassFixture<OpenSerializers>
{
    private static readonly string[] Texts =
    [
        "", "tea", "null", "$id", "$type", "#aliases", "2024-05-06T07:08:09+02:00", "/Date(0)/", "0001-01-01T00:00:00+01:00", "1=again2",
        "{\"$id\":\"1=again2\"}", "a\\b\n\0\u007f\u0085\u2028'<", "\ufeffé😀\uffff", "{", " ", "\ud800",
    ];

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
    ];

    private StateJsonSerializer Own => (StateJsonSerializer)serializers.Own;

    [Fact]
    public void RandomStates_HaveTheBytesOfACheckedWrite() => Assert.All(
        [typeof(Numbers), typeof(Times), typeof(Position), typeof(Nested), typeof(Dictionary<string, string>), typeof(List<decimal?>),
            typeof(Dictionary<Guid, DateTimeOffset>), typeof(Dictionary<long, double>), typeof(Dictionary<int, DateTime?>),
            typeof(Dictionary<string, TimeSpan>), typeof(HashSet<string>), typeof(string[][]), typeof(List<byte[]>), typeof(string)],
        (Type type) => Assert.InRange(CountPlain(type, seeds: Depth.Of(2000)), Depth.Of(200), Depth.Of(2000)));

    /// <summary>These classes were made to show losses.</summary>
    [Fact]
    public void RandomStates_OfAllClassesOfTheTests_AreCheckedOrPass() => Assert.NotEqual(0, typeof(Numbers).Assembly.GetTypes()
        .Where(static type => type is { IsAbstract: false, ContainsGenericParameters: false } && OrleansMembers.HasSerializer(type))
        .Sum(type => CountPlain(type, seeds: 40)));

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

    private static object? Make(Type type, Random random, int depth)
    {
        T Any<T>(params T[] values) => values[random.Next(values.Length)];
        long Number() => Any(0, -1, long.MinValue, long.MaxValue, random.NextInt64() >> random.Next(64));
        long Ticks() => Any(0, DateTime.MaxValue.Ticks, random.NextInt64(DateTime.MaxValue.Ticks), random.Next() * 100_000_000L);
        int Bits() => (int)Number();
        object? Inner(Type inner) => Make(inner, random, depth + 1);

        if (depth > 3 || (depth > 0 && random.Next(5) == 0)) return type.IsValueType ? Activator.CreateInstance(type) : null;
        type = Nullable.GetUnderlyingType(type) ?? type;
        object? scalar = type.Name switch
        {
            nameof(String) => Any(Texts),
            nameof(Boolean) => Any(true, false),
            nameof(Byte) => (byte)Number(),
            nameof(Int32) => Any(Bits(), int.MinValue),
            nameof(UInt32) => (uint)Number(),
            nameof(Int64) => Number(),
            nameof(Double) => Any(Number(), 0.1, double.Epsilon, double.MaxValue, BitConverter.Int64BitsToDouble(Number())),
            nameof(Decimal) => new decimal(Bits(), Bits(), Any(0, Bits()), Any(true, false), (byte)random.Next(29)),
            nameof(Guid) => new Guid(Bits(), 1, 2, BitConverter.GetBytes(Number())),
            nameof(TimeSpan) => new TimeSpan(Number()),
            nameof(DateTime) => new DateTime(Ticks(), Any(DateTimeKind.Utc, DateTimeKind.Unspecified)),
            nameof(DateTimeOffset) when Ticks() is var ticks =>
                new DateTimeOffset(ticks, TimeSpan.FromMinutes(Any(0, 345, 840) * (ticks < TimeSpan.TicksPerDay ? -1 : 1))),
            _ => type.IsEnum ? Enum.ToObject(type, random.Next(-1, 9)) : null,
        };
        if (scalar is not null) return scalar;
        if (type.IsSZArray)
        {
            Array array = Array.CreateInstanceFromArrayType(type, random.Next(3));
            for (int i = 0; i < array.Length; i++) array.SetValue(Inner(type.GetElementType()!), i);
            return array;
        }

        if (type.Name is "List`1" or "HashSet`1" or "Dictionary`2")
        {
            object items = Activator.CreateInstance(type)!;
            for (int left = random.Next(3); left > 0; left--)
            {
                object? item = Inner(type.GenericTypeArguments[0]);
                if (items is not IDictionary entries) type.GetMethod("Add")!.Invoke(items, [item]);
                else if (item is not null) entries[item] = Inner(type.GenericTypeArguments[1]);
            }

            return items;
        }

        if (type.IsAbstract || type.IsArray || type.Assembly != typeof(Numbers).Assembly) return null;
        object made = RuntimeHelpers.GetUninitializedObject(type);
        foreach (FieldInfo field in MemberReflection.Fields(type)) field.SetValue(made, Inner(field.FieldType));
        return made;
    }

    private void AssertRefused<T>(T state) => Assert.Throws<StateRefusedException>(() => Own.Serialize(state));

    private int CountPlain(Type type, int seeds)
    {
        Func<object?, bool> isPlain = new Func<object?, bool>(IsPlain<object>).Method.GetGenericMethodDefinition()
            .MakeGenericMethod(type).CreateDelegate<Func<object?, bool>>(this);
        return Enumerable.Range(0, seeds).Count(seed => isPlain(Make(type, new Random(seed), depth: 0)));
    }

    private bool IsPlain<T>(object? state)
    {
        if (Own.TryWritePlain((T?)state) is not { } plain) return false;
        Assert.Equal(Own.WriteAndCheck((T?)state).ToString(), plain.ToString());
        Assert.True(IsReadPlainly<T>(plain), plain.ToString());

        // Two reads differ in a member that keeps a random initial value.
        Random random = new(plain.ToArray().Sum(static one => one));
        bool isRepeatable = typeof(T) != typeof(Times) && (typeof(T).DeclaringType == GetType() || StateModel.IsFramework(typeof(T)));
        for (int i = 0; isRepeatable && i < 10; i++) IsReadPlainly<T>(Change(plain.ToString(), random));
        return true;
    }

    private bool IsReadPlainly<T>(BinaryData json)
    {
        (object? state, string? expected) = (null, null);
        Exception? failure = Record.Exception(() => state = Own.TryReadPlain<T>(json));
        if (failure is null && state is null) return false;
        Exception? expectedFailure = Record.Exception(() => expected = Own.Serialize(Own.ReadAny<T>(json)).ToString());
        string? actual = state is null ? null : Own.Serialize((T)state).ToString();
        Assert.True(expected == actual && expectedFailure?.Message == failure?.Message, $"{json}\n{expected}\n{actual}");
        return true;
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
