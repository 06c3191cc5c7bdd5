using System.Diagnostics;
using System.Security.Cryptography;
using Quorleans.Benchmarks.Peers.Clients;
using Quorleans.Client.Bench;

namespace Quorleans.Benchmarks.Peers;

/// <summary>The same load for each store: every caller sends its next operation when the last one is answered.</summary>
internal sealed class ClosedLoop(IPeerClient client)
{
    private const int KeysMax = 10_000, KeyBytesMax = 16 << 20, Loaders = 64;
    private readonly HashSet<int> _loaded = [];

    /// <summary>Prepares the store, warms up and measures.</summary>
    public async Task<CellResult> RunAsync(CellPlan plan)
    {
        Cell cell = plan.Cell;
        Func<int, Random, Task> operation = await PrepareAsync(cell);
        long from = Stopwatch.GetTimestamp() + (long)(plan.WarmUp.TotalSeconds * Stopwatch.Frequency);
        long to = from + (long)(plan.Time.TotalSeconds * Stopwatch.Frequency);
        Caller[] callers = [.. Enumerable.Range(0, cell.Clients).Select(i => new Caller(i, operation))];
        await Task.WhenAll(callers.Select(caller => Task.Run(() => caller.RunAsync(from, to))));
        LatencyHistogram all = new();
        foreach (Caller caller in callers) all.Add(caller.Latencies);
        int events = cell.Operation == Cell.Event ? Watchers.Count : 1;
        return new CellResult(events * all.Count / plan.Time.TotalSeconds, all.Percentile(50) / 1e6, all.Percentile(99) / 1e6, callers.Sum(static caller => caller.Errors), callers.FirstOrDefault(static caller => caller.Error is not null)?.Error);
    }

    /// <summary>Prepares the keys that the operation needs.</summary>
    /// <returns>The operation of a caller.</returns>
    private async Task<Func<int, Random, Task>> PrepareAsync(Cell cell)
    {
        // There are fewer large values, so that reads find them in memory like small ones.
        string[] keys = [.. Enumerable.Range(0, Math.Min(KeysMax, KeyBytesMax / cell.ValueBytes)).Select(i => FormattableString.Invariant($"bench/{cell.ValueBytes}/{i}"))];
        // The store compresses blocks of several values, so one value for all keys would take hardly any room.
        byte[][] values = [.. keys.Select(_ => RandomNumberGenerator.GetBytes(cell.ValueBytes))];
        byte[] value = values[0];
        string Any(Random random) => keys[random.Next(keys.Length)];
        byte[] AnyValue(Random random) => values[random.Next(values.Length)];
        switch (cell.Operation)
        {
            case Cell.Put:
                return (_, random) => client.PutAsync(Any(random), AnyValue(random));
            case Cell.Transaction:
                return (_, random) => client.PutBothAsync(Any(random), AnyValue(random));
            case Cell.Event:
                Watchers watchers = new((ICoordinationClient)client, cell.Clients, value);
                await watchers.BeginAsync();
                return (caller, _) => watchers.ChangeAsync(caller);
            case Cell.Renewal:
                Func<Task>[] renewals = new Func<Task>[cell.Clients];
                await LoadAsync(renewals.Length, async i => renewals[i] = await ((ICoordinationClient)client).GrantAsync(FormattableString.Invariant($"session/{i}"), value));
                return (caller, _) => renewals[caller]();
            default:
                if (_loaded.Add(cell.ValueBytes)) await LoadAsync(keys.Length, i => client.PutAsync(keys[i], values[i]));
                return async (_, random) =>
                {
                    string key = Any(random);
                    if (await client.GetAsync(key) != value.Length) throw new InvalidDataException($"The value of {key} is not the one that was written.");
                };
        }
    }

    private static async Task LoadAsync(int count, Func<int, Task> load)
    {
        int next = -1;
        await Task.WhenAll(Enumerable.Range(0, Loaders).Select(_ => Task.Run(async () =>
        {
            for (int i; (i = Interlocked.Increment(ref next)) < count;) await load(i);
        })));
    }

    private sealed class Caller(int number, Func<int, Random, Task> operation)
    {
        private readonly Random _random = new(number);

        public LatencyHistogram Latencies { get; } = new();

        public long Errors { get; private set; }

        public string? Error { get; private set; }

        public async Task RunAsync(long from, long to)
        {
            while (true)
            {
                long begin = Stopwatch.GetTimestamp();
                if (begin >= to) return;
                bool isGood = true;
                try
                {
                    await operation(number, _random);
                }
                catch (Exception e)
                {
                    isGood = false;
                    Error ??= $"{e.GetType().Name}: {e.Message}";
                }

                long end = Stopwatch.GetTimestamp();
                if (end < from) continue;

                // A call that fails late was pending in the measured time. A store that hangs has no other errors.
                if (!isGood) Errors++;
                else if (end <= to) Latencies.Record((long)Stopwatch.GetElapsedTime(begin, end).TotalNanoseconds);
            }
        }
    }
}
