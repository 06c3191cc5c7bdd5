using System.Diagnostics.CodeAnalysis;

namespace Quorleans.Raft.Node;

/// <summary>Holds the reads whose keys are only on disk, and limits the number of their fetches.</summary>
internal sealed class ColdReads(IDiskState? disk, DiskMeter meter, IFetchScheduler scheduler)
{
    internal const int MostFetching = 64;

    private readonly List<Query> _fetching = [];
    private readonly Queue<Query> _waiting = new(); // beyond the limit

    /// <summary>Fetches the keys of a read that lacks some. It is answered afterwards, from a state that can only be newer.</summary>
    /// <returns>False if the read can be answered now.</returns>
    internal bool TryFetch(Query query)
    {
        // Even without a fetch, the cache may grow by the marks of absent keys.
        if (meter.Use.IsPartial) meter.NoteChange();
        if (disk?.Prefetch(query.Payload, FetchPurpose.Query) is not { } fetch) return false;
        if (_fetching.Count >= MostFetching)
        {
            fetch.Dispose();
            _waiting.Enqueue(query);
            return true;
        }

        _fetching.Add(query);
        scheduler.Start(new PendingFetch(fetch) { Query = query });
        return true;
    }

    /// <summary>Removes a read whose fetch has ended.</summary>
    /// <returns>False if it was abandoned meanwhile.</returns>
    internal bool TryRemove(Query query) => _fetching.Remove(query);

    /// <summary>Returns the next read that has waited for the limit, if the limit allows it now.</summary>
    internal bool TryTakeWaiting([NotNullWhen(true)] out Query? query)
    {
        query = null;
        return _fetching.Count < MostFetching && _waiting.TryDequeue(out query);
    }

    internal void AbandonAll(string reason)
    {
        foreach (Query query in _fetching) query.Abandon(reason);
        _fetching.Clear();
        while (_waiting.TryDequeue(out Query? query)) query.Abandon(reason);
    }
}
