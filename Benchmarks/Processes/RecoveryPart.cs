using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Processes;

/// <summary>Failover, a freeze and a power failure. Each may take twice the time that <c>docs/benchmarks.md</c> gives.</summary>
internal sealed partial class RecoveryPart(ProcessesOptions options)
{
    private const int Carts = 24, LongestElectionSeconds = 2;

    public async Task<IReadOnlyList<Mark>> RunAsync(CancellationToken cancellationToken)
    {
        int rounds = options.Rounds ?? 5;
        (List<double> failovers, _) = await new KillsPart(options with { Rounds = rounds }).MeasureAsync(cancellationToken);
        List<double> freezes = [], starts = [];
        DirectoryInfo folder = Directory.CreateTempSubdirectory("quorleans-bench-");
        try
        {
            await using ClusterProcesses shop = CreateShop(folder.FullName);
            string[] nodes = [.. shop.Nodes];
            await shop.StartAsync(nodes);
            for (int round = 0; round < rounds; round++)
            {
                await FillCartsAsync(shop.Http(nodes[0]), round, cancellationToken);
                freezes.Add(await FreezeAsync(shop, round, cancellationToken));
                await shop.KillAsync(nodes);
                long since = Stopwatch.GetTimestamp();
                await shop.StartAsync(nodes);
                await FillCartsAsync(shop.Http(nodes[0]), round, cancellationToken);
                starts.Add(Stopwatch.GetElapsedTime(since).TotalSeconds);
                options.Say(FormattableString.Invariant($"a freeze: {freezes[^1]:F1} s; a start after a kill of all: {starts[^1]:F1} s"));
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }

        string page = await File.ReadAllTextAsync(
            Path.Combine(Path.GetDirectoryName(Programs.ShopProject)!, "../../docs/benchmarks.md"), cancellationToken);
        return
        [
            Compare(page, "`kill -9` of the leader's process", failovers), Compare(page, "a freeze of one process", freezes),
            Compare(page, "a start after `kill -9` of all", starts),
        ];
    }

    // Orleans may have placed no cart on a silo. Its freeze delays no call, so it does not count.
    private static async Task<double> FreezeAsync(ClusterProcesses shop, int round, CancellationToken cancellationToken)
    {
        foreach ((int i, string frozen) in shop.Nodes.Index())
        {
            await shop[frozen].SignalAsync("STOP");
            long since = Stopwatch.GetTimestamp();
            await FillCartsAsync(shop.Http(shop.Nodes[(i + 1) % 3]), round, cancellationToken);
            double seconds = Stopwatch.GetElapsedTime(since).TotalSeconds;
            await shop.KillAsync(frozen);
            await shop.StartAsync(frozen);
            if (seconds > LongestElectionSeconds) return seconds;
        }

        throw new InvalidOperationException("No freeze has delayed a cart.");
    }

    // The times have the unit of their row.
    private static Mark Compare(string page, string row, List<double> times)
    {
        Match? found = Row().Matches(page).FirstOrDefault(one => one.Groups[1].Value.StartsWith(row, StringComparison.Ordinal));
        if (found is null) return Mark.Is($"docs/benchmarks.md has a row for {row}", "no", false);
        double documented = double.Parse(found.Groups[2].Value, CultureInfo.InvariantCulture);
        return Mark.AtMost($"{row}, median", Percentiles.Of(times, 50), 2 * documented, found.Groups[3].Value);
    }

    private static ClusterProcesses CreateShop(string folder)
    {
        NodePlace[] places = NodePlace.OnLoopback(3);
        string secret = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        return new ClusterProcesses(folder, places)
        {
            Environment = _ => new Dictionary<string, string> { ["Orleans__Quorleans__Secret"] = secret },
            Command = place =>
            [
                Programs.Shop, "--contentRoot", folder, "--environment=Production", $"--urls=http://127.0.0.1:{place.FirstPort + 2}",
                "--Logging:LogLevel:Default=Warning", "--Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1",
                $"--Orleans:Endpoints:SiloPort={place.FirstPort}", $"--Orleans:Endpoints:GatewayPort={place.FirstPort + 1}",
                $"--Orleans:Quorleans:Node={place.Name}",
                .. places.Select(static (one, i) => $"--Orleans:Quorleans:Nodes:{i}=127.0.0.1:{one.FirstPort + 3}"),
            ],
        };
    }

    // Returns when each cart has acknowledged a write.
    private static async Task FillCartsAsync(Uri shop, int round, CancellationToken cancellationToken)
    {
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = shop };
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(TimeSpan.FromMinutes(3));
        await Task.WhenAll(Enumerable.Range(round * Carts, Carts).Select(async cart =>
        {
            for (Uri page = new($"/carts/c{cart}/items/Tea", UriKind.Relative); ; await Task.Delay(50, limit.Token))
            {
                using HttpResponseMessage response = await http.PostAsync(page, null, limit.Token);
                if (response.IsSuccessStatusCode) return;
            }
        }));
    }

    [GeneratedRegex(@"^\| ([^|]+) \| ([\d.]+) (m?s)\b", RegexOptions.Multiline)]
    private static partial Regex Row();
}
