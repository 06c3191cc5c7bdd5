namespace Quorleans.Raft.Node;

/// <summary>
/// Reads the cold keys of a leader's writes before they enter the log, and keeps their order. An entry that needs a lost key would block
/// all replicas, while a write outside of the log can be refused.
/// </summary>
internal sealed class WritePrefetcher(Replica replica, NodeLoop node) : ReplicaPart(replica, node)
{
    private const int MostWrites = 256, MostKeys = 8192;

    private readonly Queue<Proposal> _waiting = new();
    private readonly Queue<Probe> _probes = new();
    private int _keys;

    /// <summary>Takes a write, and proposes it again when its keys were read.</summary>
    /// <returns>False if it can enter the log now.</returns>
    internal bool TryTake(Proposal proposal)
    {
        if (proposal.IsProbed) return false;
        if (_probes.Count > 0) _waiting.Enqueue(proposal);
        else if (DiskUse.IsPartial && FirstFetch(proposal) is { } fetch) Begin(proposal, fetch);
        else return false;
        BeginWaiting();
        return true;
    }

    /// <summary>Ends the probes at the front of the queue, after a fetch has ended.</summary>
    internal void Continue()
    {
        while (_probes.TryPeek(out Probe? first) && first.Fetch is not { IsDone: false })
        {
            // Long values are read for one write at a time, as they are for entries.
            (Proposal proposal, Prefetcher.PendingFetch? done) = (first.Proposal, first.Fetch);
            if (done is { Failure: null } && Disk!.Prefetch(proposal.Payload, FetchPurpose.Apply) is { } rest)
            {
                first.Fetch = Replica.Fetcher.Probe(rest);
                done.Release();
                return;
            }

            _keys -= _probes.Dequeue().Keys;
            done?.Release();
            proposal.IsProbed = true;
            Replica.ProposeAfter(proposal, done?.Failure);
            BeginWaiting();
        }
    }

    internal void AbandonAll(string reason)
    {
        while (_probes.TryDequeue(out Probe? probe))
        {
            probe.Fetch?.Release();
            probe.Proposal.Abandon(reason);
        }

        while (_waiting.TryDequeue(out Proposal? proposal)) proposal.Abandon(reason);
        _keys = 0;
    }

    private IFetch? FirstFetch(Proposal proposal) =>
        Disk!.Prefetch(proposal.Payload, Replica.Repairer.IsDamaged ? FetchPurpose.Verify : FetchPurpose.Ahead);

    private void BeginWaiting()
    {
        while (_probes.Count < MostWrites && _keys < MostKeys && (_probes.Count == 0 || !Node.Memory.IsCacheOverrun)
            && _waiting.TryDequeue(out Proposal? next)) Begin(next, FirstFetch(next));
    }

    private void Begin(Proposal proposal, IFetch? fetch)
    {
        var probe = new Probe(proposal, fetch?.Keys ?? 0) { Fetch = fetch is null ? null : Replica.Fetcher.Probe(fetch) };
        _keys += probe.Keys;
        _probes.Enqueue(probe);
    }

    private sealed record Probe(Proposal Proposal, int Keys)
    {
        public Prefetcher.PendingFetch? Fetch { get; set; }
    }
}
