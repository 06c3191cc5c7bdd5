using System.Text;
using Quorleans.Clerk;
using Quorleans.Client.Backup;
using Quorleans.Client.States;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Repair;
using Quorleans.Providers.States;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Providers.Streams.Subscribers;

namespace Quorleans.Client.Loss;

/// <summary>Makes states, indexes and queues usable after a group has dropped keys. Each step can be repeated.</summary>
internal sealed class LossRepair
{
    private const string Advice = "Repeat the command to continue";
    private readonly GrainStore _store;
    private readonly AcceptedLoss _loss;
    private readonly StateRepair _states;
    private readonly Dictionary<string, QueueRepair> _queues = [];
    private readonly Action<string> _say;

    /// <param name="store">The store.</param>
    /// <param name="group">The group.</param>
    /// <param name="say">Reports a loss or a change.</param>
    public LossRepair(GrainStore store, string group, Action<string> say)
    {
        (_store, _loss, _say) = (store, new AcceptedLoss(store.Clerk, group), say);
        _states = new StateRepair(store.Clerk, store.States, _loss, say, key => say($"restoring {TextEscaper.Quote(key)}"));
    }

    private IClerk Clerk => _store.Clerk;

    /// <summary>Records ranges and stops their queues before the drop, as far as the damaged group allows it.</summary>
    /// <param name="lost">The ranges.</param>
    /// <param name="timeout">Ends the attempt. A group that cannot replay its log does not respond.</param>
    public async Task TryPrepareAsync(LostKeys[] lost, CancellationToken timeout)
    {
        try
        {
            await _loss.AddAsync(lost, timeout);
            await PauseListedQueuesAsync(timeout);
        }
        catch (Exception e) when (e is ClerkException or OperationCanceledException)
        {
            // RunAsync repeats both steps.
        }

        _queues.Clear();
    }

    /// <summary>Repairs the new ranges, and the earlier ones that no backup has filled.</summary>
    /// <param name="dropped">The new ranges.</param>
    /// <param name="backup">Has keys for the ranges; null for none.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>False if there is no range.</returns>
    public async Task<bool> RunAsync(LostKeys[] dropped, BackupReader? backup, CancellationToken cancellationToken)
    {
        await _loss.AddAsync(dropped, cancellationToken);
        await _loss.LoadAsync(cancellationToken);
        if (_loss.Ranges.Length == 0) return false;
        foreach (LostKeys range in _loss.Ranges) _say($"accepted the loss in {LostKeysText.Of(range)}");
        bool hasStreams = await PauseListedQueuesAsync(cancellationToken);
        await PauseStoredQueuesAsync(cancellationToken);
        await RestoreSubscribersAsync(cancellationToken);
        await _states.FindAsync(cancellationToken);

        // The indexes may have lost entries, or name lost states.
        bool affectsIndexes = _loss.Touches(StateScope.StatesRoot) || _loss.Touches(KeyFamilies.Indexes.Prefix);
        if (affectsIndexes) await CatalogStore.BeginRestoreAsync(Clerk, cancellationToken);
        if (backup is not null) await RestoreAsync(backup, cancellationToken);
        await _states.CompleteAsync(cancellationToken);
        if (affectsIndexes) await CatalogStore.EndRestoreAsync(Clerk, cancellationToken);
        foreach (QueueRepair queue in _queues.Values) await queue.CompleteAsync(new StoreFiller(Clerk, Advice), cancellationToken);
        if (hasStreams && _loss.Touches(KeyFamilies.Outboxes.Prefix))
            _say("lost any events that were waiting in the outboxes of these ranges");
        if (hasStreams && _loss.Touches(KeyFamilies.Inboxes.Prefix))
            _say("the inboxes of these ranges may handle an undelivered event again");
        if (_loss.Touches(KeyFamilies.TimedEvents.Prefix) && await HasTimedEventsAsync(cancellationToken))
            _say("lost the timed events of these ranges that no backup has; a backup's are sent again, also if their time has passed");
        if (backup is not null) await _loss.ForgetAsync(cancellationToken);
        return true;
    }

    private ValueTask<bool> HasTimedEventsAsync(CancellationToken cancellationToken) =>
        StreamStore.ListAsync(Clerk, TimeProvider.System, cancellationToken).SelectMany(static provider => provider.Outboxes)
            .AnyAsync(async (queue, token) => (await Clerk.GetAsync(queue.Keys.HasTimed, token)).Found, cancellationToken);

    // Running silos write their records again, but a silo that is down cannot.
    private async Task RestoreSubscribersAsync(CancellationToken cancellationToken)
    {
        await foreach (StreamStore provider in StreamStore.ListAsync(Clerk, TimeProvider.System, cancellationToken))
        {
            if (!_loss.Touches(SiloRecords.KeyOf(provider.Name, host: ""))) continue;
            SubscriberCopy copy = new(Clerk, provider.Name);
            if (await copy.ReadAsync(cancellationToken) is { } saved) await copy.RestoreAsync(saved, cancellationToken);
            _say($"subscribers of {provider.Name} whose silos are down may miss events; start these silos");
        }
    }

    // The list also has the queues that have lost all their keys. Returns false if it is empty.
    private async Task<bool> PauseListedQueuesAsync(CancellationToken cancellationToken)
    {
        List<StreamStore> providers = await StreamStore.ListAsync(Clerk, TimeProvider.System, cancellationToken)
            .ToListAsync(cancellationToken);
        foreach (QueueLog queue in providers.SelectMany(static provider => provider.Queues))
            await PauseAsync(QueueKeys.BeginningOf(queue.AnyKey)!, cancellationToken);
        return providers.Count > 0;
    }

    private async Task PauseStoredQueuesAsync(CancellationToken cancellationToken)
    {
        if (!_loss.Touches("$streams/{"u8)) return;
        RangeReader read = RangeReaders.Of(Clerk);
        KeyRange rest = KeyRange.OfPrefix("$streams/{"u8);
        while (await read(rest, 1, cancellationToken).FirstOrDefaultAsync(cancellationToken) is { Key.Length: > 0 } first
            && QueueKeys.BeginningOf(first.Key.Span) is { } beginning)
        {
            await PauseAsync(beginning, cancellationToken);
            rest = rest.Behind(Encoding.ASCII.GetBytes(beginning));
        }
    }

    private async ValueTask PauseAsync(string beginning, CancellationToken cancellationToken)
    {
        if (!_queues.ContainsKey(beginning) && _loss.Touches(Encoding.ASCII.GetBytes(beginning)))
            await (_queues[beginning] = new QueueRepair(Clerk, beginning, _loss, _say)).PauseAsync(cancellationToken);
    }

    private Task RestoreAsync(BackupReader backup, CancellationToken cancellationToken)
    {
        StoreFiller store = new(Clerk, Advice) { Replaces = false };
        TimesToLive times = new();
        return store.FillAsync(async () =>
        {
            await foreach ((ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) in backup.ReadAsync(cancellationToken))
            {
                if (times.TryTake(key.Span, value.Span)) continue;
                long? lifeMs = times.Take(key.Span);
                if (await _states.TryTakeAsync(key, value, cancellationToken)) continue;
                if (KeyFamilies.Of(key.Span).Loss == AfterLoss.Dropped || !_loss.Covers(key.Span)) continue;
                if (QueueKeys.BeginningOf(key.Span) is { } queue)
                {
                    await PauseAsync(queue, cancellationToken);
                    if (!_queues[queue].Wants(key.Span, value.Span)) continue;
                }

                if ((await Clerk.GetAsync(key, cancellationToken)).Version != 0) continue;
                _say($"restoring {TextEscaper.Quote(key.Span)}");
                await store.AddAsync(key, value, lifeMs, cancellationToken);
            }
        });
    }
}
