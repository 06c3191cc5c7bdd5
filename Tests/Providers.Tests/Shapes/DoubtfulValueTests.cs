using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>Values whose change refuses no write.</summary>
[Collection(nameof(ClassesNode))]
[Slow]
public sealed class DoubtfulValueTests(OneNode node) : IDisposable
{
    private readonly Builds _builds = new(node.Clerk);

    public void Dispose() => _builds.Dispose();

    [Theory]
    [InlineData("public JObject V;", """s.V = new() { ["a"] = "tea" }""", null)]
    [InlineData("public JObject V;", """s.V = new() { ["a"] = "2026-01-01T00:00:00Z" }""", "type JObject")]
    [InlineData("public Version V;", "s.V = new(1, 2)", null)]
    [InlineData("[JsonConverter(typeof(UnixDateTimeConverter))] public DateTime V;", "s.V = DateTime.UnixEpoch.AddDays(1)", null)]
    [InlineData("[JsonConverter(typeof(UnixDateTimeConverter))] public DateTime V;", "s.V = DateTime.UnixEpoch.AddTicks(1)", "S.V is")]
    [InlineData("[Id(0)] public int A; public int V { get; set => field = value + 1; }", "s.V = 1", "S.V is")]
    [InlineData("public System.Dynamic.ExpandoObject V = new();", """s.V.TryAdd("a", 1)""", null)]
    [InlineData("public System.Dynamic.ExpandoObject V = new();", """s.V.TryAdd("a", GrainId.Parse("a/b"))""", "type GrainId")]
    public async Task Value_IsLoggedOnce_OnlyIfItChanges(string member, string step, string? warning)
    {
        const string Usings = "using Newtonsoft.Json; using Newtonsoft.Json.Converters; using Newtonsoft.Json.Linq;";
        Build build = _builds.Compile($"{Usings} class S {{ {member} }}", step, step);
        await build.UseAsync("S", "1", (Delegate[])build.TypeOf("Steps").GetField("All")!.GetValue(null)!);
        if (warning is null) Assert.Empty(build.Messages);
        else Assert.Contains(warning, Assert.Single(build.Messages));
    }

    [Fact]
    public async Task ClassWithinAnExpando_FollowsItsRenames_AndKeepsNewerMembers()
    {
        const string State = "class S { public System.Dynamic.ExpandoObject V = new(); }";
        Build old = await _builds.DeployAsync(State + "class I { public int A; }", """s.V.TryAdd("n", 1.50m)""");
        Build next = await _builds.DeployAsync(
            State + """class I { [FormerName("A")] public int B; public int C; }""", """s.V.TryAdd("i", new I { B = 1, C = 2 })""");
        await next.RunAsync();
        await old.RunAsync();
        Assert.Equal("{V:{i:{B:1,C:2},n:1.50}}", await next.ReadAsync());
    }
}
