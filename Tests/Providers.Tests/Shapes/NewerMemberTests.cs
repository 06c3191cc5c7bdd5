using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>An older build changes the states of a newer one. It has read the catalog before that one appeared.</summary>
[Collection(nameof(ClassesNode))]
[Slow]
public sealed class NewerMemberTests(OneNode node) : IDisposable
{
    private readonly Builds _builds = new(node.Clerk);

    public void Dispose() => _builds.Dispose();

    [Theory]
    [InlineData("class", "s.L.Reverse(); s.L[0].Key = 9|s.L.RemoveAt(1)", "9c 1a")]
    [InlineData("class", "s.L[1] = new() { Key = 2, N = 5 }", "1a 2 3c")]
    [InlineData("class", "s = new() { L = [.. s.L.Select(i => new I { Key = i.Key, N = 5 })] }", "1 2 3")]
    [InlineData("class", "s = new() { L = [.. s.L.Skip(1).Select(i => new I { Key = i.Key })] }", "2b 3c")]
    [InlineData("class", "s = new() { L = [new() { Key = 2, N = 5 }, new() { Key = 1, N = 5 }, new() { Key = 3 }] }", "2 1 3c")]
    [InlineData("class", "s.L[0] = new() { Key = 2 }; s.L[1] = new() { Key = 1 }", "2 1 3c")]
    [InlineData("record", "s = s with { }|s = s with { L = [s.L[2] with { N = 5 }, s.L[0], new() { Key = 4 }] }", "3c 1a 4")]
    [InlineData("record", "s.L[1] = s.L[1] with { Key = 9 }|s.L[1] = s.L[1] with { Key = 8 }", "1a 8 3c")]
    [InlineData("record", "s.L.RemoveAt(0); s.L.Add(new() { Key = 4 })", "2b 3c 4")]
    [InlineData("record", "s.L.Clear()|s.L.Add(new() { Key = 1 })", "1")]
    [InlineData("struct", "s.L.RemoveAt(0)|s.L[1] = s.L[1] with { N = 5 }", "2b 3c")]
    public async Task Items_KeepTheirOwnNewerMembers(string kind, string steps, string expected)
    {
        Build old = await _builds.DeployAsync($"{kind} S {{ public List<I> L; }} {kind} I {{ public int Key, N; }}", steps.Split('|'));
        Build next = await _builds.DeployAsync($$"""
            {{kind}} I { public int Key, N; public string Tag; }
            {{kind}} S
            {
                public List<I> L; public int Extra;
                public override string ToString() => $"{Extra} {string.Join(' ', L.Select(i => i.Key + i.Tag))}";
            }
            """, "s.Extra = 7; s.L = [.. \"abc\".Select((tag, i) => new I { Key = i + 1, Tag = $\"{tag}\" })]");
        await next.RunAsync();
        await old.RunAsync();
        Assert.Equal("7 " + expected, (await next.UseAsync("S", "1"))!.ToString());
    }

    [Theory]
    [InlineData("s.L.Insert(0, new()); s.L[1].N = 5", "5 True 2 True True")]
    [InlineData("s.L.Clear()|", "1 False 2 False True")]
    public async Task References_BetweenKnownAndNewerMembers_Remain(string steps, string expected)
    {
        Build old = await _builds.DeployAsync("class S { public List<I> L; } class I { public int N; }", steps.Split('|'));
        Build next = await _builds.DeployAsync("""
            class I { public int N; public I Next; }
            class Box { public I Item; public S Owner; }
            class S
            {
                public Box First; public List<I> L; public I Last;
                public override string ToString() => $"{First.Item.N} {L.Contains(First.Item)} {Last.N} {L.Contains(Last)} "
                    + (First.Owner == this && Last.Next == First.Item);
            }
            """, "I a = new() { N = 1 }; s.L = [a, s.Last = new() { N = 2, Next = a }]; s.First = new() { Item = a, Owner = s }");
        await next.RunAsync();
        await old.RunAsync();
        await old.UseAsync("S", "1", static (object state) => state);
        Assert.Equal(expected, (await next.UseAsync("S", "1"))!.ToString());
        IGrainStorageSerializer orleans = next.Services.GetRequiredService<IGrainStorageSerializer>();
        Assert.Equal(expected, orleans.Deserialize<object>(new(await StoredAsync()))!.ToString());
    }

    [Fact]
    public async Task NewerMember_SurvivesACopyByTheSerializer_ButNoClear()
    {
        Build old = await _builds.DeployAsync("record S { public int A; }", "s = null", "s.A = 1");
        Build next = await _builds.DeployAsync("record S { public int A, B; }", "s.B = 7");
        await next.RunAsync();
        await old.ReadAsync();
        QuorleansGrainStorage storage = (QuorleansGrainStorage)old.Storage;
        Assert.Contains("\"B\":7", new BinaryData(storage.Serialize(Key, storage.Deserialize<object>(await StoredAsync()))).ToString());
        await old.RunAsync();
        Assert.Equal("{A:1,B:0}", await next.ReadAsync());
    }

    [Fact]
    public async Task Tenant_AndUndeclaredClass_AreRecordedBeforeTheirFirstWrite()
    {
        Build old = _builds.Compile("class S { public object O; } class I { [Id(0)] public int A; }", "((I)s.O).A++");
        Build next = _builds.Compile(
            "class S { public object O; } class I { [Id(0)] public int B; [Id(1)] public int C; }", "s.O = new I { B = 1, C = 7 }");
        using QuorleansGrainStorageProvider one = new("north", new() { KeyPrefix = "north" }, old.Services);
        using QuorleansGrainStorageProvider other = new("north", new() { KeyPrefix = "north" }, next.Services);
        (old.Storage, next.Storage) = (one, other);
        await next.RunAsync();
        await old.RunAsync();
        Assert.Equal("{O:{B:2,C:7}}", await next.ReadAsync());
        Assert.StartsWith("States: 1 (0 skipped). Events: 0. Problems: 0.", (await next.CheckAsync()).ToString());
    }

    [Fact]
    public async Task StateOfAJournal_WhichOrleansCopies_NeedsNoKey()
    {
        _builds.IsStrict = true;
        const string State = "class S { public Orleans.EventSourcing.StateStorage.GrainStateWithMetaData<V> H; }";
        Build old = await _builds.DeployAsync(State + "class V { public int A; }", "s.H = new(new V { A = 1 })");
        Build next = await _builds.DeployAsync(State + "class V { public int A, B; }", "s.H = new(new V { B = 7 })");
        await next.RunAsync();
        await old.RunAsync();
        Assert.Contains("{A:1,B:7}", await next.ReadAsync());
    }

    private StateKey Key => _builds.Scope.StateOf(GrainId.Create("s", "1"), "state");

    private async Task<ReadOnlyMemory<byte>> StoredAsync() =>
        StateRecord.Decode(Key, (await node.Clerk.GetAsync(Key.Record)).Value).Content;
}
