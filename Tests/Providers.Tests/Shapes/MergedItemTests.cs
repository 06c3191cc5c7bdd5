using Newtonsoft.Json;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>A new build takes two stored items for equal.</summary>
[Collection(nameof(ClassesNode))]
[Slow]
public sealed class MergedItemTests(OneNode node) : IDisposable
{
    private readonly Builds _builds = new(node.Clerk);

    public void Dispose() => _builds.Dispose();

    [Theory]
    [InlineData("class S { public ImmutableHashSet<string> V = ImmutableHashSet.Create<string>(@); }", "s.V = s.V.Add(k)")]
    [InlineData("class S { public ImmutableSortedSet<string> V = ImmutableSortedSet.Create<string>(@); }", "s.V = s.V.Add(k)")]
    [InlineData("class S { public ImmutableDictionary<string, int> V = ImmutableDictionary.Create<string, int>(@); }",
        "s.V = s.V.Add(k, 1)")]
    [InlineData("class S { public C V = []; } class C() : HashSet<string>(@);", "s.V.Add(k)")]
    [InlineData("class S { public C V { get; } = []; } class C() : Dictionary<string, int>(@);", "s.V[k] = 1")]
    [InlineData("class S { public HashSet<K> V = []; } sealed record K(string N) "
        + "{ public bool Equals(K o) => @.Equals(N, o.N); public override int GetHashCode() => 0; }", "s.V.Add(new(k))")]
    public async Task Read_ThatWouldLoseAnItem_IsRefused(string source, string add)
    {
        Build old = _builds.Compile(With("Ordinal"), $$"""foreach (string k in new[] { "tea", "TEA" }) {{add}}""");
        Build next = _builds.Compile(With("OrdinalIgnoreCase"), $"""string k = "tea"; {add}""");
        await old.RunAsync();

        Assert.Matches("S.V.*1 of 2", (await Assert.ThrowsAsync<JsonSerializationException>(() => next.ReadAsync())).Message);
        Assert.Equal(ClassProblemKind.Unreadable, Assert.Single((await next.CheckAsync()).Problems).Kind);
        Assert.Equal(await next.RunAsync("2"), await next.ReadAsync("2"));

        string With(string comparer) => source.Replace("@", $"StringComparer.{comparer}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("System.Dynamic.ExpandoObject V = new()", """s.V.TryAdd("a", K.Both.ToHashSet())""")]
    [InlineData("object V", "s.V = K.Both.ToHashSet()")]
    [InlineData("object V", "s.V = K.Both.ToImmutableHashSet()")]
    [InlineData("object V", "s.V = K.Both.ToDictionary(k => k, k => 1)")]
    [InlineData("object V", "s.V = K.Both.ToImmutableDictionary(k => k, k => true)")]
    [InlineData("object V", """s.V = new C { ["tea"] = new C(), ["TEA"] = new C { ["a"] = null } }""")]
    [InlineData("System.Collections.IEnumerable V", "s.V = K.Both.ToHashSet()")]
    [InlineData("ISet<K> V", "s.V = K.Both.ToHashSet()")]
    public async Task Read_ThatWouldLoseAnItemOfAnUndeclaredCollection_IsRefused(string member, string fill)
    {
        Build old = _builds.Compile(With("Ordinal"), fill);
        Build next = _builds.Compile(With("OrdinalIgnoreCase"));
        await old.UseAsync("S", "1", (Delegate[])old.TypeOf("Steps").GetField("All")!.GetValue(null)!);

        Assert.Empty((await old.CheckAsync()).Problems);
        Assert.Matches("S.V.*1 of 2", (await Assert.ThrowsAsync<JsonSerializationException>(() => next.ReadAsync())).Message);

        string With(string comparer) => $$"""
            class S { public {{member}}; }
            class C() : Dictionary<string, object>(StringComparer.{{comparer}});
            sealed record K(string N)
            {
                public static K[] Both => ["tea", "TEA"];
                public static implicit operator K(string name) => new(name);
                public bool Equals(K o) => StringComparer.{{comparer}}.Equals(N, o.N);
                public override int GetHashCode() => 0;
                public override string ToString() => N;
            }
            """;
    }

    [Fact]
    public async Task UndeclaredCollections_WithDistinctItems_AreRead()
    {
        Build build = _builds.Compile("class S { public object V; }", """
            HashSet<int> shared = [1, 2];
            s.V = new HashSet<object>
            {
                null, 1, shared, new HashSet<string>(), new Dictionary<string, int>(), new HashSet<byte[]> { new byte[2], new byte[2] },
                new Dictionary<string, object> { ["a"] = shared, ["b"] = new[] { 1, 1 } }, ImmutableSortedSet.Create(1.5m, 2m),
                new Dictionary<int, byte[]> { [1] = [1], [2] = null }, new SortedSet<DateTime> { DateTime.UnixEpoch },
            }
            """);

        Assert.Equal(await build.RunAsync(), await build.ReadAsync());
    }
}
