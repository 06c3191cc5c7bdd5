using System.Collections.Concurrent;
using System.Globalization;
using Quorleans.Clerk;
using Quorleans.Client.States;
using Quorleans.Providers.Reminders;
using Quorleans.Providers.Repair;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;

namespace Quorleans.Client;

/// <summary>
/// Restores states and reminders from a backup or an archive, and deactivates their grains. Inboxes and outboxes stay as they are,
/// and the events that were under way become dead letters.
/// </summary>
/// <param name="store">The store.</param>
internal abstract class GrainRewind(GrainStore store) : Rewind
{
    /// <summary>The limit of one grain's keys and values in memory.</summary>
    public const long MaxGrainBytes = 1L << 30;

    private const int DeactivatedAtOnce = 200, MostComparedBytes = 4 << 20;
    private static readonly TimeSpan DeactivationTimeout = TimeSpan.FromSeconds(40);
    private readonly ConcurrentDictionary<GrainId, bool> _stale = new();
    private bool _hasWrittenReminders;

    /// <summary>The events that were under way; null if the source cannot show them.</summary>
    public RewoundEvents? Events { get; set; }

    protected GrainStore Store => store;

    /// <summary>Whether a grain is also deactivated if its state has not been written since it was saved.</summary>
    protected virtual bool DeactivatesAll => true;

    /// <summary>Reports the events, after all states were compared.</summary>
    public void WarnOfEvents(TextWriter error)
    {
        if (Events?.Conclude() is not { } events) return;
        if (events.Count > 0)
        {
            error.WriteLine($"warning: the restored states lack {GrainText.Count(events.Count, "event")} under way at that time."
                + "\n  The restore keeps them as dead letters: `streams failed` lists them, and\n  `streams resend` applies them once.");
        }

        if (events.Untraced > 0)
        {
            error.WriteLine($"warning: {GrainText.Count(events.Untraced, "event")} under way at that time cannot be traced."
                + "\n  If these grains have handled them since, the restore loses their effects.");
        }

        if (events.OfOthers > 0)
        {
            error.WriteLine($"note: no inbox of these grains knows {GrainText.Count(events.OfOthers, "event")} under way at that time."
                + "\n  The restore does not keep them. It loses any effect on these grains.");
        }
    }

    /// <summary>Deactivates the grains whose states were written since they were saved, also by an interrupted restore.</summary>
    /// <exception cref="ClientException">Some may still be active.</exception>
    public async Task FinishAsync(ICluster cluster, ClientOutput output)
    {
        const string stale = "An active grain keeps its old state until its next write fails";
        if (!_stale.IsEmpty && Events?.UnderWay.Backlog.NextDueMs <= DateTimeOffset.UtcNow.ToUnixTimeMilliseconds())
        {
            output.Error.WriteLine("warning: timed events were due during the restore. It has undone those that these grains"
                + "\n  handled meanwhile. Repeat the command to keep them as dead letters.");
        }

        if (_hasWrittenReminders)
            output.Error.WriteLine("note: running silos start restored reminders, and stop removed ones, within five minutes");
        try
        {
            string? node = null;
            foreach (GrainId[] some in _stale.Keys.Chunk(DeactivatedAtOnce))
            {
                node ??= (await cluster.SurveyAsync(CancellationToken.None))
                    .Nodes.FirstOrDefault(static node => node.Details is not null)?.Name
                    ?? throw new ClientException("no node answers");
                OperatorReply reply = await cluster.OperateAsync(
                    node, grain => grain.Deactivate(some), DeactivationTimeout, CancellationToken.None);
                if (reply.Error is { } error) throw new ClientException(error);
                if (long.Parse(reply.Json, CultureInfo.InvariantCulture) >= 0) continue;
                output.Error.WriteLine($"warning: this cluster does not run the grains. {stale}; restart the application's silos.");
                return;
            }
        }
        catch (ClientException e)
        {
            throw new ClientException(
                $"states were restored, but their grains could not be deactivated: {e.Message.TrimEnd('.')}. {stale}; "
                + "repeat the command, or restart the application's silos.", e);
        }
    }

    /// <summary>The step that gives the store an item.</summary>
    /// <param name="item">The item.</param>
    /// <param name="savedETag">The ETag with which a state was saved; null if it is unknown.</param>
    /// <param name="cancellationToken">Gives up.</param>
    protected Step Restore(GrainItem item, string? savedETag, CancellationToken cancellationToken) => item is StateItem state
        ? new(() => CompareAsync(state, savedETag, cancellationToken), state.Content?.Length ?? 0)
        : new(() => CompareAsync((ReminderItem)item, cancellationToken));

    /// <summary>The step that deletes a reminder.</summary>
    protected Step Delete(ReminderItem item, CancellationToken cancellationToken) => Always(item, Remove, () =>
    {
        _hasWrittenReminders = true;
        return store.Clerk.DeleteAsync(ItemWriter.KeyOf(item), cancellationToken);
    });

    /// <summary>The step that only reports an item.</summary>
    protected Step Leave(GrainItem item) => Always(item, Keep, static () => Task.CompletedTask);

    /// <summary>Deletes the dead letters of earlier restores whose events the states have again, as after an undo.</summary>
    protected override IEnumerable<Step> ReadLast(CancellationToken cancellationToken) =>
        from one in Events?.Conclude().Outdated ?? []
        let removal = new Difference(
            $"dead letter {one.Queue.IdOf(one.Letter)}", Remove, () => one.Queue.DiscardAsync(one.Letter, cancellationToken))
        select new Step(() => Task.FromResult<Difference?>(removal));

    private Step Always(GrainItem item, string effect, Func<Task> write) =>
        new(() => Task.FromResult<Difference?>(new(item.Describe(store.Names), effect, write)));

    private async Task<Difference?> CompareAsync(StateItem item, string? savedETag, CancellationToken cancellationToken)
    {
        StateKey key = item.Scope.StateOf(item.Grain, item.Name);
        (StateETag etag, byte[]? content, bool lacksParts) = await store.ReadToReplaceAsync(key, cancellationToken);
        List<OwedEvents> owed = Events is null ? [] : await Events.FindAsync(new(item.Grain, key, etag, savedETag), cancellationToken);

        // An equal state that is owed events is written, too. Only the write shows that it has handled no further event meanwhile.
        if (!lacksParts && owed.Count == 0 && GrainStore.AreEqual(content, item.Content))
        {
            // An earlier command may have ended between this write and the deactivation.
            if (DeactivatesAll || etag.Text != savedETag) _stale[item.Grain] = true;
            return null;
        }

        string effect = item.Content is null ? Remove : lacksParts || content is not null ? Replace : Create;
        return new Difference(item.Describe(store.Names), effect, async () =>
        {
            // The dead letters come first, so that an interruption loses no event.
            foreach (OwedEvents events in owed) await events.SetAsideAsync(DateTimeOffset.UtcNow, cancellationToken);
            _stale[item.Grain] = true;
            await store.WriteAsync(key, etag, item.Content, cancellationToken);
        })
        {
            Values = () => content?.Length > MostComparedBytes || item.Content?.Length > MostComparedBytes
                ? [StateDifference.OfSizes(content, item.Content)]
                : StateDifference.Find(content, item.Content, store.Names.ShapeOf(item.Scope, item.Grain.Type, item.Name)),
        };
    }

    private async Task<Difference?> CompareAsync(ReminderItem item, CancellationToken cancellationToken)
    {
        byte[] key = ItemWriter.KeyOf(item), row = ReminderRow.Encode(item.Entry);
        GetResult stored = await store.Clerk.GetAsync(key, cancellationToken);
        if (stored.Found && stored.Value.Span.SequenceEqual(row)) return null;
        return new Difference(item.Describe(store.Names), stored.Found ? Replace : Create, () =>
        {
            _hasWrittenReminders = true;
            return store.Clerk.PutAsync(key, row, cancellationToken);
        })
        {
            Values = () => [new("", null, FormattableString.Invariant($"every {item.Entry.Period:c} from {item.Entry.StartAt:u}"))],
        };
    }
}
