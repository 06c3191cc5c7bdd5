namespace Quorleans.Raft.Node;

// A state machine with files (IDiskState): continues the entries, writes and reads that have waited for their keys.
internal sealed partial class Replica
{
    internal ref readonly DiskUse DiskUse => ref DiskMeter.Use;

    /// <summary>Handles a fetch whose last part was read.</summary>
    internal void OnFetched(PendingFetch fetch)
    {
        bool isDamage = fetch.Failure is { } failure && _disk!.Repairs.IsDamage(failure);
        if (isDamage && Prefetcher.IsDue(fetch))
        {
            fetch.Discard();

            // The files may have been repaired during the read.
            if (_disk!.Repairs.IsCurrent(fetch.Failure!)) Block(fetch.Index);
            return;
        }

        if (!fetch.TryComplete(isDamage)) return;
        Prefetcher.OnFetched(fetch);
        while (_writePrefetcher.TryRelease(out Proposal? proposal, out Exception? unreadable))
        {
            ProposeAfter(proposal, unreadable);
            _writePrefetcher.BeginWaiting();
        }

        if (fetch is not { Proposal: null, Query: null }) ContinueClient(fetch);
    }

    private void ContinueClient(PendingFetch fetch)
    {
        try
        {
            if (fetch.Proposal is { } proposal) ProposeAfter(proposal, fetch.Failure);
            if (fetch.Query is not { } query || !_coldReads.TryRemove(query)) return;
            if (fetch.Failure is { } failure) query.SetResult(FailedRead(failure, query.IsUrgent));
            else Answer(query);
        }
        finally
        {
            fetch.Release();
        }

        while (_coldReads.TryTakeWaiting(out Query? next)) Answer(next);
    }

    /// <summary>Proposes a write whose keys were fetched, or refuses it if that has failed.</summary>
    private void ProposeAfter(Proposal proposal, Exception? failure)
    {
        if (failure is null) proposal.Run(this);
        else proposal.SetResult(FailedRead(failure, proposal.IsUrgent));
    }

    /// <summary>Checks the stored values that a write needs against the memory budget.</summary>
    /// <returns>False if the write can be proposed now. Otherwise it was answered, or waits for the lengths of its values.</returns>
    private bool TryWeigh(Proposal proposal)
    {
        if (TryRefuse(proposal, _memoryQuota.Weigh(proposal.Payload, out IFetch? fetch))) return true;
        if (fetch is null) return false;
        _io.Start(new PendingFetch(fetch) { Proposal = proposal });
        return true;
    }

    /// <summary>Whether a command of the cluster adds data to the files, and so must wait for disk and memory like a client's.</summary>
    private bool IsCopy(ReadOnlyMemory<byte> payload) => DiskMeter.UsesFiles && _disk!.IsCopy(payload);
}
