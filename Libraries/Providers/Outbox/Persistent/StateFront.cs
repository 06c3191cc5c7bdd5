using Orleans.Core;
using Orleans.Storage;
using Quorleans.Providers.Moving;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Outbox.Persistent;

/// <summary>Passes everything to Orleans' own state, until the activation first uses that state's outbox or inbox.</summary>
/// <remarks>The base class serves applications that cast their state. It shares the holder of Orleans' state.</remarks>
internal sealed class StateFront<T> : StateStorageBridge<T>, IPersistentState<T>, ILifecycleObserver, IStateWithOutbox<T>
{
    private readonly StateMemory<T> _memory;
    private OutboxState<T>? _outbox;

    public StateFront(IGrainContext grain, string name, StateMemory<T> memory, CastStorage casts) : base(name, grain, casts)
    {
        _memory = memory;
        GrainCalls.Of(grain).States.Add(this);
        grain.ObservableLifecycle.RemoveMigrationParticipant(memory.Bridge);
        grain.ObservableLifecycle.AddMigrationParticipant(this);
        if (grain.GrainInstance is not null) Share();
        else grain.ObservableLifecycle.Subscribe(nameof(StateFront<>), GrainLifecycleStage.SetupState, _ => Task.FromResult(Share()));
    }

    /// <summary>Takes the state over from Orleans.</summary>
    public OutboxState<T> Outbox => _outbox ??= new(_memory, foreign: null);

    /// <inheritdoc/>
    public StateStorageBridge<T> Bridge => _memory.Bridge;

    public bool HasUnsavedEvents => _outbox?.HasUnsavedEvents == true;

    T IStorage<T>.State
    {
        get => Access();
        set
        {
            Access();
            _memory.Value = value;
        }
    }

    string? IStorage.Etag => _memory.Bridge.Etag;

    bool IStorage.RecordExists => _memory.Bridge.RecordExists;

    Task IStorage.ReadStateAsync() => RunAsync(StateOperation.Read, CancellationToken.None);

    Task IStorage.WriteStateAsync() => RunAsync(StateOperation.Write, CancellationToken.None);

    Task IStorage.ClearStateAsync() => RunAsync(StateOperation.Clear, CancellationToken.None);

    Task IStorage.ReadStateAsync(CancellationToken cancellationToken) => RunAsync(StateOperation.Read, cancellationToken);

    Task IStorage.WriteStateAsync(CancellationToken cancellationToken) => RunAsync(StateOperation.Write, cancellationToken);

    Task IStorage.ClearStateAsync(CancellationToken cancellationToken) => RunAsync(StateOperation.Clear, cancellationToken);

    /// <summary>Loads a state that a grain creates after its activation, as Orleans' own state does.</summary>
    public Task OnStart(CancellationToken cancellationToken = default)
    {
        Share();
        return ((ILifecycleObserver)_memory.Bridge).OnStart(cancellationToken);
    }

    /// <inheritdoc/>
    public Task OnStop(CancellationToken cancellationToken = default) => Task.CompletedTask;

    void IGrainMigrationParticipant.OnDehydrate(IDehydrationContext dehydrationContext) =>
        ((IGrainMigrationParticipant?)_outbox ?? _memory.Bridge).OnDehydrate(dehydrationContext);

    void IGrainMigrationParticipant.OnRehydrate(IRehydrationContext rehydrationContext)
    {
        _memory.Bridge.OnRehydrate(rehydrationContext);
        if (_outbox is not null || _memory.Bridge.Etag == StateETag.Invalidated) Outbox.OnRehydrate(rehydrationContext);
    }

    /// <summary>Executes an operation that was called on the base class.</summary>
    public Task RunCastAsync(StateOperation kind, CancellationToken cancellationToken) =>
        _outbox?.RunRedirectedAsync(kind, cancellationToken) ?? _memory.Pass(kind, cancellationToken);

    private Task RunAsync(StateOperation kind, CancellationToken cancellationToken) =>
        _outbox?.RunAsync(kind, cancellationToken) ?? _memory.Pass(kind, cancellationToken);

    private IGrainState<T> Share() => StateBridge<T>.HolderOf(_memory.Bridge, sharer: this);

    private T Access()
    {
        StateUse? use = _memory.Access(out T value);
        _outbox?.Accessed(use!);
        return value;
    }
}

/// <summary>The provider of the base class of each <see cref="StateFront{T}"/>. It leads back, so that a state has one queue.</summary>
internal sealed class CastStorage(IGrainContextAccessor grains) : IGrainStorage
{
    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) => Run(StateOperation.Read, grainState);

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) => Run(StateOperation.Write, grainState);

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) => Run(StateOperation.Clear, grainState);

    private Task Run<T>(StateOperation kind, IGrainState<T> holder) => GrainCalls.Of(grains.GrainContext).States.OfType<StateFront<T>>()
        .First(state => StateBridge<T>.HolderOf(state) == holder).RunCastAsync(kind, CancellationToken.None);
}
