using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration.Overrides;
using Orleans.Serialization.Serializers;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Migration;

/// <summary>The provider that <see cref="QuorleansGrainStorageOptions.MigrateFrom"/> names.</summary>
/// <remarks>Its errors become ours, because callers on other silos may not have the types of its driver.</remarks>
/// <param name="name">Its name.</param>
/// <param name="services">The silo's services.</param>
/// <param name="serializer">The new provider's serializer, which compares states.</param>
/// <param name="logger">The log.</param>
internal sealed partial class OldProvider(string name, IServiceProvider services, IGrainStorageSerializer serializer, ILogger logger)
{
    private readonly IActivatorProvider _activators = services.GetRequiredService<IActivatorProvider>();

    public string Name => name;

    // Orleans may create providers before it validates their options.
    private IGrainStorage Storage => field ??= services.GetRequiredKeyedService<IGrainStorage>(name);

    /// <summary>Checks the options of a migration.</summary>
    /// <param name="services">The silo's services.</param>
    /// <param name="provider">The name of the new provider.</param>
    /// <returns>Null, or the end of a sentence that names the wrong option.</returns>
    public static string? Problem(IServiceProvider services, string provider, QuorleansGrainStorageOptions options)
    {
        var all = services.GetRequiredService<IOptionsMonitor<QuorleansGrainStorageOptions>>();
        if (options.MigrateFrom is not { } old)
            return options.MirrorWrites ? "MirrorWrites without MigrateFrom. Name the old provider, or remove the option." : null;
        string setting = $"MigrateFrom = '{old}'";
        HashSet<string> chain = [provider];
        for (string? next = old; next is not null; next = all.Get(next).MigrateFrom)
        {
            if (!chain.Add(next))
                return $"{setting}, which leads back to '{next}'. Register the old provider under another name, and name that one.";
        }

        IGrainStorage? storage = services.GetKeyedService<IGrainStorage>(old);
        if (storage is null)
            return $"{setting}, but the silo has no grain storage of this name. Add the old provider under it; names are case-sensitive.";
        bool isQuorleans = services.GetKeyedService<RegisteredStorage>(old) is { IsValueCreated: true };
        return isQuorleans && PlaceOf(old, all.Get(old)) == PlaceOf(provider, options)
            ? $"{setting}, but both keep their states in the same records. Give one of them another KeyPrefix."
            : null;

        (string, string, string?) PlaceOf(string one, QuorleansGrainStorageOptions its) =>
            (services.GetProviderClusterOptions(one).Value.ServiceId, its.KeyPrefix, its.ClerkKey?.ToString());
    }

    /// <summary>Reads a state. A missing one is an <see cref="EmptyState"/>.</summary>
    /// <exception cref="QuorleansStorageException">The provider has failed.</exception>
    public async Task<GrainState<T>> ReadAsync<T>(string stateName, GrainId grain, CancellationToken cancellationToken)
    {
        GrainState<T> state = new(EmptyState.Create<T>(_activators));
        try
        {
            await Storage.ReadStateAsync(stateName, grain, state, cancellationToken);
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            throw Failed("read", stateName, grain, e);
        }

        state.State ??= EmptyState.Create<T>(_activators);
        return state;
    }

    /// <summary>Writes or clears a state.</summary>
    /// <param name="stateName">The state's name.</param>
    /// <param name="grain">The grain.</param>
    /// <param name="theirs">The result of <see cref="ReadAsync"/>.</param>
    /// <param name="ours">The state that the provider must have.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>False if the state has changed since it was read.</returns>
    /// <exception cref="QuorleansStorageException">The provider has failed.</exception>
    public async Task<bool> TryReplaceAsync<T>(
        string stateName, GrainId grain, GrainState<T> theirs, GrainState<T> ours, CancellationToken cancellationToken)
    {
        try
        {
            theirs.State = ours.State;
            if (ours.RecordExists) await Storage.WriteStateAsync(stateName, grain, theirs, cancellationToken);
            else await Storage.ClearStateAsync(stateName, grain, theirs, cancellationToken);
            return true;
        }
        catch (InconsistentStateException)
        {
            return false;
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            throw Failed("write", stateName, grain, e);
        }
    }

    /// <summary>Whether two states are known to be equal.</summary>
    public bool AreEqual<T>(GrainState<T> theirs, GrainState<T> ours)
    {
        if (!theirs.RecordExists || !ours.RecordExists) return theirs.RecordExists == ours.RecordExists;
        try
        {
            return serializer.Serialize(theirs.State).ToMemory().Span.SequenceEqual(serializer.Serialize(ours.State).ToMemory().Span);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return false;
        }
    }

    private QuorleansStorageException Failed(string verb, string stateName, GrainId grain, Exception cause)
    {
        LogFailed(logger, cause, name, verb, stateName, grain);
        return new QuorleansStorageException(ClerkError.Busy, OperationOutcome.DidNotHappen,
            $"The old provider '{name}' could not {verb} state '{stateName}' of {grain}. {cause.GetType().Name}: {cause.Message}");
    }

    [LoggerMessage(333, LogLevel.Warning, "The old provider '{Provider}' could not {Verb} state '{Name}' of {Grain}.")]
    private static partial void LogFailed(ILogger logger, Exception cause, string provider, string verb, string name, GrainId grain);
}
