using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Runs;
using Quorleans.KeyValue.Store;
using Quorleans.Raft.Node;
using Table = Quorleans.KeyValue.Store.CaptureTable<System.Threading.Tasks.TaskCompletionSource>;

namespace Quorleans.Grains.Raft;

/// <summary>Takes and serves read snapshots of a node's stores, for backups that are read while the store continues to serve.</summary>
/// <param name="replicas">The node's replicas.</param>
/// <param name="machines">Their state machines.</param>
internal sealed class Captures(LocalReplicas replicas, StateMachines machines)
{
    private const int PageBytes = 1 << 20, LongestCommitPauseMs = 50;

    // An empty batch of reads. Its reply proves that this replica is the leader, and has applied every write that was acknowledged before.
    private static readonly byte[] NoReads = [KeyValueCodec.ReadBatch, KeyValueCodec.FirstVersion, 0];
    private readonly Lock _lock = new();
    private readonly Table _table = new(Tickets.Next);

    // Lets writes skip the lock while no group is held.
    private volatile bool _hasHolds;

    /// <summary>Delays new writes of a group that this node leads.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="holdMs">The time after which the hold ends by itself.</param>
    public async Task<HoldReply> HoldWritesAsync(string group, int holdMs = Table.LongestHoldMs)
    {
        ReplicaState? state = replicas.Raft is { } raft ? await raft.GetStateAsync(group).ConfigureAwait(false) : null;
        if (state is not { IsLeader: true } || machines.FindStore(group) is null) return new HoldReply(0, state?.Leader);
        long ticket;
        lock (_lock)
        {
            ticket = _table.Hold(group, state.Term.Value, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
            _hasHolds = true;
        }

        // Without a ticket, another backup has a hold on the group. This one tries again later.
        if (ticket != 0)
            _ = Task.Delay(Math.Clamp(holdMs, 1, Table.LongestHoldMs)).ContinueWith(_ => Release(group, ticket), TaskScheduler.Default);
        return new HoldReply(ticket, replicas.Node);
    }

    /// <summary>Captures a group's items and ends the hold.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="ticket">The ticket of the hold.</param>
    public async Task<CaptureReply> CaptureAsync(string group, long ticket)
    {
        CaptureReply none = new(0, []);
        lock (_lock)
            if (!_table.IsHeld(group, ticket)) return none;
        try
        {
            if (replicas.Raft is not { } raft) return none;
            if ((await raft.QueryAsync(group, incarnation: 0, NoReads).ConfigureAwait(false)).Status != OutcomeStatus.Ok) return none;
            ItemCapture items = await raft.LookAsync(group, static (machine, _, _) => ((KeyValueStateMachine)machine).CaptureItems())
                .ConfigureAwait(false);
            if (await raft.GetStateAsync(group).ConfigureAwait(false) is not { } state)
            {
                items.Release();
                return none;
            }

            long kept;
            lock (_lock) kept = _table.Keep(group, ticket, state.Term.Value, items, Environment.TickCount64);
            if (kept == 0) return none;
            _ = ExpireCaptureAsync(kept);
            return new CaptureReply(kept, [.. items.Shards.Select(ReplicaReports.Describe)])
            {
                Prepared = items.Prepared, Committed = items.Committed,
            };
        }
        catch (RaftRefusedException)
        {
            return none;
        }
        finally
        {
            Release(group, ticket);
        }
    }

    /// <summary>Reads a group's position for the archive, and ends a hold.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="ticket">The ticket of the hold; 0 to read without one, also on a follower.</param>
    /// <returns>Null if the read has failed, or the hold has ended before.</returns>
    public async Task<GroupCut?> CutAsync(string group, long ticket)
    {
        try
        {
            if (replicas.Raft is not { } raft || machines.FindStore(group) is null) return null;
            Outcome read = await raft.QueryAsync(group, incarnation: 0, NoReads, onFollower: ticket == 0, isUrgent: true)
                .ConfigureAwait(false);
            if (read.Status != OutcomeStatus.Ok) return null;
            GroupCut cut = await raft.LookAsync(group, static (machine, _, _) => ((KeyValueStateMachine)machine).ReadCut())
                .ConfigureAwait(false);
            if (ticket == 0) return cut;
            if (await raft.GetStateAsync(group).ConfigureAwait(false) is not { } state) return null;
            lock (_lock) return _table.HasLasted(group, ticket, state.Term.Value) ? cut : null;
        }
        catch (RaftRefusedException)
        {
            return null;
        }
        finally
        {
            if (ticket != 0) Release(group, ticket);
        }
    }

    /// <summary>Reads captured items.</summary>
    /// <param name="ticket">The ticket of the capture.</param>
    /// <param name="shard">The shard.</param>
    /// <param name="after">The last key that was read.</param>
    public Task<CapturePage> ReadAsync(long ticket, int shard, byte[] after) => ReadAsync(ticket, NoPage, kept =>
    {
        byte[] items = kept.Read(shard, after, PageBytes, out bool isEnd);
        return new CapturePage(items, isEnd);
    });

    /// <summary>Reads a range of captured keys over several shards, or counts them.</summary>
    /// <param name="request">The range.</param>
    public Task<CaptureRangePage> ReadAsync(CaptureRange request) => ReadAsync(request.Ticket, NoRangePage, kept =>
    {
        KeyRange range = new(request.From, request.To);
        if (request.Content == CaptureContent.Count)
        {
            long count = kept.Count(request.Shards, range, request.CountsInPages ? ItemCapture.PageWork : long.MaxValue, out byte[]? next);
            return new CaptureRangePage([], count, IsEnd: next is null) { Next = next };
        }

        bool hasValues = request.Content == CaptureContent.Items;
        byte[] items = kept.Read(request.Shards, range, request.IsReverse, hasValues, PageBytes, out bool isEnd);
        return new CaptureRangePage(items, 0, isEnd);
    });

    /// <summary>Executes prepared operations in a capture. Waits until the group has executed them, which gives their versions.</summary>
    /// <param name="ticket">The ticket of the capture.</param>
    /// <param name="transactions">The transactions, which another group has committed.</param>
    /// <returns>False if the capture is gone, or this replica does not execute the transactions in time.</returns>
    public async Task<bool> CommitAsync(long ticket, byte[][] transactions)
    {
        long endMs = Environment.TickCount64 + Table.LongestCommitMs;
        try
        {
            for (int pauseMs = 1; UseCapture(ticket) is var (group, items) && replicas.Raft is { } raft; pauseMs *= 2)
            {
                CaptureProgress progress = await raft
                    .LookAsync(group, (machine, _, _) => ((KeyValueStateMachine)machine).Complete(items, transactions))
                    .ConfigureAwait(false);
                if (progress != CaptureProgress.Waiting || Environment.TickCount64 >= endMs) return progress == CaptureProgress.Complete;
                pauseMs = Math.Min(pauseMs, LongestCommitPauseMs);
                await Task.Delay(pauseMs).ConfigureAwait(false);
            }
        }
        catch (RaftRefusedException)
        {
            // The replica has stopped, so the client must capture another one.
        }

        return false;
    }

    /// <summary>Drops a capture.</summary>
    /// <param name="ticket">The ticket of the capture.</param>
    public void End(long ticket)
    {
        lock (_lock) _table.Drop(ticket);
    }

    /// <summary>Returns a task that ends with the hold on a group's writes; null if there is no hold.</summary>
    public Task? HoldOf(string group)
    {
        if (!_hasHolds) return null;
        lock (_lock) return _table.WaitersOf(group)?.Task;
    }

    private static CapturePage NoPage(CaptureDamage? damage) => new(null, false) { Damage = damage };

    private static CaptureRangePage NoRangePage(CaptureDamage? damage) => new(null, 0, false) { Damage = damage };

    // A read that may wait for the disk gets a thread of its own, because the pool belongs to the application.
    private async Task<T> ReadAsync<T>(long ticket, Func<CaptureDamage?, T> none, Func<ItemCapture, T> read)
    {
        if (UseCapture(ticket) is not var (group, kept)) return none(null);
        TaskCreationOptions options = kept.IsPartial ? TaskCreationOptions.LongRunning : TaskCreationOptions.None;
        try
        {
            return await Task.Factory.StartNew(() => read(kept), CancellationToken.None, options, TaskScheduler.Default)
                .ConfigureAwait(false);
        }
        catch (RunDamagedException e)
        {
            if (e.Run?.Loss is { } loss) return none(new CaptureDamage(LossRefusal.Prefix + loss, IsLost: true, IsRepairing: false));

            // The read has reported the damage to the replica.
            ReplicaState? state = replicas.Raft is { } raft ? await raft.GetStateAsync(group).ConfigureAwait(false) : null;
            return none(new CaptureDamage(e.Message, IsLost: false, IsRepairing: state is { IsLeader: true, Damage: not null }));
        }
    }

    private (string Group, ItemCapture Items)? UseCapture(long ticket)
    {
        lock (_lock)
            return _table.TryUse(ticket, Environment.TickCount64, out string? group, out ItemCapture? items) ? (group, items) : null;
    }

    private async Task ExpireCaptureAsync(long ticket)
    {
        for (long leftMs = Table.KeptForMs; leftMs > 0;)
        {
            await Task.Delay((int)leftMs).ConfigureAwait(false);
            lock (_lock) leftMs = _table.Expire(ticket, Environment.TickCount64);
        }
    }

    private void Release(string group, long ticket)
    {
        lock (_lock)
        {
            _table.Release(group, ticket)?.TrySetResult();
            _hasHolds = _table.Holds > 0;
        }
    }
}
