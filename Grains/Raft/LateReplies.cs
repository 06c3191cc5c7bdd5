using Quorleans.GrainInterfaces;

namespace Quorleans.Grains.Raft;

/// <summary>
/// Keeps outcomes that were unknown when the other batches of a call were answered, until the client requests them. If there are too many, the oldest
/// ones are dropped. Their clients then get an unknown outcome, as if the answer had been lost.
/// </summary>
/// <param name="time">The clock.</param>
internal sealed class LateReplies(TimeProvider time)
{
    private const int Maximum = 1024;
    private const long MaximumBytes = 64 << 20; // of completed answers; batches without an outcome have their own limit
    private static readonly TimeSpan KeptFor = TimeSpan.FromSeconds(10);
    private readonly Lock _lock = new();
    private readonly Dictionary<long, (Task<SubmitReply> Reply, string? User)> _replies = [];
    private readonly Queue<(long Ticket, long At)> _order = new();

    /// <summary>Keeps an answer.</summary>
    /// <param name="reply">The answer.</param>
    /// <param name="user">The user who may request it.</param>
    /// <returns>The ticket with which the client requests it.</returns>
    public long Keep(Task<SubmitReply> reply, string? user)
    {
        lock (_lock)
        {
            while (_order.TryPeek(out (long Ticket, long At) oldest)
                && (_order.Count >= Maximum || time.GetElapsedTime(oldest.At) > KeptFor || !_replies.ContainsKey(oldest.Ticket) || Bytes() > MaximumBytes))
                _replies.Remove(_order.Dequeue().Ticket);
            long ticket = Tickets.Next();
            while (!_replies.TryAdd(ticket, (reply, user))) ticket = Tickets.Next();
            _order.Enqueue((ticket, time.GetTimestamp()));
            return ticket;
        }
    }

    // Runs rarely, because only slow groups and large answers are kept here.
    private long Bytes()
    {
        long bytes = 0;
        foreach ((Task<SubmitReply> reply, _) in _replies.Values)
            if (reply.IsCompletedSuccessfully) bytes += reply.Result.Result.Length;
        return bytes;
    }

    /// <summary>Returns an answer, once; null if the ticket is unknown, or belongs to another user.</summary>
    /// <param name="ticket">The ticket.</param>
    /// <param name="user">The user who requests the answer.</param>
    public Task<SubmitReply>? Take(long ticket, string? user)
    {
        lock (_lock)
        {
            if (!_replies.TryGetValue(ticket, out (Task<SubmitReply> Reply, string? User) kept) || kept.User != user) return null;
            _replies.Remove(ticket);
            return kept.Reply;
        }
    }
}
