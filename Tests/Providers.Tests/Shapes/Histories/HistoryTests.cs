using System.Diagnostics;
using System.Globalization;
using System.Reflection;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Shapes.Histories;

/// <summary>Deploys random histories of classes, with rollbacks, while all builds that have started edit the states.</summary>
/// <remarks>QUORLEANS_HISTORIES_MINUTES tries random seeds for that time, and QUORLEANS_HISTORIES_SEED repeats one.</remarks>
[Collection(nameof(ClassesNode))]
[Slow]
public sealed class HistoryTests(OneNode node, ITestOutputHelper output)
{
    private const int HistoriesPerSeed = 40, StatesPerHistory = 4;
    private long _histories, _tags, _refusals;

    [Fact]
    public async Task NoValue_ReachesAnotherObjectOrMember_ExceptWithAWarningAndWithoutStrictClasses()
    {
        Stopwatch time = Stopwatch.StartNew();
        foreach (int seed in Setting("SEED") is { } only ? [only] : Enumerable.Range(0, Depth.Of(6))) await RunAsync(seed);
        while (time.Elapsed.TotalMinutes < Setting("MINUTES")) await RunAsync(Random.Shared.Next(int.MaxValue / HistoriesPerSeed));
        output.WriteLine($"{_histories} histories, {_tags} values read, {_refusals} reads refused");
        Assert.InRange(_refusals, 1, _tags / 10);

        static int? Setting(string name) => Environment.GetEnvironmentVariable("QUORLEANS_HISTORIES_" + name) is { } text
            ? int.Parse(text, CultureInfo.InvariantCulture) : null;
    }

    private static void CheckFiles(History history, Build[] builds)
    {
        string[] files = new string[builds.Length];
        foreach ((int i, Build build) in builds.Index())
        {
            string? before = i == 0 ? null : files[history.Parents[i]];
            Exception? error = Record.Exception(() => files[i] = build.Accept(before, history.Space));
            Assert.True(history.Undeclared.Contains(i) == error is InvalidOperationException, $"Build {i}: {error}\n{history}");
            files[i] ??= build.Accept(null, history.Space);
            Assert.Same(files[i], build.Accept(files[i], history.Space));
        }
    }

    private async Task RunAsync(int seed)
    {
        History[] histories = [.. Enumerable.Range(seed * HistoriesPerSeed, HistoriesPerSeed).Select(static one => new History(one))];
        Assembly[] assemblies = [.. Enumerable.Range(0, History.Builds)
            .Select(build => Compiler.Load(string.Concat(histories.Select(history => history.Source(build))) + "class S;"))];
        foreach (bool isStrict in (bool[])[true, false])
        {
            using Builds store = new(node.Clerk) { IsStrict = isStrict };
            List<TaggedState> states = await DeployAsync(store, assemblies, histories, new Random(seed));
            (_tags, _refusals) = (_tags + states.Sum(static one => one.Tags), _refusals + states.Sum(static one => one.Refusals));
            TaggedState[] wrong = [.. states.Where(static state => state.Fault is not null)];
            Assert.True(wrong is [], $"QUORLEANS_HISTORIES_SEED={seed}, strict: {isStrict}. Of {states.Count} states: "
                + $"{string.Join(", ", wrong.CountBy(static state => state.Fault!.Split(':')[0]))}\n{wrong.FirstOrDefault()}");
        }

        _histories += histories.Length;
    }

    private static async Task<List<TaggedState>> DeployAsync(
        Builds store, Assembly[] assemblies, History[] histories, Random random)
    {
        List<(Build Build, int Number)> started = [];
        List<TaggedState> states = [.. histories.SelectMany(history => Enumerable.Range(0, StatesPerHistory)
            .Select(i => new TaggedState(history, $"{history.Space}-{i}", store.IsStrict, new Random(random.Next()), WarningsWith)))];
        for (int next = 0; next < assemblies.Length;)
        {
            int number = next > 1 && random.Next(3) == 0 ? random.Next(next) : next++;
            started.Add((await store.DeployAsync(assemblies[number]), number));

            // Most states sleep through a deployment. The silos of earlier builds have the catalog as they last read it.
            foreach ((Build build, int running) in new[] { started[^1], started[random.Next(started.Count)], started[^1] })
            {
                await Task.WhenAll(states.Where(state => random.Next(3) == 0 && state.Fault is null)
                    .Select(state => state.ActivateAsync(build, running)));
            }
        }

        Build[] builds = [.. started.DistinctBy(static one => one.Number).Select(static one => one.Build)];
        foreach (History history in store.IsStrict ? histories : []) CheckFiles(history, builds);
        return states;

        IEnumerable<string> WarningsWith(string name) => started.SelectMany(static one => one.Build.Messages)
            .Where(line => line.StartsWith("Warning", StringComparison.Ordinal) && line.Contains(name, StringComparison.Ordinal));
    }
}
