using Quorleans.GrainInterfaces;
using Quorleans.Raft.Node;

namespace Quorleans.Grains.Raft;

/// <summary>
/// Keeps the replies that were pending when the other batches of a call were answered, until the client requests them by their tickets. If
/// there are too many, the oldest ones are dropped. Their clients then get an unknown outcome, as if the response had been lost.
/// </summary>
/// <param name="node">The node's name.</param>
/// <param name="time">The clock.</param>
internal sealed class LateReplies(string node, TimeProvider time)
{
    // The maximum size of an Orleans message is 8 MiB.
    private const int MaximumResponseBytes = 4 << 20;
    private const int Maximum = 1024;
    private const long MaximumBytes = 64 << 20; // of completed replies; batches without an outcome have their own limit
    private static readonly TimeSpan KeptFor = TimeSpan.FromSeconds(10);
    private readonly Lock _lock = new();
    private readonly Dictionary<long, (Task<SubmitReply> Reply, string? User)> _replies = [];
    private readonly Queue<(long Ticket, long At)> _order = new();

    /// <summary>Makes the response to a call. A ticket stands for each reply that is pending, or does not fit.</summary>
    /// <param name="replies">The replies to the call's batches.</param>
    /// <param name="user">The user who may request the late replies.</param>
    public SubmitReplies Pack(Task<SubmitReply>[] replies, string? user)
    {
        SubmitReply?[] ready = new SubmitReply?[replies.Length];
        List<long>? tickets = null;
        for (int i = 0, bytes = 0; i < replies.Length; i++)
        {
            if (replies[i].IsCompletedSuccessfully && (bytes == 0 || bytes + replies[i].Result.Result.Length <= MaximumResponseBytes))
            {
                ready[i] = replies[i].Result;
                bytes += replies[i].Result.Result.Length;
            }
            else
            {
                (tickets ??= []).Add(Keep(replies[i], user));
            }
        }

        return new SubmitReplies(ready, tickets?.ToArray() ?? []);
    }

    /// <summary>Returns a late reply, once. The outcome is unknown if the ticket is unknown, or belongs to another user.</summary>
    /// <param name="ticket">The ticket.</param>
    /// <param name="user">The user who requests the reply.</param>
    public Task<SubmitReply> TakeAsync(long ticket, string? user)
    {
        lock (_lock)
        {
            if (_replies.TryGetValue(ticket, out (Task<SubmitReply> Reply, string? User) kept) && kept.User == user)
            {
                _replies.Remove(ticket);
                return kept.Reply;
            }
        }

        return Task.FromResult(new SubmitReply(OutcomeStatus.Unknown, default) { Error = $"Node {node} no longer has the answer." });
    }

    private long Keep(Task<SubmitReply> reply, string? user)
    {
        lock (_lock)
        {
            while (_order.TryPeek(out (long Ticket, long At) oldest)
                && (_order.Count >= Maximum || time.GetElapsedTime(oldest.At) > KeptFor || !_replies.ContainsKey(oldest.Ticket)
                    || Bytes() > MaximumBytes))
                _replies.Remove(_order.Dequeue().Ticket);
            long ticket = Tickets.Next();
            while (!_replies.TryAdd(ticket, (reply, user))) ticket = Tickets.Next();
            _order.Enqueue((ticket, time.GetTimestamp()));
            return ticket;
        }
    }

    // Runs rarely, because only slow groups and large replies are kept here.
    private long Bytes()
    {
        long bytes = 0;
        foreach ((Task<SubmitReply> reply, _) in _replies.Values)
            if (reply.IsCompletedSuccessfully) bytes += reply.Result.Result.Length;
        return bytes;
    }
}
