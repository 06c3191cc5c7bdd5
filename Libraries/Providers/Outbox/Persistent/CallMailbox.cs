namespace Quorleans.Providers.Outbox.Persistent;

/// <summary>A <see cref="Mailbox"/> that knows which of several interleaving calls has added each event.</summary>
/// <param name="mailbox">An empty mailbox, which only this object may change.</param>
internal sealed class CallMailbox(Mailbox mailbox)
{
    // One for each event of the mailbox, in the same order.
    private readonly List<Origin> _origins = [];
    private long _confirmed;

    /// <inheritdoc cref="Mailbox.Count"/>
    public int Count => mailbox.Count;

    /// <summary>The number of all events that were added.</summary>
    public long Added { get; private set; }

    /// <inheritdoc cref="Mailbox.Follow"/>
    public Subscription Follow<TEvent>(string provider, StreamId stream, bool rewinds) => mailbox.Follow<TEvent>(provider, stream, rewinds);

    /// <summary>Adds a call's event to the next write.</summary>
    public void Add<T>(string provider, StreamId stream, T item, DateTimeOffset? at, StateUse caller)
    {
        mailbox.Add(provider, stream, item, at);
        AddOrigin(caller);
    }

    /// <inheritdoc cref="Mailbox.Collect"/>
    public Mail Collect(int count, InboxChange? mark) => mailbox.Collect(count, mark);

    /// <inheritdoc cref="Mailbox.Remove"/>
    public void Remove(int count, int first = 0)
    {
        mailbox.Remove(count, first);
        _origins.RemoveRange(first, count);
    }

    /// <inheritdoc cref="Mailbox.Reset"/>
    public void Reset()
    {
        foreach (Origin origin in _origins) origin.Caller?.HasLostEvents = true;
        _origins.Clear();
        mailbox.Reset();
    }

    /// <summary>Counts the events up to a value of <see cref="Added"/>, and those of one call that follow them directly.</summary>
    public int CountThrough(long last, StateUse caller) => _origins.TakeWhile(one => one.Number <= last || one.Caller == caller).Count();

    /// <summary>Counts the events before the first one of a call.</summary>
    public int CountBefore(StateUse caller) => _origins.TakeWhile(one => one.Caller != caller).Count();

    /// <summary>Whether no event of another call follows one of this call.</summary>
    public bool EndsWithEventsOf(StateUse caller) => _origins.Skip(CountBefore(caller)).All(one => one.Caller == caller);

    /// <summary>Whether a call has added an unsaved event.</summary>
    public bool HasEventsOf(StateUse caller) => _origins.Exists(one => one.Caller == caller);

    /// <summary>Drops the events of a handler that has failed. No write in flight has them.</summary>
    public void RemoveEventsOf(StateUse caller)
    {
        for (int i = Count - 1; i >= 0; i--)
        {
            if (_origins[i].Caller == caller) Remove(1, i);
        }
    }

    /// <summary>Whether the change that belongs to an event may be missing in the state.</summary>
    /// <param name="clearing">The calls that clear the state, whose changes do not matter.</param>
    public bool HasLostChanges(IEnumerable<StateUse> clearing) =>
        Count > 0 && _origins.Where(one => one.Number > _confirmed).Select(static one => one.Caller).Except(clearing)
            .Any(static caller => caller?.HasLostChanges() == true);

    /// <summary>Records that the state's new object has the changes of all events.</summary>
    public void ConfirmChanges() => _confirmed = Added;

    /// <summary>Undoes <see cref="ConfirmChanges"/>, because a read or a clear has replaced the state's object.</summary>
    public void ForgetConfirmation() => _confirmed = 0;

    /// <inheritdoc cref="Mailbox.Export"/>
    public (string Provider, byte[] Record)[] Export() => mailbox.Export();

    /// <inheritdoc cref="Mailbox.ExportTimes"/>
    public long?[]? ExportTimes() => mailbox.ExportTimes();

    /// <inheritdoc cref="Mailbox.TryImport"/>
    public bool TryImport((string Provider, byte[] Record)[] events, long?[]? times)
    {
        try
        {
            return mailbox.TryImport(events, times);
        }
        finally
        {
            // An import that fails may have added some of the events.
            while (_origins.Count < mailbox.Count) AddOrigin(caller: null);
        }
    }

    private void AddOrigin(StateUse? caller)
    {
        Added++;
        _origins.Add(new Origin(Added, caller));
    }

    /// <param name="Number">The event's place among all events of the activation's state.</param>
    /// <param name="Caller">The call that has added it; null if it has come with a migration.</param>
    private readonly record struct Origin(long Number, StateUse? Caller);
}
