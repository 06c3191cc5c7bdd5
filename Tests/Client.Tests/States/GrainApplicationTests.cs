using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Hosting;

namespace Quorleans.Client.Tests.States;

/// <summary>The console on the states of a real application, which it reaches by a gateway and the secret.</summary>
[Slow]
public sealed class GrainApplicationTests(GrainApplicationTests.Application app) : IClassFixture<GrainApplicationTests.Application>
{
    [Fact]
    public async Task EditedState_IsReadByTheProvider_AfterTheUsualConflict()
    {
        GrainId grain = GrainId.Create("basket", "ann");
        GrainState<Dictionary<string, int>> held = await app.WriteAsync(grain, 1);

        Ran got = (await app.RunAsync("grains", "get", "basket", "ann")).Succeeds();
        string edited = got.Out.Replace("\"Tea\": 1", "\"Tea\": 5", StringComparison.Ordinal);
        (await app.RunAsync("grains", "put", "basket", "ann", edited, "--etag", held.ETag!)).Succeeds();

        await Assert.ThrowsAsync<InconsistentStateException>(() => app.Storage.WriteStateAsync("items", grain, held));
        await app.Storage.ReadStateAsync("items", grain, held);
        Assert.Equal(5, held.State!["Tea"]);
        await app.Storage.WriteStateAsync("items", grain, held);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Job_GetsEachStateAsARecordWithFields(bool isLocal)
    {
        string type = isLocal ? "local" : "remote", output = app.PathOf(type);
        string[] run =
            ["mr", "run", "--app", "sort", "--arg", "by=Tea:number:reverse", "--reducers", "1", .. isLocal ? ["--local"] : (string[])[]];
        foreach (int tea in (int[])[2, 10, 1]) await app.WriteAsync(GrainId.Create(type, $"k{tea}"), tea);
        await app.Storage.ClearStateAsync(
            "items", GrainId.Create(type, "cleared"), await app.WriteAsync(GrainId.Create(type, "cleared"), 7));

        (await app.RunAsync([.. run, "--input", $"grains:{type}", $"grains:{type}?state=items", "--output", output])).Succeeds();

        Assert.Equal(
            ((int[])[10, 2, 1]).Select(tea => $$"""{"$grain":"{{type}}","$key":"k{{tea}}","$name":"items","Tea":{{tea}}}"""),
            await File.ReadAllLinesAsync(Path.Combine(output, "mr-out-0")));
        Ran unknown = await app.RunAsync([.. run, "--input", "grains:nothing", "--output", output + "2"]);
        Assert.Contains("no state of the grain type 'nothing' is stored; there are ", unknown.Error, StringComparison.Ordinal);
        Assert.False(Directory.Exists(output + "2"));
        (await app.RunAsync([.. run, "--input", $"grains:{type}", output, "--output", output + "2"]))
            .Fails(ExitCode.Usage, "no other inputs");
        Ran repeated = await app.RunAsync([.. run, "--input", $"grains:{type}?state=wishes&state=items", "--output", output + "2"]);
        Assert.Contains("each once", repeated.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task JobInput_IsOneSnapshot_WhileStatesChange()
    {
        // The second state is in parts, which are read only after the first record has been returned.
        GrainId first = GrainId.Create("moving", "a"), second = GrainId.Create("moving", "b");
        await app.WriteAsync(first, 1);
        GrainState<string> large = new(new string('1', 1_500_000));
        await app.Storage.WriteStateAsync("items", second, large);

        List<byte[]> lines = [];
        await foreach (ReadOnlyMemory<byte> line in new ClerkStoreScanner(app.Clerk).ReadGrainsAsync(["grains:moving"], default))
        {
            lines.Add(line.ToArray());
            large.State = "2";
            await app.Storage.WriteStateAsync("items", second, large);
        }

        Assert.Equal(2, lines.Count);
        Assert.Equal(1_500_000, lines[1].AsSpan().Count((byte)'1'));
    }

    [Fact]
    public async Task StatusPage_CountsOnceForManyViews_AndAgainAfterAPause()
    {
        FakeTimeProvider time = new();
        GrainCensus census = new(() => app.Clerk, time);
        await app.WriteAsync(GrainId.Create("counted", "a"), 1);
        census.Look();
        Task first = census.Counting;
        await first;
        await app.WriteAsync(GrainId.Create("counted", "b"), 1);

        time.Advance(TimeSpan.FromSeconds(29));
        for (int i = 0; i < 100; i++) Assert.Equal(1, Count());
        Assert.Same(first, census.Counting);
        time.Advance(TimeSpan.FromSeconds(1));
        census.Look();
        await census.Counting;
        Assert.Equal(2, Count());

        long Count() => census.Look().Types!.Single(static type => type.Type == "counted").Grains;
    }

    /// <summary>One silo with a secret, and one connection of the console.</summary>
    public sealed class Application : IAsyncLifetime
    {
        private const string Secret = "tV3qk9XbR0mZ7wLf2HdYs8NcJ5uAe1GoP6iTxK4rBnE=";
        private readonly ApplicationSilos _silos = new(1) { Settings = { ["Orleans:Quorleans:Secret"] = Secret } };
        private readonly SharedConnector _connector = new(new OrleansConnector());

        public IGrainStorage Storage => _silos.ServicesOf(0).GetRequiredService<IGrainStorage>();

        public Providers.GrainStates States => _silos.ServicesOf(0).GetRequiredService<Providers.GrainStates>();

        public IClerk Clerk => _silos.ServicesOf(0).GetRequiredService<IClerk>();

        public string PathOf(string name) => Path.Combine(_silos.Folder, name);

        public async ValueTask InitializeAsync()
        {
            await _silos.DeployAsync(0, static silo => silo.UseQuorleans(static options => options.MapReduce = new MapReduceOptions())
                .AddQuorleansIndex(GrainIndexTests.ByTea));
            await File.WriteAllTextAsync(PathOf("secret"), Secret);
        }

        public async Task<GrainState<Dictionary<string, int>>> WriteAsync(GrainId grain, int tea)
        {
            GrainState<Dictionary<string, int>> state = new(new() { ["Tea"] = tea });
            await Storage.WriteStateAsync("items", grain, state);
            return state;
        }

        public async ValueTask DisposeAsync()
        {
            await _connector.DisposeAsync();
            await _silos.DisposeAsync();
        }

        internal Task<Ran> RunAsync(params string[] args) =>
            Ran.OfAsync(
                _connector, [.. args, "--gateway", _silos.Gateway, "--secret-file", PathOf("secret"), "--timeout", "120"]);
    }
}
