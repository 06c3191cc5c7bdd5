namespace Quorleans.Providers.Outbox;

/// <summary>One call, timer tick or event handler in an activation. It tells a state which of several interleaving calls uses it.</summary>
internal sealed class GrainCall
{
    private static readonly AsyncLocal<GrainCall?> Ambient = new();
    private readonly List<(StateUsers State, StateUse Use)> _uses = [];

    /// <summary>The running call; null during activation and deactivation, which interleave with nothing.</summary>
    public static GrainCall? Current
    {
        get => Ambient.Value;
        set => Ambient.Value = value;
    }

    /// <summary>Whether the call has returned. A task that it has started may still use a state.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>Runs an incoming call, with an identity if its grain has an <see cref="OutboxState{T}"/>.</summary>
    public static Task InvokeAsync(IIncomingGrainCallContext context) =>
        context.TargetContext?.GetComponent<OutboxOrder>() is null ? context.Invoke() : RunAsync(context);

    /// <summary>The call's use of a state.</summary>
    public StateUse UseOf(StateUsers state)
    {
        foreach ((StateUsers known, StateUse use) in _uses)
            if (known == state) return use;
        _uses.Add((state, new StateUse(this)));
        if (!HasEnded) state.Running++;
        return _uses[^1].Use;
    }

    /// <summary>Records that the call has returned.</summary>
    public void End()
    {
        HasEnded = true;
        foreach ((StateUsers state, _) in _uses) state.Running--;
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

/// <summary>The calls that use one state.</summary>
internal sealed class StateUsers
{
    /// <summary>The calls that have accessed the state, and have not returned.</summary>
    public int Running { get; set; }
}
