using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Numerics;

namespace Quorleans.MapReduce.Tests.Typed;

public sealed class ValueTests
{
    [Fact]
    public void Values_ArriveWhole()
    {
        var rare = (BigInteger.Pow(-7, 41), new Uri("a/b", UriKind.Relative), IPAddress.Loopback, Int128.MinValue, (Half)1.5, 6, 7, "\0");
        Assert.Equal(rare, Copy(rare));
        Assert.Equal("5", Copy(new Hidden(5)).ToString());
        Assert.Equal<int>([1, 2], Copy(ImmutableArray.Create(1, 2)));
        Assert.Equal(1, Copy(new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase) { ["a"] = 1 })["A"]);
        Assert.Equal(["a"], Copy(new HashSet<string> { "a" }));
        Assert.IsType<SortedSet<int>>(Copy<ISet<int>>(new SortedSet<int> { 2, 1 }));
        Assert.NotNull(Copy(new Node { Next = new Node() }).Next);
    }

    [Fact]
    public void ValuesThatWouldChange_AreRefused()
    {
        Node cycle = new();
        cycle.Next = cycle;
        Assert.Throws<NotSupportedException>(() => Copy(cycle));
        Assert.Throws<NotSupportedException>(() => Copy<Node>(new Leaf()));
        Assert.Throws<NotSupportedException>(() => Copy<List<int>>(new Page()));
        Assert.Throws<NotSupportedException>(() => Copy(new HashSet<string>(StringComparer.InvariantCultureIgnoreCase)));
        Assert.Throws<NotSupportedException>(Codecs.For<(int, object)>);
        Assert.Throws<NotSupportedException>(Codecs.For<List<Func<int>>>);
        Assert.Throws<NotSupportedException>(Codecs.For<int[,]>);
    }

    // Nodes of two releases exchange these bytes during an upgrade.
    [Fact]
    public void Layouts_KeepTheirBytes()
    {
        var key = ("a", 1.5m, new DateTime(2, DateTimeKind.Utc));
        var value = (new List<short?> { -1, null }, new DateOnly(1, 1, 2), true, DayOfWeek.Monday, new HashSet<char> { 'a' });
        Assert.Equal("0101017FFF010000" + "80000001" + "01" + "80000001" + "01000001006100", Convert.ToHexString(Bytes(value)));
        Assert.Equal("01610000" + "0000000F000000000000000000010000" + "800000000000000201", Convert.ToHexString(Bytes(key)));
        KeySpy spy = new();
        Lambdas.Run(Lambdas.Job((int i) => (key, i), static (_, _, _) => { }).Define() with { Partitioner = spy }, "1");
        Assert.Equal("01610000" + "80000000000000000000000000000001800000001027E72F1F12813088000000" + "8000000000000002", spy.Key);
    }

    [Fact]
    public void Output_OfValuesWithAText_IsThatText_InTheInvariantCulture()
    {
        Assert.Equal("(a, 1.5)", Written(("a", 1.5)));
        Assert.Equal("Box { Content = 1.50 }", Written(new Box<object>(1.50m)));
        Assert.Equal("{ Sum = 1.5 }", Written(new { Sum = 1.5 }));
        Assert.Equal("01/31/2026", Written(new DateOnly(2026, 1, 31)));
        Assert.Equal(("True", "Monday", "5"), (Written(true), Written(DayOfWeek.Monday), Written(new Hidden(5))));
    }

    [Fact]
    public void Output_IsJson_WhereTheTextWouldBeTheNameOfAType()
    {
        List<string> files = ["é.txt", "a\nb"];
        Assert.Equal("""["é.txt","a\nb"]""", Written(files));
        Assert.Equal("""[1.5,[5,3],"Monday"]""", Written((1.5, files.Select(static file => file.Length), DayOfWeek.Monday)));
        Assert.Equal("""{"Content":["é.txt"]}""", Written(new Box<object>(files[..1])));
        Assert.Equal("""{"Content":null}""", Written(new Box<int[]?>(null)));
        Assert.Equal("""{"Content":{"Next":null}}""", Written(new Box<Node>(new Node())));
        Assert.Equal("""{"(1, 2)":"NaN"}""", Written(new Dictionary<(int, int), double> { [(1, 2)] = double.NaN }));
        Assert.Matches("cannot be written", Assert.Throws<Engine.MapReduceException>(() => Written(this)).Message);
    }

    [Fact]
    public void Output_HasAllMembersOfDerivedObjects_AtEveryDepth()
    {
        Node[] nodes = [new Leaf { Size = 1, Next = new Node { Next = new Leaf { Size = 2 } } }];
        Assert.Equal("""[{"Size":1,"Next":{"Next":{"Size":2,"Next":null}}}]""", Written(nodes));
        Assert.Equal("""{"a":1.5}""", Written(new Dictionary<string, IComparable> { ["a"] = 1.5 }));
        Assert.Equal("""[{"Key":1,"Value":2},null]""", Written(new List<KeyValuePair<int, int>?> { new(1, 2), null }));
        Assert.Matches("Hidden cannot be written", Assert.Throws<Engine.MapReduceException>(() => Written<Hidden[]>([new(5)])).Message);
        nodes[0].Next = nodes[0];
        Assert.Matches("cycle", Assert.Throws<Engine.MapReduceException>(() => Written(nodes)).Message);
    }

    [Fact]
    public void LocalTime_IsUtcInJson()
    {
        DateTime local = new DateTime(2026, 3, 1, 2, 0, 0, DateTimeKind.Utc).ToLocalTime();
        Dictionary<DateTime, DateTime?[]> times = new() { [local] = [local, new DateTime(2026, 1, 2)] };
        Assert.Equal("""{"2026-03-01T02:00:00Z":["2026-03-01T02:00:00Z","2026-01-02T00:00:00"]}""", Written(times));
    }

    private static string Written<T>(T value)
    {
        CultureInfo commas = (CultureInfo)CultureInfo.InvariantCulture.Clone();
        commas.NumberFormat.NumberDecimalSeparator = ",";
        var job = Lambdas.Job(static (int i) => (i, i), (_, _, context) =>
        {
            CultureInfo.CurrentCulture = commas;
            context.Write("", value);
            Assert.Same(commas, CultureInfo.CurrentCulture);
        });
        return Assert.Single(Lambdas.Run(job.Define(), "1").Lines)[1..];
    }

    private static T Copy<T>(T value) => Codecs.For<T>().Read(Bytes(value));

    private static byte[] Bytes<T>(T value)
    {
        ArrayBufferWriter<byte> bytes = new();
        Codecs.For<T>().Write(value, bytes);
        return bytes.WrittenSpan.ToArray();
    }

    private sealed record Box<T>(T Content);

    private class Node
    {
        public Node? Next { get; set; }
    }

    private sealed class Leaf : Node
    {
        public int Size { get; init; }
    }

    private sealed class Page : List<int>;

    private sealed class Hidden(int number)
    {
        public override string ToString() => $"{number}";
    }

    private sealed class KeySpy : IPartitioner
    {
        public string? Key { get; private set; }

        public int Partition(ReadOnlySpan<byte> key, int partitions)
        {
            Key = Convert.ToHexString(key);
            return 0;
        }
    }
}
