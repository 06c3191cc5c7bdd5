using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorleans.KeyValue;
using Quorleans.Providers.Storage;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>
/// Uses the price grains of <c>Fixtures/Bells.cs</c>, and reads each stored price after each call. Its oracle: each stored member has
/// the value that the application last wrote, or that of a write whose outcome is unknown.
/// </summary>
/// <param name="get">Requests a path from a node.</param>
internal sealed class PriceLoad(Func<string, string, Task<string>> get, int seed) : IAsyncDisposable
{
    private const int Grains = 24;
    private readonly CancellationTokenSource _end = new();
    private readonly ConcurrentDictionary<string, string> _damage = [];
    private readonly Price[] _prices = [.. Enumerable.Range(0, Grains).Select(i => new Price(i, new Random(seed + i)))];
    private string[] _nodes = [];
    private Task _load = Task.CompletedTask;
    private int _checks;

    /// <summary>The number of stored states that were compared.</summary>
    public int Checks => _checks;

    /// <summary>Stores all prices, and begins to call their grains through some nodes.</summary>
    public async Task StartAsync(string[] nodes)
    {
        _nodes = nodes;
        await Task.WhenAll(_prices.Select(price => Eventually.Holds($"{price} is stored", () => TryCallAsync(price, "set"))));
        _load = Task.WhenAll(_prices.Select(UseAsync));
    }

    /// <summary>Describes the grains that only the placement moves, and that do not run beside their leader yet.</summary>
    /// <param name="status">The content of <c>status.json</c>.</param>
    /// <param name="nodes">The number of nodes, each of which should lead.</param>
    public string[] FindAwayFromLeaders(JsonNode status, int nodes)
    {
        Dictionary<string, string> groups =
            status["groups"]!.AsArray().ToDictionary(static group => $"{group!["name"]}", static group => $"{group!["leader"]}");
        string[] leaders = [.. status["shardMap"]!.AsArray().Select(shard => groups.GetValueOrDefault($"{shard!["group"]}", ""))];
        if (leaders.Contains("") || leaders.Distinct().Count() < nodes) return [$"the leaders are {string.Join(' ', leaders.Distinct())}"];
        return
        [
            .. from price in _prices
               where !price.IsRestless && price.Node != leaders[price.Shard]
               select $"{price} is on {price.Node} instead of {leaders[price.Shard]}",
        ];
    }

    /// <summary>Ends the calls, and checks each price once more.</summary>
    public async Task EndAsync()
    {
        await _end.CancelAsync();
        await _load;
        foreach (Price price in _prices) await Eventually.Holds($"{price} is checked", () => TryCheckAsync(price));
        Assert.True(_damage.IsEmpty, string.Join('\n', _damage.Values.Order(StringComparer.Ordinal)));
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _load.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        _end.Dispose();
    }

    private static bool IsFailedRequest(Exception e) => Expected.FailedRequest(e) || e.Data.Contains(nameof(Eventually.NotYet));

    private async Task UseAsync(Price price)
    {
        using PeriodicTimer rate = new(TimeSpan.FromMilliseconds(700));
        while (!_end.IsCancellationRequested && await rate.WaitForNextTickAsync())
        {
            string action = price.Random.Next(20) switch
            {
                0 => "set",
                < 5 when price.IsRestless => "migrate",
                < 15 when price.IsRestless => "decline",
                _ => "view",
            };
            await TryCallAsync(price, action);
            await TryCheckAsync(price);
        }
    }

    private async Task<bool> TryCallAsync(Price price, string action)
    {
        long value = price.Random.Next(1, 1_000_000);
        try
        {
            string text = await get(price.Random.GetItems(_nodes, 1)[0], $"/price/{price}/{action}/{value}");
            Seen seen = JsonSerializer.Deserialize<Seen>(text, JsonSerializerOptions.Web)!;
            price.Node = seen.Node;

            // An edition without a member does not write it.
            foreach (string member in action == "set" ? seen.Members.Keys : Enumerable.Empty<string>()) price.Written[member] = value;
            return true;
        }
        catch (Exception e) when (IsFailedRequest(e))
        {
            if (action == "set") price.Unknown.Add(value);
            return false;
        }
    }

    private async Task<bool> TryCheckAsync(Price price)
    {
        string text;
        try
        {
            text = await get(price.Random.GetItems(_nodes, 1)[0], $"/price/{price}");
        }
        catch (Exception e) when (IsFailedRequest(e))
        {
            return false;
        }

        foreach ((string member, long stored) in JsonSerializer.Deserialize<Dictionary<string, long>>(text)!)
        {
            long written = price.Written[member];
            if (stored == written || price.Unknown.Contains(stored)) continue;
            string kind = stored == -1 ? "has a declined change" : $"is {stored}";
            _damage.TryAdd($"{price} {member} {stored}", $"The stored {member} of {price} {kind}, but the application wrote {written}.");
        }

        Interlocked.Increment(ref _checks);
        return true;
    }

    private sealed record Seen(string Node, Dictionary<string, long> Members);

    /// <summary>One grain, and the values that its state may have.</summary>
    private sealed class Price(int number, Random random)
    {
        private readonly GrainId _id = GrainId.Create(number % 2 == 0 ? "price" : "oldprice", $"p{number}");

        public Random Random => random;

        /// <summary>Whether the grain also migrates by itself, and drops changes. The others leave their moves to the placement.</summary>
        public bool IsRestless => number >= Grains / 2;

        public int Shard => ShardFunction.Default.Of(new StateKeys("test", keyPrefix: "").Of(_id, "state").Record).Value;

        /// <summary>The node of its last call.</summary>
        public string? Node { get; set; }

        /// <summary>The last acknowledged value of each member.</summary>
        public Dictionary<string, long> Written { get; } = [];

        /// <summary>The values of the writes without a response. Such a call may still run later.</summary>
        public HashSet<long> Unknown { get; } = [];

        public override string ToString() => _id.ToString();
    }
}
