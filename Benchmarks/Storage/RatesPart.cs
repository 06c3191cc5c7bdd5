using Quorleans.Client;
using Quorleans.Tests.Shared.Capacity;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Storage;

/// <summary>Three processes with the storage engine beside three with an earlier store, with the same data.</summary>
internal static class RatesPart
{
    private const string Ours = "the engine", Baseline = "the in-memory store";

    /// <summary>Puts and gets of data that fits in memory.</summary>
    public static Task<IReadOnlyList<Mark>> MeasureFittingAsync(StoragePlan plan, CancellationToken cancellationToken) =>
        CompareAsync(plan, plan.BudgetBytes, budgetBytes: null,
        [
            ("data that fits, puts", 0.9, static store => store.PutAsync(store.Any())),
            ("data that fits, gets", 0.95, static store => store.GetAsync(store.Any())),
        ], cancellationToken);

    /// <summary>Puts of data that is larger than the budget. The hot keys are a hundredth of all.</summary>
    public static Task<IReadOnlyList<Mark>> MeasureColdAsync(StoragePlan plan, CancellationToken cancellationToken) =>
        CompareAsync(plan, plan.ColdBytes, plan.BudgetBytes,
        [
            ($"{plan.ColdName}, puts, nine of ten hot", 0.6,
                static store => store.PutAsync(store.Any(Random.Shared.Next(10) > 0 ? 100 : 1))),
            ($"{plan.ColdName}, puts, all cold", 0.3, static store => store.PutAsync(store.Any())),
        ], cancellationToken);

    /// <summary>Puts of JSON states among a million keys, beside this program at cluster version 4, which does not compress.</summary>
    public static Task<IReadOnlyList<Mark>> MeasureJsonAsync(StoragePlan plan, CancellationToken cancellationToken) =>
        plan.InFolderAsync("json", async folder =>
        {
            byte[][] states = [.. Enumerable.Range(0, 10_000).Select(JsonStates.Of)];
            await using Store ours = new("compressed", Path.Combine(folder, "5"), plan.Silo, [], bytes: 0);
            await using Store other = new("uncompressed", Path.Combine(folder, "4"), plan.Silo, ["--highest-version", "4"], bytes: 0);
            return await Rounds.CompareAsync(
                plan, "puts of JSON states", await StartAsync(ours), await StartAsync(other), 0.9, cancellationToken);

            async Task<Contender> StartAsync(Store store)
            {
                store.Cluster.DisableAutopilot();
                await store.StartAsync(usesRuns: true, cancellationToken);
                return new(store.Name, _ => store.PutAsync(JsonStates.KeyOf(Random.Shared.Next(1_000_000)), AnyState()), store.Processor);
            }

            byte[] AnyState() => states[Random.Shared.Next(states.Length)];
        });

    private static Task<IReadOnlyList<Mark>> CompareAsync(
        StoragePlan plan, long bytes, long? budgetBytes, (string What, double Times, Func<Store, Task> Operation)[] loads,
        CancellationToken cancellationToken) => plan.InFolderAsync<IReadOnlyList<Mark>>("rates", async folder =>
    {
        await using Store ours = new(Ours, Path.Combine(folder, "engine"), plan.Silo, [], bytes);
        string[] held = plan.Baseline is null ? ["--highest-version", "3"] : [];
        await using Store other = new(Baseline, Path.Combine(folder, "memory"), plan.Baseline ?? plan.Silo, held, bytes);
        if (budgetBytes is not null) ours.Cluster.AddSettings(FormattableString.Invariant($"\"memoryBudgetBytes\": {budgetBytes}"));

        // It would move leaders during the measurement, which the earlier program does not.
        ours.Cluster.DisableAutopilot();

        // The earlier program has only this transport, and the comparison is about the stores.
        if (plan.Baseline is not null) ours.Cluster.AddSettings("\"raftTransport\": \"direct\"");
        await ours.StartAsync(usesRuns: true, cancellationToken);
        await other.StartAsync(usesRuns: false, cancellationToken);
        List<Mark> marks = [];
        foreach ((string what, double times, Func<Store, Task> operation) in loads)
        {
            marks.AddRange(await Rounds.CompareAsync(
                plan, what, new(Ours, _ => operation(ours), ours.Processor), new(Baseline, _ => operation(other), other.Processor), times,
                cancellationToken));
        }

        return marks;
    });

    private sealed class Store(string name, string folder, string silo, string[] arguments, long bytes) : IAsyncDisposable
    {
        private static readonly TimeSpan LoadTimeout = TimeSpan.FromMinutes(1);
        private readonly KnownData _data = new(bytes, StoragePlan.ValueBytes);
        private readonly byte[] _noise = System.Security.Cryptography.RandomNumberGenerator.GetBytes(1 << 20);
        private ICluster? _client;

        public string Name => name;

        public ClusterProcesses Cluster { get; } = new(Directory.CreateDirectory(folder).FullName) { Silo = silo, Arguments = arguments };

        public async Task StartAsync(bool usesRuns, CancellationToken cancellationToken)
        {
            SizeOptions.Say($"{name}: three processes load {_data.Keys} keys");
            await Cluster.StartAsync([.. Cluster.Nodes]);
            ConnectOptions options = new() { Gateways = "", Config = Cluster.Config, Timeout = LoadTimeout };
            OrleansConnector connector = new();
            ConnectOptions inBulk = options with { ConfigureClerk = KnownData.UseLargeBatches };
            await using (ICluster bulk = await connector.ConnectAsync(inBulk, cancellationToken))
                await _data.WriteAllAsync(bulk.Clerk, new Tally(), cancellationToken);
            if (Directory.EnumerateFiles(folder, "run-*", SearchOption.AllDirectories).Any() && !usesRuns)
                throw new InvalidOperationException($"{silo} keeps its data in runs, so it is no baseline.");
            _client = await connector.ConnectAsync(options, cancellationToken);
            await Rounds.RestAsync(Processor, cancellationToken);
        }

        /// <summary>A random key among the first part of all.</summary>
        public byte[] Any(int parts = 1) => KnownData.KeyOf(Random.Shared.Next(_data.Keys / parts));

        public Task<long> PutAsync(byte[] key) =>
            PutAsync(key, _noise.AsMemory(Random.Shared.Next(_noise.Length - StoragePlan.ValueBytes), StoragePlan.ValueBytes));

        public Task<long> PutAsync(byte[] key, ReadOnlyMemory<byte> value) => _client!.Clerk.PutAsync(key, value);

        public async Task GetAsync(byte[] key)
        {
            if ((await _client!.Clerk.GetAsync(key)).Value.Length != StoragePlan.ValueBytes)
                throw new InvalidDataException($"{name} has lost a value.");
        }

        public TimeSpan Processor() => TimeSpan.FromTicks(Cluster.Nodes.Sum(node => ProcessUse.Of(Cluster[node].Id).Processor.Ticks));

        public async ValueTask DisposeAsync()
        {
            if (_client is not null) await _client.DisposeAsync();
            await Cluster.DisposeAsync();
        }
    }
}
