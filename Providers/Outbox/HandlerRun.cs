namespace Quorleans.Providers.Outbox;

/// <summary>One run of an event's handler.</summary>
/// <param name="handler">The handler.</param>
/// <param name="use">Its use of the state.</param>
/// <param name="mark">Records the event as handled.</param>
/// <param name="changes">Tracks its changes.</param>
/// <param name="hasOtherUsers">Whether other running calls have accessed the state.</param>
/// <param name="time">The clock.</param>
internal sealed class HandlerRun(
    Delegate handler, StateUse use, InboxChange mark, HandlerChanges changes, Func<bool> hasOtherUsers, TimeProvider time)
{
    /// <summary>The entry of the request context that marks the calls which a handler makes. Events do not store it.</summary>
    public const string ChainKey = "quorleans-handler";

    private static readonly TimeSpan Promptly = TimeSpan.FromMilliseconds(500);

    // The runtime reports each switch to and from the handler's context. Nothing else shows where its turns begin and end.
    private static readonly AsyncLocal<HandlerRun?> Ambient = new(static change =>
    {
        if (!change.ThreadContextChanged) return;
        change.PreviousValue?.Yield();
        change.CurrentValue?.Resume();
    });

    private TaskScheduler? _scheduler;
    private long? _unblockedAt;

    public Delegate Handler => handler;

    public StateUse Use => use;

    public HandlerChanges Changes => changes;

    /// <summary>The value of <see cref="ChainKey"/>.</summary>
    public Guid Id { get; } = Guid.NewGuid();

    /// <summary>The event's mark; null once it is stored.</summary>
    public InboxChange? Mark { get; private set; } = mark;

    /// <summary>Whether the handler has added events that no write has stored.</summary>
    public bool HasUnsavedEvents { get; set; }

    /// <summary>Whether it has accessed the state since its last write began.</summary>
    public bool HasAccessed { get; set; }

    /// <summary>The end of its last operation on the state.</summary>
    public Task LastOperation { get; set; } = Task.CompletedTask;

    /// <summary>Whether its effect has taken several writes.</summary>
    public bool IsSplit { get; private set; }

    /// <summary>Whether its write has failed for the content, and not for an outage.</summary>
    public bool IsRefused { get; set; }

    /// <summary>Whether an operation of another call has stopped waiting for it.</summary>
    public bool HasUnblocked => _unblockedAt is not null;

    /// <summary>Whether it has continued directly after that, so that it was waiting for the other call.</summary>
    public bool IsDependent { get; private set; }

    /// <summary>Whether another call's write would store a part of its effect.</summary>
    public bool HasUnsavedEffect => changes.Exist() || HasUnsavedEvents;

    /// <summary>Makes the caller's context the handler's.</summary>
    public void Begin()
    {
        (_scheduler, Ambient.Value) = (TaskScheduler.Current, this);
        RequestContext.Set(ChainKey, Id);
    }

    /// <summary>Ends the tracking. Tasks that the handler has started may still have its context.</summary>
    public void End() => _scheduler = null;

    /// <summary>Captures the caller's context for an operation, whose turns are not the handler's.</summary>
    public static ExecutionContext? CaptureOutside()
    {
        if (Ambient.Value is not { } run) return ExecutionContext.Capture();
        Ambient.Value = null;
        ExecutionContext? context = ExecutionContext.Capture();
        Ambient.Value = run;
        return context;
    }

    /// <summary>Records an access, before it can change anything.</summary>
    public void Access(StateUse by)
    {
        HasAccessed |= by == use;
        if (by == use) changes.HandlerRuns();
        else changes.OthersRun();
    }

    /// <summary>Records that another call's operation has reached the time limit of its wait for this handler.</summary>
    public void Unblock() => _unblockedAt = time.GetTimestamp();

    /// <summary>Records a write that has stored the handler's changes.</summary>
    public void Stored() => (IsSplit, Mark) = (IsSplit || Mark is null, null);

    /// <summary>Ends a turn. Other calls may change the state through references that they have.</summary>
    public void Yield()
    {
        if (_scheduler == TaskScheduler.Current && hasOtherUsers()) changes.OthersRun();
    }

    private void Resume()
    {
        if (_scheduler != TaskScheduler.Current) return;
        IsDependent |= _unblockedAt is { } since && time.GetElapsedTime(since) < Promptly;
        changes.HandlerRuns();
    }
}
