using System.CommandLine;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Benchmarks.Peers;
using Quorleans.Benchmarks.Peers.Servers;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Spectre.Console;
using StackExchange.Redis;

namespace Quorleans.Benchmarks.Providers;

/// <summary><c>providers</c>: grain states in Quorleans and in Redis, by the same grains in the same silos.</summary>
internal sealed class ProvidersCommand : Command
{
    private const int Grains = 64;
    private readonly Option<int> _rounds = new("--rounds") { Description = "How many rounds; in each of them both storages are written and read.", DefaultValueFactory = static _ => 7, HelpName = "N" };
    private readonly Option<double> _seconds = new("--seconds") { Description = "How long each storage is written, and then read, in a round. At most 8.", DefaultValueFactory = static _ => 2, HelpName = "S" };
    private readonly Option<string?> _only = new("--only")
    {
        Description = "One part: indexes, streams, outbox or updates; or one storage, quorleans or redis, whose figures have no marks.",
        HelpName = "NAME",
    };

    private readonly Option<int> _states = new("--states")
    {
        Description = "How many states the index has. Its marks are meant for a million.",
        DefaultValueFactory = static _ => 100_000, HelpName = "N",
    };

    private readonly Option<DirectoryInfo> _folder = DataFolder.NewOption();

    public ProvidersCommand()
        : base("providers", "Measure grain states in Quorleans beside Microsoft.Orleans.Persistence.Redis, their indexes, "
            + "and streams: about four minutes. Status 1 when a mark is missed.")
    {
        _only.AcceptOnlyFromAmong("quorleans", "redis", "indexes", "streams", "outbox", "updates");
        foreach (Option option in (Option[])[_rounds, _seconds, _states, _only, _folder]) Add(option);
        _states.Validators.Add(static result =>
        {
            if (result.GetValueOrDefault<int>() is < 1 or > 100_000_000) result.AddError("--states must be from 1 to 100000000.");
        });
        _rounds.Validators.Add(static result =>
        {
            if (result.GetValueOrDefault<int>() is < 1 or > 1000) result.AddError("--rounds must be from 1 to 1000.");
        });
        _seconds.Validators.Add(static result =>
        {
            // Each grain works in one call, and a call of these silos may take 10 s.
            if (result.GetValueOrDefault<double>() is not (>= 0.1 and <= 8)) result.AddError("--seconds must be from 0.1 to 8.");
        });
        SetAction(RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        Report.Begin("three silos, their nodes and the peers share them");
        string? only = parsed.GetValue(_only);
        if (only is null or "redis" && StoreKind.Of(StoreKind.Redis).Missing() is { } missing)
        {
            AnsiConsole.Console.MarkupLineInterpolated(CultureInfo.InvariantCulture, $"[red]{missing}[/]");
            return 1;
        }

        DirectoryInfo folder = DataFolder.Create(parsed.GetValue(_folder));
        try
        {
            (int rounds, TimeSpan time) = (parsed.GetValue(_rounds), TimeSpan.FromSeconds(parsed.GetValue(_seconds)));
            if (only is "updates") return Report.End(await UpdatesPart.RunAsync(folder, rounds, time, cancellationToken));
            IReadOnlyList<Mark> streams =
                only is null or "streams" ? await StreamsPart.RunAsync(folder, rounds, time, cancellationToken) : [];
            if (only is null or "outbox") streams = [.. streams, .. await OutboxPart.RunAsync(folder, rounds, time, cancellationToken)];
            if (only is "streams" or "outbox") return Report.End(streams);
            await using IPeerServers? redis = only is "quorleans" or "indexes"
                ? null
                : await RedisServer.StartAsync(folder.CreateSubdirectory("redis").FullName, cancellationToken);
            await using EmbeddedCluster cluster = new(new EmbeddedClusterOptions
            {
                DataDirectory = Path.Combine(folder.FullName, "quorleans"), Nodes = 3, SiloPort = 0, GatewayPort = 0, ConfigureSilo = (_, silo) => Configure(silo, redis?.Endpoints),
            });
            await cluster.StartAsync(cancellationToken);
            string[] storages = only is null ? [Storages.Quorleans, Storages.Redis] : ["bench-" + only];
            List<Mark> marks = only == "indexes" ? [] : [.. await MeasureAsync(cluster, storages, rounds, time, cancellationToken)];
            IndexRun indexes = new(cluster.GetServices("n1")!, parsed.GetValue(_states));
            if (only is null or "indexes") marks.AddRange(await indexes.MeasureAsync(rounds, time, cancellationToken));
            return Report.End([.. marks, .. streams]);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static void Configure(ISiloBuilder silo, string? redis)
    {
        silo.Services.AddQuorleansClerk();
        silo.AddQuorleansGrainStorage(Storages.Quorleans);
        IndexRun.Configure(silo);
        if (redis is not null) silo.AddRedisGrainStorage(Storages.Redis, options => options.ConfigurationOptions = ConfigurationOptions.Parse(redis));
    }

    private static async Task<IReadOnlyList<Mark>> MeasureAsync(EmbeddedCluster cluster, string[] storages, int rounds, TimeSpan time, CancellationToken cancellationToken)
    {
        IGrainFactory grains = cluster.GetServices("n1")!.GetRequiredService<IGrainFactory>();
        Dictionary<(string Storage, bool Writes), List<double>> rates = [];
        // The first round compiles the code and creates the states. It does not count.
        for (int round = 0; round <= rounds; round++)
        {
            foreach (bool writes in (bool[])[true, false])
            {
                // The storages take turns in going first, so that neither always follows the other.
                foreach (string storage in round % 2 == 0 ? storages : storages.Reverse())
                {
                    double rate = await RunAsync(grains, storage, writes, time).WaitAsync(cancellationToken);
                    AnsiConsole.Console.MarkupLineInterpolated(CultureInfo.InvariantCulture, $"[grey]round {round}: {storage["bench-".Length..]}, {Verb(writes)}: {rate:F0}/s[/]");
                    if (round == 0) continue;
                    if (!rates.TryGetValue((storage, writes), out List<double>? some)) rates[(storage, writes)] = some = [];
                    some.Add(rate);
                }
            }
        }

        List<Mark> marks = [];
        foreach (bool writes in (bool[])[true, false])
        {
            foreach (string storage in storages)
                marks.Add(Mark.Beside($"{Verb(writes)}, {Grains} grains at once: {storage["bench-".Length..]}", Mark.Text(Percentiles.Of(rates[(storage, writes)], 50), "/s")));
            if (storages.Length > 1)
            {
                double ratio = Percentiles.MedianRatio(rates[(Storages.Quorleans, writes)], rates[(Storages.Redis, writes)]);
                marks.Add(Mark.AtLeast($"{Verb(writes)}, against Redis", ratio, 1.0, "×"));
            }
        }

        return marks;
    }

    private static async Task<double> RunAsync(IGrainFactory grains, string storage, bool writes, TimeSpan time)
    {
        int[] counts = await Task.WhenAll(Enumerable.Range(0, Grains).Select(i => grains.GetGrain<IStateGrain>(GrainId.Create(GrainType.Create(storage), GrainIdKeyExtensions.CreateIntegerKey(i))).Run(writes, time)));
        return counts.Sum() / time.TotalSeconds;
    }

    private static string Verb(bool writes) => writes ? "writes" : "reads";
}
