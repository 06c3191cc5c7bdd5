using Newtonsoft.Json;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>A new build takes two stored items for equal.</summary>
[Collection(nameof(ClassesNode))]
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
}
