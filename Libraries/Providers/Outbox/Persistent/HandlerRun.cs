namespace Quorleans.Providers.Outbox.Persistent;

/// <summary>One run of an event's handler.</summary>
/// <param name="call">Its identity.</param>
/// <param name="use">Its use of the state.</param>
/// <param name="mark">Records the event as handled.</param>
/// <param name="changes">Tracks its changes.</param>
/// <param name="hasOtherUsers">Whether other running calls have accessed the state.</param>
internal sealed class HandlerRun(GrainCall call, StateUse use, InboxChange mark, HandlerChanges changes, Func<bool> hasOtherUsers)
{
    /// <summary>The entry of the request context that marks the calls which a handler makes. Events do not store it.</summary>
    public const string ChainKey = "quorleans-handler";

    // The runtime reports each switch to and from the handler's context. Nothing else shows where its turns begin and end.
    private static readonly AsyncLocal<HandlerRun?> Ambient = new(static change =>
    {
        if (!change.ThreadContextChanged) return;
        change.PreviousValue?.Yield();
        change.CurrentValue?.Resume();
    });

    // The calls that have seen its unsaved effect.
    private readonly List<StateUse> _witnesses = [];
    private TaskScheduler? _scheduler;
    private bool _isSeenByLoop;
    private int _joined;

    public StateUse Use => use;

    public HandlerChanges Changes => changes;

    /// <summary>The value of <see cref="ChainKey"/>.</summary>
    public Guid Id { get; } = Guid.NewGuid();

    /// <summary>Whether it has caused the running call, directly or through other grains.</summary>
    public bool IsCause => Id.Equals(RequestContext.Get(ChainKey));

    /// <summary>Whether a call that it has made to its own grain is running.</summary>
    public bool IsJoined => _joined > 0;

    /// <summary>Whether a call that has not returned may rely on its unsaved effect.</summary>
    public bool IsSeen => _isSeenByLoop || _witnesses.Exists(static witness => witness.IsRunning);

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
    public bool HasUnblocked { get; set; }

    /// <summary>Whether the writes of other calls store its effect, instead of waiting.</summary>
    public bool IsDependent { get; set; }

    /// <summary>Whether the application has asked for that.</summary>
    public bool IsDeclared { get; init; }

    /// <summary>Whether the last write with its mark was that of another call.</summary>
    public bool IsEarly { get; set; }

    /// <summary>Whether another call's write would store a part of its effect.</summary>
    public bool HasUnsavedEffect => changes.Exist() || HasUnsavedEvents;

    /// <summary>Makes the caller's context the handler's.</summary>
    public void Begin()
    {
        (_scheduler, Ambient.Value) = (TaskScheduler.Current, this);
        RequestContext.Set(ChainKey, Id);
    }

    /// <summary>Runs a call that the handler has made to its own grain, as a part of the handler.</summary>
    public async Task JoinAsync(IIncomingGrainCallContext context)
    {
        (GrainCall.Current, Ambient.Value) = (call, this);
        Resume();
        _joined++;
        try
        {
            await context.Invoke();
        }
        finally
        {
            _joined--;
        }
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

    /// <summary>Records that a call gets the state's object, or adds an event.</summary>
    public void Show(StateUse to)
    {
        Access(to);
        if (to == use || !HasUnsavedEffect) return;
        to.Seen = Id;
        _witnesses.RemoveAll(witness => witness == to || !witness.IsRunning);
        _witnesses.Add(to);
        _isSeenByLoop |= !to.IsRunning;
    }

    /// <summary>Records a write that has stored the handler's changes.</summary>
    public void Stored() => (IsSplit, Mark) = (IsSplit || Mark is null, null);

    /// <summary>Ends a turn. Other calls may change the state through references that they have.</summary>
    public void Yield()
    {
        if (_scheduler == TaskScheduler.Current && hasOtherUsers()) changes.OthersRun();
    }

    private void Resume()
    {
        if (_scheduler == TaskScheduler.Current) changes.HandlerRuns();
    }
}
