using System.Diagnostics.CodeAnalysis;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// One client's operations on one shard that may be retried: the acknowledged floor, and the results above it. The results are ordered by sequence
/// number, which may differ from the order of execution.
/// </summary>
/// <remarks>
/// A result is deleted when it is acknowledged, or when its deadline has been over for the retention time. The session is deleted when this is true of all
/// its deadlines. From then on every copy of its operations is refused by its own deadline, so the floor is no longer needed.
/// Sessions are values in the arrays of <see cref="SessionTable"/>, and contain a single result directly. A client with one operation at a time
/// therefore costs no object, and there may be hundreds of thousands of them.
/// </remarks>
internal struct Session
{
    /// <summary>The deadline of an operation without one.</summary>
    public const long NoDeadline = long.MaxValue;

    /// <summary>The floor of a session that stands for a fence. No client reaches it, because a floor is below a sequence number.</summary>
    public const long FenceFloor = long.MaxValue;

    /// <summary>The only result if there is no list; without a status, there is none.</summary>
    private CachedResult _only;
    private ResultList? _list;

    /// <summary>Creates a session.</summary>
    public Session(long floor, long latestDeadlineMs)
    {
        Floor = floor;
        LatestDeadlineMs = latestDeadlineMs;
    }

    /// <summary>The highest sequence number up to which all operations are acknowledged.</summary>
    public long Floor { get; private set; }

    /// <summary>The latest deadline of all operations in the session.</summary>
    public long LatestDeadlineMs { get; private set; }

    /// <summary>The number of results.</summary>
    public readonly int Count => _list?.Count ?? (_only.Status == OperationStatus.None ? 0 : 1);

    /// <summary>The bytes of all bodies.</summary>
    public readonly long BodyBytes => _list?.BodyBytes ?? _only.BodyBytes;

    /// <summary>The results, by sequence number. Valid until the session is moved or changed.</summary>
    [UnscopedRef]
    public readonly ReadOnlySpan<CachedResult> Results => _list is { } list ? list.Results : new ReadOnlySpan<CachedResult>(in _only)[..Count];

    /// <summary>Its part of the shard's digest, without the results.</summary>
    public readonly UInt128 Hash(ClientId client) => StrongHash.OfSession(client, Floor, LatestDeadlineMs);

    /// <summary>Allows <paramref name="owner"/> to change the session. Results that are shared with another owner are copied first.</summary>
    public void Own(object owner)
    {
        if (_list is { } list && !ReferenceEquals(list.Owner, owner)) _list = list.CopyFor(owner);
    }

    /// <summary>Whether no retry can need the session any more.</summary>
    /// <param name="cutoffMs">Log time less the retention.</param>
    public readonly bool IsOver(long cutoffMs) => LatestDeadlineMs < cutoffMs;

    /// <summary>Finds the answer to an operation.</summary>
    public readonly bool TryGet(long sequence, out CachedResult result)
    {
        ReadOnlySpan<CachedResult> results = Results;
        int position = ResultList.LowerBound(results, sequence);
        bool found = position < results.Length && results[position].Sequence == sequence;
        result = found ? results[position] : default;
        return found;
    }

    /// <summary>Adds a result. Its sequence number must be new.</summary>
    /// <param name="owner">The owner, which may change the session.</param>
    /// <param name="result">The result.</param>
    public void Add(object owner, in CachedResult result)
    {
        LatestDeadlineMs = Math.Max(LatestDeadlineMs, result.DeadlineMs);
        if (_list is null && _only.Status == OperationStatus.None)
        {
            _only = result;
            return;
        }

        if (_list is null)
        {
            _list = new ResultList(owner);
            _list.Add(_only);
            _only = default;
        }

        _list.Add(result);
    }

    /// <summary>Raises the floor.</summary>
    /// <param name="floor">The new floor; a lower one changes nothing.</param>
    /// <returns>The number of results that are acknowledged by this. The caller removes them with <see cref="DropFirst"/>.</returns>
    public int RaiseFloor(long floor)
    {
        Floor = Math.Max(Floor, floor);
        return ResultList.LowerBound(Results, Floor + 1);
    }

    /// <summary>Drops the results with the lowest sequence numbers.</summary>
    public void DropFirst(int count)
    {
        if (_list is { } list) list.DropFirst(count);
        else if (count > 0) _only = default;
    }

    /// <summary>Whether a result's deadline passed longer ago than the retention time.</summary>
    public readonly bool HasExpired(long cutoffMs)
    {
        foreach (ref readonly CachedResult result in Results)
        {
            if (result.DeadlineMs < cutoffMs) return true;
        }

        return false;
    }

    /// <summary>Drops the results whose deadlines passed longer ago than the retention time.</summary>
    /// <returns>Their contribution to the shard's digest.</returns>
    public UInt128 DropExpired(ClientId client, long cutoffMs)
    {
        if (_list is { } list) return list.DropExpired(client, cutoffMs);
        if (!HasExpired(cutoffMs)) return 0;
        UInt128 dropped = StrongHash.OfResult(client, _only);
        _only = default;
        return dropped;
    }
}
