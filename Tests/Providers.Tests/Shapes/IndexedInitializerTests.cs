using Microsoft.Extensions.DependencyInjection;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>An index on a new member whose initializer has no constant value.</summary>
[Collection(nameof(ClassesNode))]
[Slow]
public sealed class IndexedInitializerTests(OneNode node) : IDisposable
{
    private readonly Builds _builds = new(node.Clerk);

    public void Dispose() => _builds.Dispose();

    [Theory]
    [InlineData(1)]
    [InlineData(1_500_000)]
    public async Task Build_StoresAValueThatEachReadMakesUp_AndKeepsUnknownMembers(int length)
    {
        _builds.IsStrict = true;
        Build old = await _builds.DeployAsync("class S { public string Text; public bool Other; }", $"s.Text = new('x', {length})",
            "s.Other = true");
        await old.RunAsync();
        Build next = await DeployIndexAsync("Guid.NewGuid()");

        Assert.Single(await FindAsync(next, await ReadIdAsync(next)));
        Assert.EndsWith("Other:true}", await old.ReadAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Rewrite_MovesTheEntry_AlsoFromASiloWithoutTheIndex(bool hasIndex)
    {
        await (await _builds.DeployAsync("class S { public string Text; }", "")).RunAsync();
        Build next = await DeployIndexAsync("Today");
        Assert.Single(await FindAsync(next, Guid.Empty));
        Build writer = hasIndex ? next : _builds.Compile(Source("Today", index: ""));
        Guid tomorrow = Guid.NewGuid();
        writer.TypeOf("S").GetField("Today")!.SetValue(null, tomorrow);

        Assert.Equal(1, (await writer.Services.GetRequiredService<GrainStates>().RewriteAsync(["s"])).Rewritten);

        Assert.Equal(tomorrow, await ReadIdAsync(next));
        Assert.Single(await FindAsync(next, tomorrow));
        Assert.Empty(await FindAsync(next, Guid.Empty));
    }

    private static string Source(string initializer, string index) =>
        $"class S {{ public static Guid Today; public string Text; public Guid Id = {initializer}; {index} }}";

    private static StateIndexes IndexesOf(Build build) => build.Services.GetRequiredKeyedService<StateIndexes>("Default");

    private static async Task<Guid> ReadIdAsync(Build build) =>
        (Guid)build.TypeOf("S").GetField("Id")!.GetValue(await build.UseAsync("S", "1"))!;

    private static async Task<IReadOnlyList<GrainId>> FindAsync(Build build, Guid id)
    {
        string value = IndexValue.Encode(id);
        return (await IndexesOf(build).Queries.FindAsync(build.Index!, value, value + IndexKeys.AfterValue, 10, null, default)).Items;
    }

    private async Task<Build> DeployIndexAsync(string initializer)
    {
        Build build = await _builds.DeployAsync(Source(
            initializer, """public static GrainIndex<S, Guid> Index = new("id", "s", "state", s => [s.Id]) { IsUnique = true };"""));
        foreach (IndexKeeper keeper in IndexesOf(build).CreateKeepers()) await keeper.StepAsync(default);
        return build;
    }
}
