using CsCheck;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Jobs;
using Quorleans.MapReduce.Tests.Tasks;

namespace Quorleans.MapReduce.Tests.Typed;

public sealed class KeyTests
{
    // With a power of two, the hash ignores the case of ASCII letters by chance.
    private const int Reducers = 7;
    private static readonly string[] Cases = ["Tea", "tea", "TEA", "σας", "ΣΑΣ", "σασ", "É", "é"];

    [Fact]
    public void EqualKeys_Meet_UnderTheFirstOfThem()
    {
        Assert.Equal(["0 2", "NaN 2"], Count([-0.0, 0.0, double.NaN, double.CopySign(double.NaN, 1)]));
        Assert.Equal(["1.50 3"], Count([1.50m, 1.5m, 1.500m]));
        Assert.Equal(["(0, 1.0) 2"], Count([(0.0, 1.0m), (-0.0, 1m)], codec: Codecs.Pair<double, decimal>()));
        Assert.Equal(["Tea 3", "É 2", "σας 3"], Count(Cases, StringComparer.OrdinalIgnoreCase));
        Assert.Equal(["Tea 3"], Count(Cases[..3], StringComparer.InvariantCultureIgnoreCase));
        Assert.Equal(["-1 2", "2 2"], Count([-1m, 1m, 2m, -2m], Comparer<decimal>.Create(static (a, b) => (a * a).CompareTo(b * b))));
    }

    [Fact]
    public void Keys_ArriveInTheOrderOfTheirType()
    {
        decimal[] extremes = [decimal.MinValue, decimal.MaxValue, 1e-28m, -1e-28m];
        AssertSorted(Gen.OneOf(Gen.Decimal, Gen.Decimal[-2, 2], Gen.Int[0, 3].Select(i => extremes[i])));
        AssertSorted(Gen.Select(Gen.SByte[-2, 2], Gen.Bool, Gen.Guid));
        AssertSorted(Gen.Select(Gen.Enum<DayOfWeek>().Nullable(), Gen.DateTime));
        AssertSorted(Gen.Select(Gen.Char['\0', '\u0002'], Gen.Float[-9, 9]));
    }

    [Fact]
    public void Tuple_IsGroupedByItsFirstPart_WithoutACodec()
    {
        (string, decimal)[] keys = [("a", 10m), ("a\0", 1m), ("a", -2.50m), ("a", 3m)];
        var job = Lambdas.Job((int i) => (keys[i], i), static (key, values, context) => context.Write(key, values));
        JobResult result = Lambdas.Run((job with { Grouping = KeyGroupings.FirstOfPair }).Define(), Numbers(keys.Length));
        Assert.Equal(["(a, -2.50) [2,3,0]", "(a\0, 1) [1]"], result.Lines);
        Assert.Throws<NotSupportedException>((job with { Grouping = KeyGroupings.FirstBytes(2) }).Define);
    }

    [Fact]
    public void KeyThatIsNotComparedByItsFields_IsRefused_BeforeTheJobStarts()
    {
        Assert.Matches("its List<Int32> is not", Assert.Throws<NotSupportedException>(Counting<(int, List<int>)>([]).Define).Message);
        Assert.Throws<NotSupportedException>(Counting<Caseless>([]).Define);
        Assert.Throws<NotSupportedException>(Counting<KeyTests>([]).Define);
        Assert.Throws<NotSupportedException>(Counting<object>([]).Define);
    }

    [Fact]
    public void UnknownOrderOfAReleasedType_KeepsItsPartitions_AndWarns()
    {
        JobDefinition job = (Counting(Cases) with { KeyOrder = Comparer<string>.Create(string.CompareOrdinal) }).Define();
        string input = Numbers(Cases.Length);
        JobResult result = Lambdas.Run(job, input, reducers: Reducers);
        Assert.Equal(Lambdas.Run(Counting(Cases).Define(), input, reducers: Reducers).Lines, result.Lines);
        Assert.Matches("^warning: .*KeyOrder", Assert.Single(result.Counters).Key);
        Assert.Empty(Lambdas.Run(job, input).Counters);
        Assert.Empty(Lambdas.Run(job with { TotalOrder = true }, input, reducers: Reducers).Counters);
    }

    [Fact]
    public void NullText_WhichBecomesEmpty_IsReported() =>
        Assert.Matches("^warning: .*null", Assert.Single(Lambdas.Run(Counting<string?>([null]).Define(), "0").Counters).Key);

    [Fact]
    public void FailedReducer_NamesItsKeyAsText()
    {
        var job = Lambdas.Job(static (int i) => (("a", 1.5m), i), static (_, _, _) => throw new InvalidOperationException());
        Assert.Matches(@"key ""\(a, 1.5\)""", Assert.Throws<MapReduceException>(() => Lambdas.Run(job.Define(), "1")).Message);
    }

    // During an upgrade, all map tasks of a step must choose the same partition for a key.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Plan_DecidesThePartitions(bool hasOlderCoordinator)
    {
        using JobFolder folder = new();
        folder.Add("a", Numbers(Cases.Length));
        JobSpec spec = TaskDriver.SpecOf(folder, $"{typeof(KeyTests).Assembly.Location}:{nameof(IgnoringCase)}");
        using TaskDriver driver = new(folder, spec with { Reducers = Reducers, Maps = 3 });
        PlanOutcome plan = driver.Plan(avoidsOlderTrackers: !hasOlderCoordinator);
        Assert.Equal(hasOlderCoordinator ? 1 : 3, File.ReadAllBytes(plan.File)[0]);
        driver.Map(0, plan);
        long groups = Enumerable.Range(0, Reducers).Sum(i => TaskDriver.Done(driver.Reduce(0, plan, i)).Reduce!.Groups);
        Assert.Equal(hasOlderCoordinator, groups > 3);
    }

    private static void AssertSorted<T>(Gen<T> keys) => keys.Array[200].Sample(
        static all =>
        {
            List<T> seen = [];
            Lambdas.Run(Lambdas.Job((int i) => (all[i], i), (key, _, _) => seen.Add(key)).Define(), Numbers(all.Length));
            Assert.Equal(all.Distinct().Order(), seen);
        },
        iter: 5);

    private static string[] Count<T>(T[] keys, IComparer<T>? order = null, ICodec<T>? codec = null)
    {
        JobDefinition job = (Counting(keys) with { KeyOrder = order, KeyCodec = codec }).Define();
        JobResult result = Lambdas.Run(job, Numbers(keys.Length), reducers: Reducers);
        Assert.Empty(result.Counters);
        return [.. result.Lines.Order(StringComparer.Ordinal)];
    }

    private static TypedJob<int, T, int> Counting<T>(T[] keys) =>
        Lambdas.Job((int i) => (keys[i], 1), static (key, values, context) => context.Write(key, values.Sum()));

    private static string Numbers(int count) => string.Join('\n', Enumerable.Range(0, count));

    public sealed class IgnoringCase : IMapReduceApplication
    {
        public IReadOnlyList<JobDefinition> Define(JobArguments arguments) =>
            [(Counting(Cases) with { KeyOrder = StringComparer.OrdinalIgnoreCase }).Define()];
    }

    private sealed record Caseless(string Text)
    {
        public bool Equals(Caseless? other) => Text.Equals(other?.Text, StringComparison.OrdinalIgnoreCase);

        public override int GetHashCode() => Text.Length;
    }
}
