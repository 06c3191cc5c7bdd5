using Orleans.CodeGeneration;

namespace Quorleans.Providers.Outbox.Persistent;

/// <summary>One call, timer tick or event handler in an activation. It tells a state which of several interleaving calls uses it.</summary>
internal sealed class GrainCall
{
    private static readonly AsyncLocal<GrainCall?> Ambient = new();

    // Most calls use one state or none, and a list would take one more object for each call.
    private (StateUsers State, StateUse Use)[] _uses = [];

    /// <summary>The running call; null during activation and deactivation, which interleave with nothing.</summary>
    public static GrainCall? Current
    {
        get => Ambient.Value;
        set => Ambient.Value = value;
    }

    /// <summary>Whether the call has returned. A task that it has started may still use a state.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>Runs an incoming call, with an identity if its grain has a state that may use an outbox.</summary>
    public static Task InvokeAsync(IIncomingGrainCallContext context) =>
        context.TargetContext?.GetComponent<GrainCalls>() is not { } calls ? context.Invoke()
        : calls.FindCallingHandler(context) is { } handler ? handler.JoinAsync(context)
        : RunAsync(context);

    /// <summary>The call's use of a state.</summary>
    public StateUse UseOf(StateUsers state)
    {
        foreach ((StateUsers known, StateUse use) in _uses)
            if (known == state) return use;
        StateUse added = new(this);
        _uses = [.. _uses, (state, added)];
        if (!HasEnded) state.Running++;
        return added;
    }

    /// <summary>Records that the call has returned.</summary>
    public void End()
    {
        HasEnded = true;
        foreach ((StateUsers state, StateUse use) in _uses)
        {
            state.Running--;
            use.Release();
        }
    }

    private static async Task RunAsync(IIncomingGrainCallContext context)
    {
        GrainCall call = Current = new();
        try
        {
            await context.Invoke();
        }
        finally
        {
            call.End();
        }
    }
}

/// <summary>Marks an activation whose calls get an identity.</summary>
internal sealed class GrainCalls
{
    private const string IndirectKey = "quorleans-indirect";

    /// <summary>Its instances of <see cref="StateFront{T}"/>.</summary>
    public List<object> States { get; } = [];

    /// <summary>Its running handlers.</summary>
    public List<HandlerRun> Handlers { get; } = [];

    public static GrainCalls Of(IGrainContext grain)
    {
        if (grain.GetComponent<GrainCalls>() is not { } calls) grain.SetComponent(calls = new GrainCalls());
        return calls;
    }

    /// <summary>The handler that has made a call to its own grain, and not through another one; null for any other call.</summary>
    public HandlerRun? FindCallingHandler(IIncomingGrainCallContext call)
    {
        if (Handlers.Count == 0 || Handlers.Find(static run => run.IsCause) is not { } handler) return null;
        bool isOneWay = call.Request is IRequest request && request.Options.HasFlag(InvokeMethodOptions.OneWay);
        if (isOneWay) RequestContext.Remove(HandlerRun.ChainKey);
        else if (call.SourceId != call.TargetId) RequestContext.Set(IndirectKey, handler.Id);
        return isOneWay || handler.Id.Equals(RequestContext.Get(IndirectKey)) ? null : handler;
    }
}

/// <summary>The calls that use one state.</summary>
internal abstract class StateUsers
{
    /// <summary>The calls that have accessed the state, and have not returned.</summary>
    public int Running { get; set; }
}
