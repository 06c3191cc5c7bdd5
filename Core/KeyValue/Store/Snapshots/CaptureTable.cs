using System.Diagnostics.CodeAnalysis;

namespace Quorleans.KeyValue.Store;

/// <summary>A node's holds on the writes of groups, and its captures. Not thread-safe: the host has the timers and the lock.</summary>
/// <remarks>
/// A client may keep a ticket for longer than the node's process runs. Tickets are random, so that such a ticket finds neither the hold nor
/// the capture of another client.
/// </remarks>
/// <typeparam name="TWaiters">The host's object for the writes that wait during a hold.</typeparam>
/// <param name="random">Returns random numbers that differ from those of every earlier process.</param>
internal sealed class CaptureTable<TWaiters>(Func<long> random)
    where TWaiters : class
{
    /// <summary>The time after which the host ends a hold.</summary>
    public const int LongestHoldMs = 1_000;

    /// <summary>The time after the last read for which a capture is kept.</summary>
    public const int KeptForMs = 60_000;

    /// <summary>
    /// The host's longest wait for <see cref="KeyValueStateMachine.Complete"/>. If a transaction's client has died, a leader
    /// executes the transaction after 3 s.
    /// </summary>
    public const int LongestCommitMs = 6_000;

    private readonly Dictionary<string, (long Ticket, long Term, TWaiters Waiters)> _holds = new(StringComparer.Ordinal);
    private readonly Dictionary<long, (string Group, ItemCapture Items, long ReadMs)> _captures = [];

    /// <summary>The number of groups that are held.</summary>
    public int Holds => _holds.Count;

    /// <summary>Begins a hold.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="term">The term in which this node leads the group.</param>
    /// <param name="waiters">The object for the writes that arrive.</param>
    /// <returns>The hold's ticket; 0 if another client holds the group.</returns>
    public long Hold(string group, long term, TWaiters waiters)
    {
        long ticket = NewTicket();
        return _holds.TryAdd(group, (ticket, term, waiters)) ? ticket : 0;
    }

    /// <summary>The object for the writes of a group that is held; null if writes need not wait.</summary>
    public TWaiters? WaitersOf(string group) => _holds.GetValueOrDefault(group).Waiters;

    /// <summary>Whether a hold has not ended.</summary>
    public bool IsHeld(string group, long ticket) => _holds.TryGetValue(group, out var hold) && hold.Ticket == ticket;

    /// <summary>Whether a group has accepted no write since a hold began.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="ticket">The hold's ticket.</param>
    /// <param name="term">The replica's term now. After a change of the term, another leader may have accepted writes.</param>
    public bool HasLasted(string group, long ticket, long term) => IsHeld(group, ticket) && _holds[group].Term == term;

    /// <summary>Ends a hold.</summary>
    /// <returns>The writes that waited; null if the hold had ended before.</returns>
    public TWaiters? Release(string group, long ticket) =>
        IsHeld(group, ticket) && _holds.Remove(group, out var hold) ? hold.Waiters : null;

    /// <summary>Keeps the items that were captured during a hold.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="hold">The hold's ticket.</param>
    /// <param name="term">The replica's term after the items were captured.</param>
    /// <param name="items">The items.</param>
    /// <param name="nowMs">The time of a monotonic clock.</param>
    /// <returns>The capture's ticket; 0 if the group may have accepted writes since the hold began.</returns>
    public long Keep(string group, long hold, long term, ItemCapture items, long nowMs)
    {
        if (!HasLasted(group, hold, term))
        {
            items.Release();
            return 0;
        }

        long ticket = NewTicket();
        _captures.Add(ticket, (group, items, nowMs));
        return ticket;
    }

    /// <summary>Finds a capture, and keeps it for another <see cref="KeptForMs"/>.</summary>
    public bool TryUse(long ticket, long nowMs, [NotNullWhen(true)] out string? group, [NotNullWhen(true)] out ItemCapture? items)
    {
        bool exists = _captures.TryGetValue(ticket, out var kept);
        if (exists) _captures[ticket] = kept with { ReadMs = nowMs };
        (group, items) = (kept.Group, kept.Items);
        return exists;
    }

    /// <summary>Drops a capture.</summary>
    public void Drop(long ticket)
    {
        if (_captures.Remove(ticket, out var kept)) kept.Items.Release();
    }

    /// <summary>Drops a capture if it has not been read for <see cref="KeptForMs"/>.</summary>
    /// <returns>The milliseconds after which the host calls again; 0 if the capture is gone.</returns>
    public long Expire(long ticket, long nowMs)
    {
        long leftMs = _captures.TryGetValue(ticket, out var kept) ? Math.Max(0, kept.ReadMs + KeptForMs - nowMs) : 0;
        if (leftMs == 0) Drop(ticket);
        return leftMs;
    }

    private long NewTicket()
    {
        long ticket = random();
        return ticket == 0 || _captures.ContainsKey(ticket) ? NewTicket() : ticket;
    }
}
