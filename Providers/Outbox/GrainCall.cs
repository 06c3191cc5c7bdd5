namespace Quorleans.Providers.Outbox;

/// <summary>One call, timer tick or event handler in an activation. It tells a state which of several interleaving calls uses it.</summary>
internal sealed class GrainCall
{
    private static readonly AsyncLocal<GrainCall?> Ambient = new();
    private readonly List<(object State, StateUse Use)> _uses = [];

    /// <summary>The running call; null during activation and deactivation, which interleave with nothing.</summary>
    public static GrainCall? Current
    {
        get => Ambient.Value;
        set => Ambient.Value = value;
    }

    /// <summary>Whether the call has returned. A task that it has started may still use a state.</summary>
    public bool HasEnded { get; set; }

    /// <summary>Runs an incoming call, with an identity if its grain has an <see cref="OutboxState{T}"/>.</summary>
    public static Task InvokeAsync(IIncomingGrainCallContext context) =>
        context.TargetContext?.GetComponent<OutboxOrder>() is null ? context.Invoke() : RunAsync(context);

    /// <summary>The call's use of a state.</summary>
    public StateUse UseOf(object state)
    {
        foreach ((object known, StateUse use) in _uses)
            if (known == state) return use;
        _uses.Add((state, new StateUse(this)));
        return _uses[^1].Use;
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
            call.HasEnded = true;
        }
    }
}
