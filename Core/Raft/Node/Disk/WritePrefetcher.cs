using System.Diagnostics.CodeAnalysis;

namespace Quorleans.Raft.Node;

/// <summary>
/// Reads the cold keys of a leader's writes before they enter the log, and keeps their order. An entry that needs a lost key would block
/// all replicas, while a write outside of the log can be refused.
/// </summary>
internal sealed class WritePrefetcher(IDiskState? disk, ReplicaHealth health, DiskMeter meter, NodeMemory memory, IFetchScheduler scheduler)
{
    private const int MostWrites = 256, MostKeys = 8192;

    private readonly Queue<Proposal> _waiting = new();
    private readonly Queue<Probe> _probes = new();
    private int _keys;

    /// <summary>Takes a write, until <see cref="TryRelease"/> returns it.</summary>
    /// <returns>False if it can enter the log now.</returns>
    internal bool TryTake(Proposal proposal)
    {
        if (proposal.IsProbed) return false;
        if (_probes.Count > 0) _waiting.Enqueue(proposal);
        else if (meter.Use.IsPartial && FirstFetch(proposal) is { } fetch) Begin(proposal, fetch);
        else return false;
        BeginWaiting();
        return true;
    }

    /// <summary>Returns the oldest write if its keys were read. Propose it, and then call <see cref="BeginWaiting"/>.</summary>
    /// <param name="proposal">The write.</param>
    /// <param name="failure">The reason why its keys cannot be read, or null.</param>
    internal bool TryRelease([NotNullWhen(true)] out Proposal? proposal, out Exception? failure)
    {
        (proposal, failure) = (null, null);
        if (!_probes.TryPeek(out Probe? first) || first.Fetch is { IsDone: false }) return false;

        // Long values are read for one write at a time, as they are for entries.
        PendingFetch? done = first.Fetch;
        if (done is { Failure: null } && disk!.Prefetch(first.Proposal.Payload, FetchPurpose.Apply) is { } rest)
        {
            first.Fetch = Start(rest);
            done.Release();
            return false;
        }

        _keys -= _probes.Dequeue().Keys;
        done?.Release();
        (proposal, failure) = (first.Proposal, done?.Failure);
        proposal.IsProbed = true;
        return true;
    }

    /// <summary>Begins the fetches of further writes, as far as the limits allow.</summary>
    internal void BeginWaiting()
    {
        while (_probes.Count < MostWrites && _keys < MostKeys && (_probes.Count == 0 || !memory.IsCacheOverrun)
            && _waiting.TryDequeue(out Proposal? next)) Begin(next, FirstFetch(next));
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
        disk!.Prefetch(proposal.Payload, health.IsDamaged ? FetchPurpose.Verify : FetchPurpose.Ahead);

    private void Begin(Proposal proposal, IFetch? fetch)
    {
        var probe = new Probe(proposal, fetch?.Keys ?? 0) { Fetch = fetch is null ? null : Start(fetch) };
        _keys += probe.Keys;
        _probes.Enqueue(probe);
    }

    private PendingFetch Start(IFetch fetch)
    {
        PendingFetch pending = new(fetch);
        scheduler.Start(pending);
        return pending;
    }

    private sealed record Probe(Proposal Proposal, int Keys)
    {
        public PendingFetch? Fetch { get; set; }
    }
}
