using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Quorleans.KeyValue.Store;

/// <summary>
/// Changes a shard's sessions, and keeps their counts and their digest. Use it only by reference; see <see cref="Shard"/>.
/// </summary>
/// <remarks>
/// A fence refuses the writes of an evicted silo. It is stored as a session without results, so that snapshots, moves and the digest
/// include it. Its client id is 8 bytes 0xFF and then the silo's id, its floor is <see cref="Session.FenceFloor"/>, and its deadline counts
/// the fences.
/// </remarks>
internal struct ClientSessions
{
    /// <summary>The number of fences that a shard keeps. A further one replaces the oldest.</summary>
    public const int MaxFences = 256;

    // A session's slot in its table, and its list of results; a result's slot in that list.
    private const int SessionBytes = 192, CachedResultBytes = 64;

    private readonly SessionTable _table;

    /// <summary>The bytes of the bodies of all cached results.</summary>
    private long _bodyBytes;

    /// <summary>Creates an empty set of sessions.</summary>
    public ClientSessions() => _table = new SessionTable();

    private ClientSessions(in ClientSessions other) => (_table, _bodyBytes, Results, Fences, Digest) =
        (other._table.Clone(), other._bodyBytes, other.Results, other.Fences, other.Digest);

    /// <summary>The number of sessions, including the fences.</summary>
    public readonly int Count => _table.Count;

    /// <summary>The number of cached results in all sessions.</summary>
    public int Results { get; private set; }

    /// <summary>The number of fences.</summary>
    public int Fences { get; private set; }

    /// <summary>The sum of <see cref="StrongHash"/> over all sessions and all their results.</summary>
    public UInt128 Digest { get; private set; }

    /// <summary>An estimate of their memory in bytes.</summary>
    public readonly long MemoryBytes => ((long)Count * SessionBytes) + ((long)Results * CachedResultBytes) + _bodyBytes;

    /// <summary>Copies the sessions for reading, in constant time.</summary>
    public readonly ClientSessions Clone() => new(this);

    /// <summary>Finds a client's session for reading.</summary>
    /// <returns>The session, or a null reference. Valid until the next change.</returns>
    public readonly ref readonly Session Find(ClientId client) => ref _table.Find(client);

    /// <summary>Like <see cref="Find"/>, for <see cref="RaiseFloor"/> and <see cref="AddResult"/>.</summary>
    public readonly ref Session FindForUpdate(ClientId client) => ref _table.FindForUpdate(client);

    /// <summary>Starts reading the sessions after a client, in client order. Without a client, it starts at the beginning.</summary>
    public readonly SessionTable.Cursor SeekAfter(ClientId client) => _table.SeekAfter(client);

    /// <summary>Adds the session of a new client.</summary>
    public ref Session Add(ClientId client, long floor)
    {
        ref Session session = ref _table.GetOrAdd(client, out _);
        session = new Session(floor, 0);
        Digest += session.Hash(client);
        return ref session;
    }

    /// <summary>Drops the results that a client has acknowledged.</summary>
    public void RaiseFloor(ClientId client, ref Session session, long floor)
    {
        Digest -= session.Hash(client);
        int acknowledged = session.RaiseFloor(floor);
        foreach (ref readonly CachedResult result in session.Results[..acknowledged]) Digest -= StrongHash.OfResult(client, result);
        _bodyBytes -= session.BodyBytes;
        session.DropFirst(acknowledged);
        _bodyBytes += session.BodyBytes;
        Results -= acknowledged;
        Digest += session.Hash(client);
    }

    /// <summary>Keeps a result for retries.</summary>
    public void AddResult(ClientId client, ref Session session, in CachedResult result)
    {
        bool later = result.DeadlineMs > session.LatestDeadlineMs;
        if (later) Digest -= session.Hash(client);
        session.Add(_table.Owner, result);
        if (later) Digest += session.Hash(client);
        Digest += StrongHash.OfResult(client, result);
        Results++;
        _bodyBytes += result.BodyBytes;
    }

    /// <summary>Continues to remove sessions and results that no retry can need, in client order.</summary>
    /// <param name="after">The last client examined; none at the beginning. Updated.</param>
    /// <param name="cutoffMs">Log time minus the retention.</param>
    /// <param name="budget">The number of elements to examine, reduced by the number examined.</param>
    /// <returns>Whether the end of the shard was reached.</returns>
    public bool Sweep(ref ClientId after, long cutoffMs, ref int budget)
    {
        while (budget > 0)
        {
            SessionTable.Cursor cursor = _table.SeekAfter(after);
            // Fences come last, and do not expire.
            if (cursor.IsEnd || cursor.Session.Floor == Session.FenceFloor) return true;
            ref readonly Session session = ref cursor.Session;
            after = cursor.Client;
            budget -= 1 + session.Count / 16;
            if (session.IsOver(cutoffMs)) Remove(after, session);
            else if (session.HasExpired(cutoffMs)) DropExpired(after, cutoffMs);
        }

        return false;
    }

    /// <summary>Whether a client belongs to an evicted silo.</summary>
    public readonly bool IsFenced(ClientId client) =>
        Fences > 0 && !Unsafe.IsNullRef(in _table.Find(FenceOf((ulong)(client.Value >> 64))));

    /// <summary>Adds fences.</summary>
    /// <param name="silos">The ids of the silos, 8 bytes each.</param>
    public void Fence(ReadOnlySpan<byte> silos)
    {
        for (int i = 0; i < Math.Min(silos.Length / sizeof(ulong), MaxFences); i++)
        {
            ClientId fence = FenceOf(BinaryPrimitives.ReadUInt64BigEndian(silos[(i * sizeof(ulong))..]));
            if (!Unsafe.IsNullRef(in _table.Find(fence))) continue;
            (ClientId oldest, long newest) = FindFences();
            if (Fences >= MaxFences)
            {
                Remove(oldest, _table.Find(oldest));
                Fences--;
            }

            TryImport(fence, Session.FenceFloor, newest + 1);
        }
    }

    /// <summary>Adds a session from a snapshot or another group's copy, without its results.</summary>
    /// <returns>False if the client already has one.</returns>
    public bool TryImport(ClientId client, long floor, long latestDeadlineMs)
    {
        ref Session session = ref _table.GetOrAdd(client, out bool exists);
        if (exists) return false;
        session = new Session(floor, latestDeadlineMs);
        if (floor == Session.FenceFloor) Fences++;
        Digest += session.Hash(client);
        return true;
    }

    /// <summary>Adds a result from a snapshot or another group's copy to its client's session.</summary>
    /// <returns>The error, or null.</returns>
    public string? ImportResult(ClientId client, in CachedResult result)
    {
        ref Session session = ref _table.FindForUpdate(client);
        if (Unsafe.IsNullRef(in session)) return "a result has no session";
        long last = session.Count == 0 ? session.Floor : session.Results[^1].Sequence;
        if (result.Sequence <= last) return "a session's results are out of order";
        if (result.DeadlineMs > session.LatestDeadlineMs) return "a result's deadline is later than its session's latest";
        AddResult(client, ref session, result);
        return null;
    }

    private static ClientId FenceOf(ulong silo) => new(new UInt128(ulong.MaxValue, silo));

    private readonly (ClientId Oldest, long NewestNumber) FindFences()
    {
        (ClientId oldest, long lowest, long highest) = (default, long.MaxValue, 0);
        for (SessionTable.Cursor cursor = _table.SeekAfter(new ClientId(FenceOf(0).Value - 1)); !cursor.IsEnd; cursor.MoveNext())
        {
            if (cursor.Session.Floor != Session.FenceFloor) continue;
            long number = cursor.Session.LatestDeadlineMs;
            if (number < lowest) (oldest, lowest) = (cursor.Client, number);
            highest = Math.Max(highest, number);
        }

        return (oldest, highest);
    }

    private void DropExpired(ClientId client, long cutoffMs)
    {
        ref Session session = ref _table.FindForUpdate(client);
        int before = session.Count;
        _bodyBytes -= session.BodyBytes;
        Digest -= session.DropExpired(client, cutoffMs);
        _bodyBytes += session.BodyBytes;
        Results -= before - session.Count;
    }

    private void Remove(ClientId client, in Session session)
    {
        Digest -= session.Hash(client);
        foreach (ref readonly CachedResult result in session.Results) Digest -= StrongHash.OfResult(client, result);
        Results -= session.Count;
        _bodyBytes -= session.BodyBytes;
        _table.Remove(client);
    }
}
