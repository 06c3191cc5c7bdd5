using System.Collections.Concurrent;

namespace Quorleans.Chaos;

/// <summary>Each client pays 1, 2, 3… through its own chain of payer, bank and payee, and then begins a new chain.</summary>
internal sealed class Transfers(Api api, int clients, Log log) : Workload("transfers", log)
{
    private const int OfAChain = 50;
    private readonly Events.Sent?[] _current = new Events.Sent?[clients];
    private readonly ConcurrentQueue<Events.Sent> _chains = [];
    private long _last;

    /// <summary>The payer has each acknowledged amount once, and no other twice. Bank and payee have the payer's, in its order.</summary>
    public static IEnumerable<string> Check(Events.Sent sent, long[] payer, long[] bank, long[] payee)
    {
        string paid = $"the payer has [{string.Join(' ', payer)}]";
        if (sent.Acknowledged.Except(payer).ToArray() is [_, ..] missing)
            yield return $"{sent.Key} lacks the acknowledged amounts {string.Join(' ', missing)}; {paid}";
        if (payer.Distinct().Count() < payer.Length) yield return $"{sent.Key} has paid an amount twice; {paid}";
        foreach ((string name, long[] booked) in ((string, long[])[])[("bank", bank), ("payee", payee)])
            if (!booked.SequenceEqual(payer)) yield return $"the {name} of {sent.Key} has booked [{string.Join(' ', booked)}], but {paid}";
    }

    /// <inheritdoc/>
    public override async Task StepAsync(int client)
    {
        if (_current[client] is not { Count: < OfAChain } chain)
            _chains.Enqueue(_current[client] = chain = new($"chain-{Interlocked.Increment(ref _last)}", []));
        if (!await api.TryAsync($"/transfers/{chain.Key}/{++chain.Count}")) return;
        chain.Acknowledged.Add(chain.Count);
        Acknowledge();
    }

    /// <inheritdoc/>
    public override async Task CheckAsync()
    {
        Dictionary<string, long[]> payers = [], banks = [], payees = [];
        // Read against the flow of money, no grain can be ahead of the one before it.
        await api.WaitAsync(async () =>
        {
            (payees, banks, payers) = (await ReadAsync("payee"), await ReadAsync("bank"), await ReadAsync("payer"));
            return payers.All(payer => payer.Value is not [.., long last] || payees.GetValueOrDefault(payer.Key, []).Contains(last));
        });

        // A restored application has chains that no client of its own has paid.
        IEnumerable<Events.Sent> unknown =
            payers.Keys.Union(payees.Keys).Except(_chains.Select(static chain => chain.Key)).Select(static key => new Events.Sent(key, []));
        Report(_chains.Concat(unknown).SelectMany(chain => Check(chain, Of(payers, chain), Of(banks, chain), Of(payees, chain))));

        static long[] Of(Dictionary<string, long[]> grains, Events.Sent chain) => grains.GetValueOrDefault(chain.Key, []);

        Task<Dictionary<string, long[]>> ReadAsync(string type) => api.AskAsync<Dictionary<string, long[]>>($"/stored/{type}");
    }
}
