using System.Reflection;
using System.Reflection.Metadata;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Orleans.Serialization;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage.Json;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Providers.Tests.Storage.Json;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>The stored catalog, and the check that uses it.</summary>
[Collection(nameof(ClassesNode))]
[Slow]
public sealed class CatalogTests(OneNode node) : IDisposable
{
    private const string First =
        "enum E { New, Paid } class S { [Id(0)] public List<E?> All; [Id(1)] public decimal Sum; public int Old; }";
    private readonly Builds _builds = new(node.Clerk);

    public void Dispose() => _builds.Dispose();

    /// <summary>A build whose description changed with a version of Quorleans would count as the newest one.</summary>
    [Fact]
    public async Task ReleasedCatalog_IsRead_AndItsBuildAddsNothing()
    {
        byte[] beginning = ShapeCatalog.RangeOf(_builds.Scope).From.ToArray();
        string[] lines =
            Compiler.Fixture("catalog-0.7.txt").Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        foreach (string[] line in lines.Select(static line => line.Split(' ', 2)))
            await node.Clerk.PutAsync(Encoding.ASCII.GetString(beginning) + line[0], line[1]);
        await _builds.DeployAsync(First);
        string[] stored = await node.Clerk.ScanAllAsync(new ScanRequest { Prefix = beginning })
            .Select(item => $"{new BinaryData(item.Key[beginning.Length..])} {new BinaryData(item.Value)}").ToArrayAsync();
        Assert.True(lines.SequenceEqual(stored), string.Join('\n', stored));
        ShapeCatalog catalog = await ShapeCatalog.ReadAsync(RangeReaders.Of(node.Clerk), _builds.Scope, default);
        Assert.Equal(KeyKinds.Integer, catalog.KeysOf(GrainType.Create("s")));
        Assert.Equal("Paid", catalog.Find(catalog.FindMember(TypeShape.NameOf("S, App"), "All")!.Type.Item!.Name)!.NameOf(1));
    }

    [Theory]
    [InlineData(Loss.Answer)]
    [InlineData(Loss.Request, Loss.Request)]
    [InlineData(Loss.Request, Loss.Request, Loss.Answer)]
    public async Task FirstWrite_Succeeds_WhenItsClassIsRecordedWithoutAnAnswer(params Loss[] losses)
    {
        LossyClerk clerk = new(node.Clerk) { CountsShapes = true };
        using Builds builds = new(clerk);
        Build build = builds.Compile("class S { public int A; }", "s.A = 1");
        clerk.Lose(losses);
        Assert.Equal("{A:1}", await build.RunAsync());
        Assert.Single((await ShapeCatalog.ReadAsync(RangeReaders.Of(node.Clerk), builds.Scope, default)).Classes);
    }

    [Fact]
    public async Task FirstWrite_Fails_WhileItsClassCannotBeRecorded()
    {
        LossyClerk clerk = new(node.Clerk) { CountsShapes = true };
        using Builds builds = new(clerk);
        Build build = builds.Compile("class S { public int A; }", "s.A = 1");
        clerk.Lose(Loss.Request, Loss.Request, Loss.Request);
        QuorleansStorageException error = await Assert.ThrowsAsync<QuorleansStorageException>(() => build.RunAsync());
        Assert.Equal((OperationOutcome.DidNotHappen, 3), (error.Outcome, clerk.Writes));
        Assert.Equal("{A:1}", await build.RunAsync());
    }

    [Fact]
    public async Task Versions_AreBounded_AndOrderedWithoutTheClock()
    {
        ShapeStore store = new(node.Clerk, KeyValueLimits.Default, _builds.Scope, new FakeTimeProvider());
        ClassShape[] versions = [.. Enumerable.Range(0, 70).Select(static i => new ClassShape("S") { Members = [new($"M{i}", new("T"))] })];
        foreach (ClassShape version in versions.Append(versions[10])) await store.RecordAsync([], [version], default);
        Assert.Equal(versions[^ShapeStore.MostVersions..].Select(NameOf), store.Catalog.VersionsOf(versions[0]).Select(NameOf));
        Assert.Equal("M10", NameOf(store.Catalog.Find("S")!));

        static string NameOf(ClassShape shape) => shape.Members[0].Name;
    }

    [Fact]
    public void DerivedClasses_AreDeclaredWithTheirBase() => Assert.Contains(
        typeof(MovedTypeTests.Card),
        node.Services.GetRequiredService<StateJsonSerializer>().Contracts.Shapes.Within(typeof(List<MovedTypeTests.Payment>)));

    [Fact]
    public async Task Check_CountsTheAffectedStates_AndTheStartWarns()
    {
        const string Second = "enum E { New, Reserved, Paid } class S { [Id(0)] public List<E?> All; [Id(1)] public long Sum; }";
        Build first = await _builds.DeployAsync(First, "s.Sum += 0.5m; s.All = [s.Sum > 1 ? E.Paid : E.New]");
        foreach (char key in "1223333") await first.RunAsync($"{key}");
        Assert.Empty((await first.CheckAsync()).Problems);
        await first.Storage.WriteStateAsync("state", GrainId.Create("gone", "4"), new GrainState<int>(1));
        long version = (await node.Clerk.GetAsync(ShapeCatalog.HeadOf(_builds.Scope))).Version;
        Assert.Collection(
            (await _builds.Compile(Second).CheckAsync()).ToString().Split(Environment.NewLine),
            static line => Assert.StartsWith("States: 4 ", line),
            static line => Assert.StartsWith("Unreadable: 1, such as s/1. The stored S.Sum", line),
            static line => Assert.StartsWith("LosesMember: 2, such as s/2, s/3. This build does not read the stored S.Old", line),
            static line => Assert.StartsWith("ChangedEnum: 1, such as s/3. The number 1 was E.Paid, and is Reserved", line),
            static line => Assert.StartsWith("NoGrainClass: 1, such as gone/4.", line));
        Assert.Equal(version, (await node.Clerk.GetAsync(ShapeCatalog.HeadOf(_builds.Scope))).Version);
        Assert.Matches("(?s)S.Old.*S.Sum.*E.Paid", string.Concat((await _builds.DeployAsync(Second)).Messages));
        Assert.Empty((await _builds.DeployAsync(Second)).Messages);

        using Builds other = new(node.Clerk);
        Assert.Contains("Orleans:ServiceId", (await other.Compile(First).CheckAsync()).ToString());
    }

    [Fact]
    public async Task Check_FindsChangedNumbers_InARenamedEnum()
    {
        await (await _builds.DeployAsync("enum E { New, Paid } class S { public E V; }", "s.V = E.Paid")).RunAsync();
        ClassReport report = await _builds.Compile("enum F { New, Held, Paid } class S { public F V; }").CheckAsync();
        Assert.Contains("Paid, and is Held", Assert.Single(report.Problems).Message);
    }

    [Fact]
    public async Task Check_TellsClassesWithTheSameShortNameApart()
    {
        const string Classes = """
            class S; namespace A { class T { public @ V; } class OneGrain : Grain<T>; }
            namespace B { class T { public @ V; } class TwoGrain : Grain<T>; }
            """;
        Build first = await _builds.DeployAsync(Classes.Replace("@", "string", StringComparison.Ordinal));
        foreach ((string grain, string type) in new[] { ("one", "A.T"), ("two", "B.T") })
            await first.Storage.WriteStateAsync("state", GrainId.Create(grain, "1"), new GrainState<object>(Make(first.TypeOf(type))));
        ClassReport report = await _builds.Compile(Classes.Replace("@", "Guid", StringComparison.Ordinal)).CheckAsync();
        Assert.Equal(["one/1", "two/1"], report.Problems.Select(static problem => Assert.Single(problem.Samples)).Order());
        Assert.All(report.Problems, static problem => Assert.Equal(ClassProblemKind.Unreadable, problem.Kind));

        static object Make(Type type)
        {
            object state = Activator.CreateInstance(type)!;
            type.GetField("V")!.SetValue(state, "tea");
            return state;
        }
    }

    [Fact]
    public async Task Check_ReadsTheEventsThatWait()
    {
        string provider = StreamStore.NameOf(_builds.Scope.ServiceId, "events");
        byte[] events = node.Services.GetRequiredService<Serializer>().SerializeToArray<List<object>>([1, new MovedTypeTests.Unaliased()]);
        "Unfindabl"u8.CopyTo(events.AsSpan(events.AsSpan().IndexOf("Unaliased"u8)));
        (QueueKeys queue, StreamRecord record) = (new(provider, 0), StreamRecord.Create(StreamId.Create("a", "b"), default, 2, [], events));
        ScanItem[] items =
        [
            new(queue.Delivered, new QueuePosition(1, 0, 0).Encode(), 1), new(QueueKeys.At(queue.Records, 1), record.Value, 1),
            new(QueueKeys.At(queue.Records, 2), record.Value, 1), new(queue.Aside(1, default), record.Value, 1),
            new(Encoding.ASCII.GetBytes($"$outbox/{provider}/0/{{g}}/1"), QueueOutbox.Encode([record], KeyValueLimits.Default).Single(), 1),
        ];
        ClassReport report = await new ClassCheck(_builds.Compile(First).Services, _ => [RangeReaders.Of(items)]).RunAsync(default);
        Assert.Equal(6, report.Events);
        Assert.Equal(
            [(ClassProblemKind.Unreadable, 3L), (ClassProblemKind.NoStreamProvider, 3L)],
            report.Problems.Select(static problem => (problem.Kind, (long)problem.Count)).Order());
        Assert.Matches("stream a/b.*Unfindabl", report.ToString());
    }

    /// <summary>The changed initializer stands for changed code. With its old knowledge, a read would fill the shared list.</summary>
    [Fact]
    public async Task HotReload_LetsTheSerializerLookAtTheClassAgain()
    {
        Build build =
            await _builds.DeployAsync("class S { public static List<int> Shared; public List<int> A = Shared ?? []; }", "s.A = [1]");
        await build.RunAsync();
        List<int> shared = [];
        build.TypeOf("S").GetField("Shared")!.SetValue(null, shared);
        foreach (MetadataUpdateHandlerAttribute handler in
            typeof(GrainStates).Assembly.GetCustomAttributes<MetadataUpdateHandlerAttribute>())
            handler.HandlerType.GetMethod("ClearCache", [typeof(Type[])])!.Invoke(null, [null]);
        Assert.Equal("{A:[1]}", await build.ReadAsync());
        Assert.Empty(shared);
    }
}
