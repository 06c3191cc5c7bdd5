using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Serialization.TypeSystem;
using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>Changes of classes that the application cannot edit. The declarations are in another assembly than the class.</summary>
/// <remarks>A declaration applies to all later builds of the process, so each test has its own name for the library's class.</remarks>
[Collection(nameof(ClassesNode))]
[Slow]
public sealed class LibraryClassTests(OneNode node) : IDisposable
{
    private const string Used = "[Id(0)] public long Used;", Consumed = "[Id(0)] public long Consumed;";
    private readonly Builds _builds = new(node.Clerk) { IsStrict = true };
    private readonly string _class = $"Quota{Guid.NewGuid():N}";

    public void Dispose() => _builds.Dispose();

    [Theory]
    [InlineData("class S { public Q Quota = new(); } class Q { # }")]
    [InlineData("class S { public Q<int> Quota = new(); } class Q<T> { # }")]
    [InlineData("class S { public Q Quota = new(); } class Q : B; class B { # }")]
    [InlineData("class S { public Q.Inner Quota = new(); } class Q { public class Inner { # } }")]
    public async Task LineOfTheError_KeepsTheValue_AlsoInARollback(string form)
    {
        string Edition(string members) => Regex.Replace(form, @"\bQ\b", _class).Replace("#", members, StringComparison.Ordinal);
        Build first = await _builds.DeployAsync(Edition(Used), "s.Quota.Used += 7");
        await first.RunAsync();
        Build undeclared = await _builds.DeployAsync(Edition(Consumed));
        Declare(await RefusalAsync(undeclared));

        Assert.Empty((await _builds.Compile(Edition(Consumed)).CheckAsync()).Problems);
        Build declared = await _builds.DeployAsync(Edition(Consumed), "s.Quota.Consumed += 1");
        Assert.Equal("{Quota:{Consumed:8}}", await declared.RunAsync());
        Assert.DoesNotContain(declared.Messages, static message => message.StartsWith("Warning", StringComparison.Ordinal));

        // These two builds have never seen the declaration.
        Assert.Equal("{Quota:{Used:15}}", await first.RunAsync());
        Assert.Equal("{Quota:{Consumed:15}}", await undeclared.ReadAsync());
    }

    [Fact]
    public async Task Client_WithoutTheDeclaration_LearnsTheRenameFromTheStore()
    {
        await (await _builds.DeployAsync(Library(Used), "s.Used = 7")).RunAsync();
        Build update = _builds.Compile(Library(Consumed));
        using IHost client = new HostBuilder().UseOrleansClient(builder =>
        {
            builder.UseLocalhostClustering(serviceId: _builds.Scope.ServiceId).AddQuorleansGrainStates().UseQuorleansStrictClasses()
                .Configure<Orleans.Serialization.OrleansJsonSerializerOptions>(static json => json.AllowAllTypes = true);
            builder.Services.AddSingleton(node.Clerk).AddSingleton<TypeResolver>(update);
        }).Build();
        GrainStates states = client.Services.GetRequiredService<GrainStates>();
        Func<GrainStates, Task<object?>> read = new Func<GrainStates, Task<object?>>(ReadAsync<object>).Method.GetGenericMethodDefinition()
            .MakeGenericMethod(update.TypeOf("S")).CreateDelegate<Func<GrainStates, Task<object?>>>();
        Assert.Contains("FormerMember", (await Assert.ThrowsAnyAsync<Exception>(() => read(states))).Message);

        Declare(Line("Used", "\"Consumed\""));
        await _builds.DeployAsync(Library(Consumed));
        Assert.Equal(7L, update.TypeOf("S").GetField("Consumed")!.GetValue(await read(states)));

        static async Task<object?> ReadAsync<T>(GrainStates states) =>
            (await states.ReadAsync<T>(GrainId.Create("s", "1"), "state"))!.State;
    }

    [Fact]
    public async Task SecondRename_AndARemoval_ReachAStateWithTheFirstName()
    {
        Build first = await _builds.DeployAsync(Library(Used), "s.Used = 7");
        await first.RunAsync();
        Declare(Line("Used", "\"Consumed\""));
        Declare(Line("Consumed", "\"Spent\""));
        Assert.Equal("{Spent:7}", await (await _builds.DeployAsync(Library("[Id(0)] public long Spent;"))).ReadAsync());

        Declare(Line("Spent", "null"));
        Assert.Equal("{Limit:0}", await (await _builds.DeployAsync(Library("[Id(0)] public long Limit;"), "")).RunAsync());
        Assert.Equal("{Used:0}", await first.ReadAsync());
    }

    [Theory]
    [InlineData("")]
    [InlineData("<T>")]
    public void LineOfTheTest_LetsItAcceptARename_AndARemoval(string arguments)
    {
        Build Edition(string members) => _builds.Compile($"class S; [GenerateSerializer] class {_class}{arguments} {{ {members} }}");
        string file = Edition(Used).Accept(null);
        Declare(Assert.Throws<InvalidOperationException>(() => Edition(Consumed).Accept(file)).Message);
        file = Edition(Consumed).Accept(file);
        Assert.Contains("id 0 Consumed: long; was Used", file);

        string refusal = Assert.Throws<InvalidOperationException>(() => Edition("").Accept(file)).Message;
        Declare(refusal.Replace("\"NEW_NAME\"", "null", StringComparison.Ordinal));
        file = Edition("").Accept(file);
        Assert.Contains("id 0 Consumed: retired", file);
        Assert.Empty(Edition("").Verify(file));
    }

    private static void Declare(string advice) => Compiler.Load(Assert.Single(Regex.Matches(advice, @"\[assembly: .*?\)\]")).Value);

    private static async Task<string> RefusalAsync(Build build) =>
        (await Assert.ThrowsAnyAsync<Exception>(() => build.ReadAsync())).Message;

    private string Library(string members) => $"class S : {_class}; class {_class} {{ {members} }}";

    private string Line(string name, string next) => $"[assembly: FormerMember(\"{_class}\", \"{name}\", renamedTo: {next})]";
}
