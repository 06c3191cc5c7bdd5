using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Core;
using Orleans.Metadata;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Moving;

/// <summary>Takes the place of a grain's state among the participants of Orleans' migration. Decision 0075 has the reasons.</summary>
/// <remarks>
/// Orleans hands a state over in its binary format, which knows only ids, and the new activation does not read the store. Its next write
/// would erase each member that this format has lost. <see cref="MovingState{T}"/> hands over the stored form, too.
/// </remarks>
internal abstract partial class MovingState : IGrainMigrationParticipant, ILifecycleObserver
{
    private static readonly ConcurrentDictionary<Type, Func<IGrainContext, IGrainMigrationParticipant, MovingState>?> Factories = [];

    protected MovingState(IGrainContext grain, IGrainMigrationParticipant participant) => (Grain, Participant) = (grain, participant);

    /// <summary>Whether the next activation must read the store, whatever the state has in memory.</summary>
    public bool StaysBehind { get; set; }

    protected IGrainContext Grain { get; }

    /// <summary>Orleans' own state, or the class that gives it an outbox.</summary>
    protected IGrainMigrationParticipant Participant { get; private set; }

    /// <summary>Its place among the grain's participants.</summary>
    protected int Position => Array.IndexOf(ParticipantsOf(Grain.ObservableLifecycle), this);

    /// <summary>Protects the states of all grains of a silo.</summary>
    public static void AddTo(IServiceCollection services)
    {
        OrleansPrivates.Migration.AddTo(services);
        OrleansPrivates.Retirement.AddTo(services);

        // Orleans uses all services of this type. At the front, this one does not hide Orleans' own from code that asks for only one.
        if (services.Any(static service => !service.IsKeyedService && service.ImplementationType == typeof(Setup))) return;
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureGrainTypeComponents, Setup>());
    }

    /// <summary>Protects the states that an activation has now, and returns all its participants.</summary>
    public static IGrainMigrationParticipant[] Protect(IGrainContext grain)
    {
        IGrainLifecycle lifecycle = grain.ObservableLifecycle;
        IGrainMigrationParticipant[] participants = ParticipantsOf(lifecycle);

        // An application's participant may rely on a state before it, so each one is added again, in the same order.
        foreach (ref IGrainMigrationParticipant participant in participants.AsSpan())
        {
            lifecycle.RemoveMigrationParticipant(participant);
            if (Factories.GetOrAdd(participant.GetType(), FindFactory) is { } create) participant = create(grain, participant);
            lifecycle.AddMigrationParticipant(participant);
        }

        return participants;
    }

    /// <summary>Gives a state another participant. The state remains protected.</summary>
    public static void Replace(IGrainContext grain, IGrainMigrationParticipant old, IGrainMigrationParticipant next)
    {
        IGrainLifecycle lifecycle = grain.ObservableLifecycle;
        if (ParticipantsOf(lifecycle).OfType<MovingState>().FirstOrDefault(state => state.Participant == old) is { } moving)
        {
            moving.Participant = next;
            return;
        }

        lifecycle.RemoveMigrationParticipant(old);
        lifecycle.AddMigrationParticipant(next);
    }

    /// <summary>Reads the store. Call it, and its result, on the grain's scheduler.</summary>
    /// <returns>A function that says whether the state in memory equals the stored one at the time of its call.</returns>
    public abstract Task<Func<bool>> PrepareComparisonAsync();

    /// <inheritdoc/>
    public abstract void OnDehydrate(IDehydrationContext dehydrationContext);

    /// <inheritdoc/>
    public abstract void OnRehydrate(IRehydrationContext rehydrationContext);

    /// <inheritdoc/>
    public Task OnStart(CancellationToken cancellationToken = default) => Task.CompletedTask;

    /// <summary>
    /// After this step, a stopping silo migrates each activation for which calls wait, although nobody has asked for that. The grain's
    /// last call may have dropped a change by <c>DeactivateOnIdle</c>, so the state must not move along.
    /// </summary>
    public Task OnStop(CancellationToken cancellationToken = default)
    {
        if (OrleansPrivates.RequestedMigration.Found is PropertyInfo request && request.DeclaringType!.IsInstanceOfType(Grain))
            StaysBehind |= request.GetValue(Grain) is null;
        return Task.CompletedTask;
    }

    /// <summary>Whether the provider certainly stores nothing in Quorleans. A provider of another maker may wrap a Quorleans one.</summary>
    protected static bool IsForeign(IGrainStorage provider) => GrainClasses.IsOfOrleans(provider.GetType());

    [LoggerMessage(321, LogLevel.Warning, "The state '{Name}' of {Grain} does not migrate with its activation, so its unsaved changes are "
        + "lost. The new activation reads the store. {Reason}")]
    protected static partial void LogLeftBehind(ILogger logger, string name, GrainId grain, string reason);

    private static IGrainMigrationParticipant[] ParticipantsOf(IGrainLifecycle lifecycle)
    {
        // A unit test's grain context has a lifecycle of its own, and never migrates.
        MethodInfo list = OrleansPrivates.MigrationParticipants.Method;
        if (!list.DeclaringType!.IsInstanceOfType(lifecycle)) return [];
        return [.. (IEnumerable<IGrainMigrationParticipant>)list.Invoke(lifecycle, null)!];
    }

    private static Func<IGrainContext, IGrainMigrationParticipant, MovingState>? FindFactory(Type participant)
    {
        foreach (Type type in MemberReflection.Hierarchy(participant).Concat(participant.GetInterfaces()))
        {
            if (type.GenericTypeArguments is not [{ } state]) continue;
            Type definition = type.GetGenericTypeDefinition();
            bool isState = definition == typeof(StateStorageBridge<>) || definition == typeof(IStateWithOutbox<>);
            bool isOfStatefulGrain = definition.DeclaringType == typeof(Grain<>);
            if (!isState && !isOfStatefulGrain) continue;
            return typeof(MovingState<>).MakeGenericType(state).GetMethod(nameof(MovingState<>.Create))!
                .CreateDelegate<Func<IGrainContext, IGrainMigrationParticipant, MovingState>>();
        }

        return null;
    }

    // Orleans runs this step after the grain's constructor, and before it passes a migrated state on.
    private sealed class Setup : IConfigureGrainTypeComponents
    {
        public void Configure(GrainType grainType, GrainProperties properties, GrainTypeSharedContext shared) =>
            shared.AddActivationSetup(static grain =>
            {
                foreach (IGrainMigrationParticipant participant in Protect(grain))
                {
                    if (participant is MovingState state)
                        grain.ObservableLifecycle.Subscribe(nameof(MovingState), GrainLifecycleStage.SetupState, state);
                }
            });
    }
}
