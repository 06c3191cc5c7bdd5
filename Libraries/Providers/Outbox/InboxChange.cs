using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Outbox;

/// <summary>The conditions and operations that record one event as handled.</summary>
internal sealed class InboxChange(Inbox inbox, Subscription subscription, EventPosition position)
{
    private const int MostAttempts = 5;
    private byte[] _marks = [], _ranges = [];

    /// <summary>The state's version does not cover the inbox: a deleted state has version 0 again.</summary>
    public TransactionCompare[] Compares => [Is(inbox.Key.Inbox, inbox.Marks), Is(inbox.KeyOf(subscription), inbox[subscription])];

    public TransactionStep[] Steps => _marks.AsSpan().SequenceEqual(inbox.Marks)
        ? [Do.Put(inbox.KeyOf(subscription), _ranges)]
        : [_marks is [] ? Do.Delete(inbox.Key.Inbox) : Do.Put(inbox.Key.Inbox, _marks), Do.Put(inbox.KeyOf(subscription), _ranges)];

    /// <summary>Computes the new values from the known ones.</summary>
    /// <param name="isInGrain">Whether it runs on the grain's scheduler, and may ask Orleans for the grain's subscriptions.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>False if the event is handled.</returns>
    public async Task<bool> PlanAsync(bool isInGrain, CancellationToken cancellationToken)
    {
        Guid id = subscription.Id;
        InboxMarks marks = InboxMarks.Decode(inbox.Marks);
        InboxRanges ranges = inbox[subscription] is [_, ..] stored ? InboxRanges.Decode(stored) : new(subscription.Mark.Queue, []);
        if (marks.HandledByEarlierVersion(subscription.Mark) is { } earlier && earlier.IsAfter(ranges.LastOf(id) ?? default))
            ranges = ranges.Extend(id, earlier) ?? ranges.Add(new HandledRange(id, default, earlier), trimmed: 0);

        // A new subscription continues one that has ended. Two at the same time each get all events, as without an inbox.
        Guid[] handlers = [.. ranges.HandlersOf(position)];
        if (handlers.Contains(id)) return false;
        foreach (Guid other in handlers)
            if (!(isInGrain ? await subscription.RunsBesideAsync(other) : subscription.IsKnownToRunBeside(other))) return false;

        if (ranges.Extend(id, position) is not { } after)
        {
            // A queue that repeats its events also delivers those from before the subscription.
            if (ranges.LastOf(id) is not null && !subscription.Rewinds) return false;

            // The ranges of trimmed events are deleted, but a reader may still have such an event in memory.
            long trimmed = (await subscription.Queue.Log.ReadTrimmedAsync(cancellationToken)).Position.Sequence;
            if (position.Sequence <= trimmed) return false;
            after = ranges.Add(new HandledRange(id, position, position), trimmed);
        }

        marks = inbox.CopiesMarks ? marks.With(subscription.Mark, after.LastOf(id)!.Value) : marks.Without(subscription.Mark);
        (_marks, _ranges) = (marks.All.Any() ? marks.Encode() : [], after.Encode());
        return true;
    }

    /// <summary>Reads the inbox again after a false condition.</summary>
    /// <returns>Whether it has changed.</returns>
    /// <exception cref="InconsistentStateException">The event is handled.</exception>
    public async Task<bool> RefreshAsync(CancellationToken cancellationToken)
    {
        if (!await inbox.ReadAsync(subscription, cancellationToken).ConfigureAwait(false)) return false;
        return await PlanAsync(isInGrain: false, cancellationToken).ConfigureAwait(false) ? true : throw Conflict("has handled the event");
    }

    /// <summary>Records that a write has stored the change.</summary>
    public void Complete() => (inbox.Marks, inbox[subscription]) = (_marks, _ranges);

    /// <summary>Stores the change, and leaves the state's record as it is.</summary>
    /// <param name="needsNoState">Whether the state must not exist.</param>
    /// <exception cref="InconsistentStateException">The state exists, or the event is handled.</exception>
    /// <exception cref="QuorleansStorageException">The store failed.</exception>
    public async Task StoreAloneAsync(bool needsNoState)
    {
        try
        {
            for (int attempts = 0; attempts < MostAttempts; attempts++)
            {
                GetResult record = needsNoState ? await inbox.Clerk.GetAsync(inbox.Key.Record).ConfigureAwait(false) : default;
                if (record.Found && StateRecord.Decode(inbox.Key, record.Value).Exists) throw Conflict("has created the state");
                TransactionCompare[] state = needsNoState ? [When.Version(inbox.Key.Record, CompareOperator.Equal, record.Version)] : [];
                Txn mark = Txn.If([.. state, .. Compares]).Then(Steps);
                if ((await inbox.Clerk.TransactAsync(mark).ConfigureAwait(false)).Succeeded)
                {
                    Complete();
                    return;
                }

                await RefreshAsync(CancellationToken.None).ConfigureAwait(false);
            }

            throw Conflict("keeps changing the state");
        }
        catch (ClerkException e)
        {
            throw new QuorleansStorageException(e.Error, e.Outcome, $"Cannot write the inbox of {inbox.Key}: {e.Message}");
        }
    }

    private static TransactionCompare Is(byte[] key, byte[] value) =>
        value is [] ? When.Version(key, CompareOperator.Equal, 0) : When.Value(key, CompareOperator.Equal, value);

    private InconsistentStateException Conflict(string what) => new($"Cannot write {inbox.Key}: another activation or an operator {what}.");
}
