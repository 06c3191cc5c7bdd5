using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Shapes;

/// <summary>Records one provider's grain types and classes in the catalog, and logs their changes. Thread-safe.</summary>
/// <remarks>A class is recorded before its first write. So a catalog that is read after a record explains all of its members.</remarks>
/// <param name="provider">The provider's name.</param>
/// <param name="store">Its catalog.</param>
/// <param name="grains">The build's grain classes.</param>
/// <param name="contracts">The build's state classes; null if the provider has another serializer.</param>
/// <param name="logger">The log.</param>
internal sealed partial class ShapeRecorder(
    string provider, ShapeStore store, GrainClasses grains, StateContracts? contracts, ILogger logger)
{
    private const int MostMessages = 10_000;
    private readonly ConcurrentDictionary<(GrainType Grain, Type State, int Reloads), Lazy<Task<bool>>> _writes = [];

    // Has names of grain types, and shapes. They are recorded once, so an older silo does not become the deployed build again.
    private readonly ConcurrentDictionary<object, bool> _recorded = [];
    private readonly ConcurrentDictionary<(Type State, string Doubt), bool> _doubts = [];
    private ImmutableHashSet<ClassChange> _logged = [];
    private ImmutableHashSet<Type> _met = [], _readBack = [];

    /// <summary>The versions of this build's classes, in the catalog as it was last read.</summary>
    public BuildHistory History => field is { } known && known.Catalog == store.Catalog && known.Shapes == Shapes
        ? known
        : field = new(Shapes!, store.Catalog, grains.StoredIn(provider));

    /// <summary>The catalog as it was last read.</summary>
    public ShapeCatalog Catalog => store.Catalog;

    /// <summary>The provider's option <c>MigrateFrom</c>.</summary>
    public string? MigratesFrom { get; init; }

    private BuildShapes? Shapes => contracts?.Current.Shapes;

    /// <summary>See <see cref="ShapeStore.RefreshAsync"/>.</summary>
    /// <exception cref="QuorleansStorageException">The store failed.</exception>
    public async Task RefreshAsync(CancellationToken cancellationToken)
    {
        try
        {
            await store.RefreshAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (ClerkException e)
        {
            throw new QuorleansStorageException(e.Error, OperationOutcome.DidNotHappen, $"Cannot read the catalog of classes: {e.Message}");
        }
    }

    /// <summary>Records all that the build declares.</summary>
    /// <returns>The recorded grain types that the build lacks.</returns>
    public async Task<IEnumerable<string>> StartAsync(CancellationToken cancellationToken)
    {
        await RecordAsync(grains.UsersOf(provider), Shapes is null ? [] : History.Declared, cancellationToken).ConfigureAwait(false);
        return store.Catalog.Grains.Select(static grain => grain.Type).Except(grains.All.Keys);
    }

    /// <summary>Notes the types of a serialized state. Its declarations do not show those in a member of the type object.</summary>
    public void Meet(List<Type> types)
    {
        foreach (Type type in types)
        {
            if (Shapes!.Of(type) is { } shape && !_recorded.ContainsKey(shape))
                ImmutableInterlocked.Update(ref _met, static (met, type) => met.Add(type), type);
        }
    }

    /// <summary>Records the classes of a state that was serialized, unless that is done.</summary>
    /// <exception cref="QuorleansStorageException">The store failed.</exception>
    public ValueTask BeforeWriteAsync(GrainType grain, Type state, CancellationToken cancellationToken) =>
        _met.IsEmpty && _writes.TryGetValue((grain, state, HotReload.Count), out Lazy<Task<bool>>? write)
        && write.Value is { IsCompletedSuccessfully: true, Result: true }
            ? default
            : new(RecordWrittenAsync(grain, state, cancellationToken));

    /// <summary>Logs each change once.</summary>
    public void Log(params IEnumerable<ClassChange> changes)
    {
        foreach (ClassChange change in changes)
        {
            if (_logged.Count >= MostMessages || !ImmutableInterlocked.Update(ref _logged, static (all, one) => all.Add(one), change))
                continue;
            if (change.Kind is null) LogRenamed(logger, change.Text);
            else if (change.Kind == ClassProblemKind.Inferred) LogInferred(logger, change.Text);
            else if (change.Kind == ClassProblemKind.Carried) LogCarried(logger, change.Text);
            else LogDanger(logger, change.Text);
        }
    }

    /// <summary>Logs once for each of the application's classes that a write has checked much of a state.</summary>
    public void LogReadBack(Type state, int bytes, StateMember? member)
    {
        if (!ImmutableInterlocked.Update(ref _readBack, static (all, one) => all.Add(one), state) || GrainClasses.IsOfOrleans(state))
            return;
        string name = ClassChange.NameOf(state);
        string cause = member is null ? "its own type" : $"{ClassChange.NameOf(member.Info.DeclaringType!)}.{member.Info.Name}";
        LogReadBack(logger, name, bytes, cause);
    }

    /// <summary>Logs each of the <see cref="StateComparison.Doubts"/> once for each class.</summary>
    public void LogDoubts(Type state, IEnumerable<string> doubts)
    {
        foreach (string doubt in doubts)
        {
            if (_doubts.TryAdd((state, doubt), true)) LogDoubt(logger, state, doubt);
        }
    }

    private async Task RecordWrittenAsync(GrainType grain, Type state, CancellationToken cancellationToken)
    {
        foreach (Type type in _met.Prepend(state))
        {
            (GrainType, Type, int) key = (grain, type, HotReload.Count);
            Lazy<Task<bool>> write = _writes.GetOrAdd(key, _ => new(() => Begin(type)));
            try
            {
                if (await write.Value.WaitAsync(cancellationToken).ConfigureAwait(false))
                    ImmutableInterlocked.Update(ref _met, static (met, type) => met.Remove(type), type);
            }
            catch (ClerkException e)
            {
                throw WriteFailure.Create(e.Error, OperationOutcome.DidNotHappen,
                    $"Cannot record {ClassChange.NameOf(type)} in the catalog of classes: {e.Message}");
            }
            finally
            {
                if (write.Value is { IsCompleted: true } and not { IsCompletedSuccessfully: true, Result: true })
                    _writes.TryRemove(KeyValuePair.Create(key, write));
            }
        }

        // All waiting writes share the work, so it has neither the token nor the trace of one.
        Task<bool> Begin(Type type)
        {
            using AsyncFlowControl flow = ExecutionContext.SuppressFlow();
            return Task.Run(() => RecordAsync([GrainShape.NameOf(grain)], Shapes!.Within(type), default), CancellationToken.None);
        }
    }

    /// <returns>False if the store is full. It still accepts writes that need no space, and the catalog must not stop these.</returns>
    private async Task<bool> RecordAsync(IEnumerable<string> grainTypes, HashSet<Type> types, CancellationToken cancellationToken)
    {
        GrainShape[] newGrains = [.. grainTypes.Where(type => !_recorded.ContainsKey(type)).Select(Describe).OfType<GrainShape>()];
        Type[] newTypes = [.. types.Where(type => !_recorded.ContainsKey(Shapes!.Of(type)!))];
        ClassShape[] shapes = [.. newTypes.Select(type => Shapes!.Of(type)!)];
        if (newGrains.Length + shapes.Length == 0) return true;
        await store.RefreshAsync(cancellationToken).ConfigureAwait(false);
        Log(newTypes.SelectMany(type => History.Of(type)!.FindDangers().Concat(History.Of(type)!.FindNotes())));
        foreach (Type type in newTypes) LogUnstoredFields(type);
        try
        {
            foreach (string name in await store.RecordAsync(newGrains, shapes, cancellationToken).ConfigureAwait(false))
                Log(Unrecorded($"{name}, which exceeds the size of a value or the limit of {ShapeStore.MostEntries} entries"));
        }
        catch (ClerkException e) when (e.Error is ClerkError.DiskFull or ClerkError.MemoryFull)
        {
            Log(Unrecorded("this build until the store has space"));
            return false;
        }

        foreach (object entry in newGrains.Select(static grain => grain.Type).Concat<object>(shapes)) _recorded[entry] = true;
        return true;

        static ClassChange Unrecorded(string subject) => new(ClassProblemKind.LosesMember,
            $"The catalog of classes lacks {subject}. Other builds drop its new and renamed members, so do not run them.");
    }

    private void LogUnstoredFields(Type type)
    {
        foreach (string warning in Shapes!.UnstoredFieldsOf(type).Select(name => ClassChange.UnstoredField(type, name)))
        {
            if (_doubts.TryAdd((type, warning), true)) LogUnstored(logger, warning);
        }
    }

    private GrainShape? Describe(string type) => !grains.All.TryGetValue(type, out Type? grain) || GrainClasses.IsOfOrleans(grain)
        ? null
        : new(type, GrainShape.KeysOf(grain), GrainClasses.StatesOf(grain)
            .Where(state => state.Provider == provider && !state.Class.ContainsGenericParameters).DistinctBy(static state => state.Name)
            .ToDictionary(static state => state.Name, state => Shapes?.TypeOf(state.Class) ?? new(state.Class.ToString())))
        {
            Readings = StateReading.Of(grain, provider, contracts, MigratesFrom),
            Wrapped = [.. GrainClasses.WrappedOf(grain).Where(state => state.Provider == provider).Select(static state => state.Name)],
        };

    [LoggerMessage(9670, LogLevel.Information, "A member of a state was renamed. {Change}")]
    private static partial void LogRenamed(ILogger logger, string change);

    [LoggerMessage(9671, LogLevel.Warning, "A changed class endangers stored states. {Change}")]
    private static partial void LogDanger(ILogger logger, string change);

    [LoggerMessage(9673, LogLevel.Warning, "A value of a state rests on an inference. {Change}")]
    private static partial void LogInferred(ILogger logger, string change);

    [LoggerMessage(9674, LogLevel.Warning, "States have a member of another build. {Change}")]
    private static partial void LogCarried(ILogger logger, string change);

    [LoggerMessage(9681, LogLevel.Warning, "A value of {State} may change when it is stored. {Doubt}")]
    private static partial void LogDoubt(ILogger logger, Type state, string doubt);

    [LoggerMessage(9682, LogLevel.Warning, "A private field can make the writes of a state fail. {Field}")]
    private static partial void LogUnstored(ILogger logger, string field);

    [LoggerMessage(9679, LogLevel.Information, "A write of {State} has read {Bytes} bytes back to check them, because of {Cause}. That "
        + "takes several times the CPU of a plain value. See 'The cost of the check' in docs/grain-storage.md.")]
    private static partial void LogReadBack(ILogger logger, string state, int bytes, string cause);
}
