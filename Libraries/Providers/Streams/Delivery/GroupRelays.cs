using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>
/// Runs a relay for each group that has entries for a queue. A new entry wakes only the relay of its own group, and a group without a
/// majority holds up no other. Each shard belongs to one relay at any time.
/// </summary>
/// <param name="name">The entries, in messages.</param>
/// <param name="prefix">The beginning of their keys.</param>
/// <param name="create">Creates the relay of a group.</param>
internal sealed class GroupRelays<TRelay>(
    string name, ReadOnlyMemory<byte> prefix, IClerk clerk, Func<RelayShards, TRelay> create, TimeProvider time, ILogger logger)
    where TRelay : IRelay
{
    private readonly Lock _lock = new();
    private readonly TaskCompletionSource _enabled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Dictionary<int, (TRelay Relay, BackgroundLoop Loop)> _groups = [];
    private readonly Dictionary<ShardId, int> _owners = [];
    private QueueHead? _head;
    private BackgroundLoops? _host;
    private CancellationToken _stopping;

    /// <summary>Returns the time in the key of an entry.</summary>
    public Func<ReadOnlySpan<byte>, long> DueMsOf { get; init; } = static _ => 0;

    public TRelay[] All
    {
        get
        {
            lock (_lock) return [.. _groups.Values.Select(static group => group.Relay)];
        }
    }

    /// <summary>Runs until it is stopped. It does not use the store before the first call of <see cref="Observe"/>.</summary>
    public async Task RunAsync(BackgroundLoops? host, CancellationToken stopping)
    {
        (_host, _stopping) = (host, stopping);
        BackgroundLoop watcher = new($"the watch of {name}", WatchAsync, time, logger);
        await watcher.RunAsync(null, stopping).ConfigureAwait(false);
        BackgroundLoop[] loops;
        lock (_lock) loops = [.. _groups.Values.Select(static group => group.Loop)];
        await Task.WhenAll(loops.Select(static loop => loop.StopAsync())).ConfigureAwait(false);
    }

    /// <inheritdoc cref="IRelay.Observe"/>
    public void Observe(QueueHead head)
    {
        bool isNew;
        lock (_lock)
        {
            isNew = head.Epoch != _head?.Epoch;
            _head = head;
            foreach ((TRelay relay, _) in _groups.Values) relay.Observe(head);
        }

        if (!isNew) return;
        _enabled.TrySetResult();
        NoticeAll();
    }

    private void NoticeAll()
    {
        lock (_lock)
        {
            foreach (ShardId shard in clerk.AllShards()) Notice(shard, dueMs: 0);
        }
    }

    private void Notice(ShardId shard, long dueMs)
    {
        lock (_lock)
        {
            int gid = clerk.GroupOf(shard);
            bool isNewHere = !_owners.TryGetValue(shard, out int owner) || owner != gid;
            _owners[shard] = gid;
            if (!_groups.TryGetValue(gid, out (TRelay Relay, BackgroundLoop Loop) group)) _groups[gid] = group = Start(gid);

            // The shard's previous relay may have left entries of any time.
            group.Relay.Notice(isNewHere ? 0 : dueMs);
            group.Loop.Wake();
        }
    }

    private (TRelay, BackgroundLoop) Start(int gid)
    {
        TRelay relay = create(() => ShardsOf(gid));
        relay.Observe(_head!.Value);
        BackgroundLoop loop = new(gid > 0 ? $"{name} in {GroupNames.Of(gid)}" : name, relay.StepAsync, time, logger);
        _ = loop.RunAsync(_host, _stopping);
        return (relay, loop);
    }

    private ShardId[] ShardsOf(int gid)
    {
        lock (_lock)
        {
            ShardId[] known = [.. _owners.Where(owner => owner.Value == gid).Select(static owner => owner.Key)];
            foreach (ShardId moved in known.Where(shard => clerk.GroupOf(shard) != gid)) Notice(moved, dueMs: 0);
            return Array.FindAll(known, shard => _owners[shard] == gid);
        }
    }

    // The watch does not read the entries that exist, which may be millions. The relays find those that were added before it began.
    private async Task<TimeSpan> WatchAsync(CancellationToken cancellationToken)
    {
        await _enabled.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            IWatch watch = clerk.Watch(new WatchRequest { Prefix = prefix });
            await foreach (WatchEvent change in watch.WithCancellation(cancellationToken).ConfigureAwait(false))
            {
                if (change.Kind == WatchEventKind.Ready) NoticeAll();
                if (change.Kind == WatchEventKind.Put) Notice(clerk.Shards.Of(change.Key.Span), DueMsOf(change.Key.Span));
            }
        }
        catch (ClerkException e) when (e.Error is ClerkError.WatchFellBehind or ClerkError.DeadlineExceeded)
        {
            // While a group has no majority, no watch becomes ready. Each still reports the other groups' entries until its deadline.
            NoticeAll();
        }

        return OutboxRelay.LockedPause;
    }
}
