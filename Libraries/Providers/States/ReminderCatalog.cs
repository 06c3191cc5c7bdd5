using System.Runtime.CompilerServices;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Reminders;

namespace Quorleans.Providers.States;

/// <summary>Finds reminders by their keys in the store, with bounded memory. Their order is that of their grains' hashes.</summary>
/// <param name="read">Reads the keys.</param>
internal sealed class ReminderCatalog(RangeReader read)
{
    /// <summary>The reminders of the selected scopes.</summary>
    /// <param name="filter">The scopes.</param>
    /// <param name="grain">Only those of this grain; null for all.</param>
    /// <param name="cancellationToken">Ends the reading.</param>
    /// <exception cref="QuorleansStorageException">The store or a row cannot be read.</exception>
    public async IAsyncEnumerable<(StateScope Scope, ReminderEntry Entry)> ListAsync(
        ScopeFilter filter, GrainId? grain, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (StateScope scope in
            read.ScopesAsync(StateScope.RemindersRoot.ToArray(), filter, cancellationToken).ConfigureAwait(false))
        {
            ReminderKeys keys = scope.Reminders();
            KeyRange range = KeyRange.OfPrefix(grain is { } one ? keys.OfGrain(one) : keys.All.Span);
            await foreach (ScanItem item in read(range, RangeReaders.All, cancellationToken).ConfigureAwait(false))
                yield return (scope, ReminderRow.Decode(item.Value.Span, item.Version) ?? throw Unreadable(item));
        }
    }

    /// <summary>The reminders of all scopes from a key on, with their keys.</summary>
    /// <exception cref="QuorleansStorageException">The store or a row cannot be read.</exception>
    public IAsyncEnumerable<(ReadOnlyMemory<byte> Key, StateScope Scope, ReminderEntry Entry)> ListFromAsync(
        ReadOnlyMemory<byte> from, int expected, CancellationToken cancellationToken) =>
        read(KeyRange.OfPrefix(StateScope.RemindersRoot).Intersect(new KeyRange(from, default)), expected, cancellationToken)
            .Select(static item => (
                item.Key, StateScope.Parse(item.Key.Span, out _) ?? throw Unreadable(item),
                ReminderRow.Decode(item.Value.Span, item.Version) ?? throw Unreadable(item)));

    /// <summary>The next time at which a reminder is due, in UTC; null if there is none.</summary>
    public static DateTime? NextOf(ReminderEntry reminder, DateTime now)
    {
        if (reminder.Period <= TimeSpan.Zero) return null;
        Int128 period = reminder.Period.Ticks, late = Math.Max(0, (now - reminder.StartAt).Ticks);
        Int128 next = reminder.StartAt.Ticks + (late + period - 1) / period * period;
        return next > DateTime.MaxValue.Ticks ? null : new DateTime((long)next, DateTimeKind.Utc);
    }

    private static QuorleansStorageException Unreadable(ScanItem item) => new(ClerkError.Invalid, OperationOutcome.DidNotHappen,
        $"Cannot read the value of key {ReminderKeys.ToText(item.Key.Span)}: it is no reminder, or one of a newer version of Quorleans.");
}
