using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Quorleans.Providers;
using Spectre.Console;

namespace Quorleans.Benchmarks.Providers;

/// <summary>Lookups and writes with indexes, beside reads and writes without. It calls the storage provider as grains do.</summary>
/// <param name="services">A silo's services.</param>
/// <param name="states">The number of indexed states.</param>
internal sealed class IndexRun(IServiceProvider services, int states)
{
    private const int Callers = 64, Fillers = 512;
    private const string Type = "profile", Plain = "plain", Indexed = "indexed", Unique = "unique";

    private static readonly GrainIndex<Profile, int> ByVisits = new("visits", Type, Indexed, static profile => [profile.Visits]);

    private static readonly GrainIndex<Profile, int> ByUniqueVisits =
        new("visits", Type, Unique, static profile => [profile.Visits]) { IsUnique = true };

    private readonly IGrainStorage _storage = services.GetRequiredKeyedService<IGrainStorage>(Storages.Indexed);
    private readonly GrainStates _states = services.GetRequiredKeyedService<GrainStates>(Storages.Indexed);
    private int _writes;

    /// <summary>Adds the provider and its indexes to a silo.</summary>
    public static void Configure(ISiloBuilder silo) => silo
        .AddQuorleansGrainStorage(Storages.Indexed, static options => options.KeyPrefix = "i")
        .AddQuorleansIndex(ByVisits, Storages.Indexed)
        .AddQuorleansIndex(ByUniqueVisits, Storages.Indexed);

    public async Task<IReadOnlyList<Mark>> MeasureAsync(int rounds, TimeSpan time, CancellationToken cancellationToken)
    {
        await FillAsync(cancellationToken);
        (string Name, int Callers, Func<int, Task> Call)[] cases =
        [
            ("gets, one at a time", 1, GetAsync), ("lookups, one at a time", 1, FindAsync),
            ($"gets, {Callers} at once", Callers, GetAsync), ($"lookups, {Callers} at once", Callers, FindAsync),
            ("writes without an index", Callers, Writer(Plain)), ("writes that change a value", Callers, Writer(Indexed)),
            ("writes that change a unique value", Callers, Writer(Unique)),
        ];
        List<double>[] rates = [.. cases.Select(static _ => new List<double>())];

        // The first round compiles the code. It does not count.
        for (int round = 0; round <= rounds; round++)
        {
            for (int i = 0; i < cases.Length; i++)
            {
                double rate = await RateAsync(cases[i].Callers, cases[i].Call, time).WaitAsync(cancellationToken);
                Say($"[grey]round {round}: {cases[i].Name}: {rate:F0}/s[/]");
                if (round > 0) rates[i].Add(rate);
            }
        }

        double[] medians = [.. rates.Select(static some => Percentiles.Of(some, 50))];
        return
        [
            .. cases.Select((one, i) => Mark.Beside($"among {states} states: {one.Name}", Mark.Text(medians[i], "/s"))),
            Mark.AtMost("time of a lookup, against a get", Ratio(0, 1), 3, "×"),
            Mark.Beside($"the same with {Callers} at once", Mark.Text(Ratio(2, 3), "×")),
            Mark.AtLeast("writes that change a value, against plain writes", Ratio(5, 4), 0.3, "×"),
            Mark.AtLeast("writes that change a unique value, against plain writes", Ratio(6, 4), 0.3, "×"),
        ];

        double Ratio(int one, int other) => Percentiles.MedianRatio(rates[one], rates[other]);
    }

    private static void Say(FormattableString markup) => AnsiConsole.Console.MarkupLineInterpolated(CultureInfo.InvariantCulture, markup);

    private static GrainId Grain(int number) => GrainId.Create(GrainType.Create(Type), GrainIdKeyExtensions.CreateIntegerKey(number));

    private static async Task<double> RateAsync(int callers, Func<int, Task> call, TimeSpan time)
    {
        long start = Stopwatch.GetTimestamp();
        int[] counts = await Task.WhenAll(Enumerable.Range(0, callers).Select(async caller =>
        {
            int count = 0;
            for (; Stopwatch.GetElapsedTime(start) < time; count++) await call(caller);
            return count;
        }));
        return counts.Sum() / Stopwatch.GetElapsedTime(start).TotalSeconds;
    }

    // These states have no list, so that a million of them fit into the memory of one process three times.
    private async Task FillAsync(CancellationToken cancellationToken)
    {
        await _states.WaitForIndexAsync(ByVisits, cancellationToken: cancellationToken);
        await _states.WaitForIndexAsync(ByUniqueVisits, cancellationToken: cancellationToken);
        ParallelOptions options = new() { MaxDegreeOfParallelism = Fillers, CancellationToken = cancellationToken };
        await Parallel.ForAsync(0, states, options, async (number, token) =>
        {
            await _storage.WriteStateAsync(Indexed, Grain(number), new GrainState<Profile>(new() { Visits = number, Items = [] }), token);
            if (number % 100_000 == 0) Say($"[grey]filling: {number} of {states} states[/]");
        });
    }

    private Task GetAsync(int caller) => _storage.ReadStateAsync(Indexed, Grain(Random.Shared.Next(states)), new GrainState<Profile>());

    private async Task FindAsync(int caller)
    {
        int number = Random.Shared.Next(states);
        if ((await _states.FindAsync(ByVisits, number)).Items is not [GrainId found] || found != Grain(number))
            throw new InvalidOperationException($"The index has not found state {number}.");
    }

    private Func<int, Task> Writer(string stateName)
    {
        GrainState<Profile>[] active = [.. Enumerable.Range(0, Callers).Select(static _ => new GrainState<Profile>(new()))];
        return caller =>
        {
            active[caller].State!.Visits = states + Interlocked.Increment(ref _writes);
            return _storage.WriteStateAsync(stateName, Grain(states + caller), active[caller]);
        };
    }
}
