using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Providers;
using Orleans.Storage;
using Quorleans.Providers;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Migration;
using Quorleans.Providers.Reminders;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;

namespace Orleans.Hosting;

/// <summary>Moves an application from another provider to Quorleans, and back.</summary>
public static partial class QuorleansMigration
{
    private const int ConcurrentStates = 32, StatesPerReport = 10_000;

    /// <summary>The reminders are compared in ranges of hashes of this size, so that few are in memory at a time.</summary>
    private const uint RangeHashes = 1 << 26;

    /// <summary>Reads states that Quorleans does not have from an old provider, and copies them.</summary>
    /// <param name="options">The options of the new provider.</param>
    /// <param name="provider">The name of the old provider in the same silo. It may be any <see cref="IGrainStorage"/>.</param>
    /// <param name="mirrorWrites">See <see cref="QuorleansGrainStorageOptions.MirrorWrites"/>. Default: false.</param>
    public static void MigrateFrom(this QuorleansGrainStorageOptions options, string provider, bool mirrorWrites = false)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentException.ThrowIfNullOrEmpty(provider);
        (options.MigrateFrom, options.MirrorWrites) = (provider, mirrorWrites);
    }

    /// <summary>
    /// Writes the states of a grain type to the provider that <c>MigrateFrom</c> names, and clears the cleared and expired ones there.
    /// It can be repeated, also while the application runs. The log shows its progress.
    /// </summary>
    /// <param name="services">The services of a running silo.</param>
    /// <param name="grainType">The grain type, such as <c>cart</c> for the class <c>CartGrain</c>.</param>
    /// <param name="stateName">The name in <c>[PersistentState]</c>; <c>state</c> for a <c>Grain&lt;T&gt;</c>.</param>
    /// <param name="provider">The name of the Quorleans provider. Default: the one that the grain's class names for this state.</param>
    /// <param name="cancellationToken">Ends the copying.</param>
    /// <returns>The number of states that the old provider did not have as they are in Quorleans.</returns>
    /// <exception cref="InvalidOperationException">The provider has no <c>MigrateFrom</c>.</exception>
    /// <exception cref="ArgumentException">The provider has no record of this grain type and state name.</exception>
    /// <exception cref="QuorleansStorageException">One of the two providers has failed. Some states may have been copied.</exception>
    public static async Task<long> CopyStatesBackAsync<T>(
        IServiceProvider services, string grainType, string stateName, string provider = ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(grainType);
        ArgumentNullException.ThrowIfNull(stateName);
        if (provider == ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME) provider = FindOwner(services, grainType, stateName) ?? provider;
        if (services.GetKeyedService<RegisteredStorage>(provider)?.Value is not MigratingGrainStorage storage)
            throw new InvalidOperationException(
                $"'{provider}' is no Quorleans provider with MigrateFrom. Set that option to the old provider.");
        StateIndexes store = services.GetRequiredKeyedService<StateIndexes>(provider);
        ILogger logger = services.GetRequiredService<ILogger<MigratingGrainStorage>>();
        GrainType type = GrainType.Create(grainType);
        IAsyncEnumerable<StateEntry> entries = new StateCatalog(RangeReaders.Of(store.Clerk))
            .ListAsync(store.Scope, type, from: [], RangeReaders.All, cancellationToken);
        long seen = 0, written = 0;
        ParallelOptions limits = new() { MaxDegreeOfParallelism = ConcurrentStates, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(entries.Where(entry => entry.Name == stateName), limits, async (entry, token) =>
        {
            if ((await storage.MirrorAsync<T>(stateName, entry.Grain, isChanged: false, token).ConfigureAwait(false)).WasWritten)
                Interlocked.Increment(ref written);
            long done = Interlocked.Increment(ref seen);
            if (done % StatesPerReport == 0) LogStatesCompared(logger, done, stateName, grainType);
        }).ConfigureAwait(false);

        // A misspelled name would otherwise look like an old provider that is up to date.
        if (seen == 0)
        {
            throw new ArgumentException(
                $"The provider '{provider}' has no state '{stateName}' of the grain type '{grainType}'. `grains types` lists the types.");
        }

        LogStatesCopied(logger, seen, stateName, grainType, written, storage.OldName);
        return written;
    }

    /// <summary>
    /// Makes the silo's reminder table, which is another provider's, equal to the reminders in Quorleans. It also removes reminders that
    /// Quorleans does not have, so call it before grains register new ones. It changes nothing if Quorleans has no reminder at all.
    /// </summary>
    /// <param name="services">The services of a running silo. Its <see cref="QuorleansReminderOptions"/> select the reminders.</param>
    /// <param name="cancellationToken">Ends the copying.</param>
    /// <returns>The number of reminders in Quorleans.</returns>
    /// <exception cref="InvalidOperationException">The silo keeps its reminders in Quorleans.</exception>
    /// <exception cref="QuorleansStorageException">The store has failed. The table's own exceptions pass unchanged.</exception>
    public static async Task<long> CopyRemindersBackAsync(IServiceProvider services, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (services.GetService<IReminderTable>() is not { } table || table is QuorleansReminderTable)
            throw new InvalidOperationException(
                "The silo has no reminder service of another provider. Add it, such as UseRedisReminderService.");
        QuorleansReminderOptions options = services.GetRequiredService<IOptions<QuorleansReminderOptions>>().Value;
        StateScope scope = new(services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId, options.KeyPrefix);
        ReminderCatalog catalog = new(RangeReaders.Of(services.GetClerk(options.ClerkKey)));
        long copied = 0;
        ScopeFilter filter = new(scope.ServiceId, scope.KeyPrefix);
        await foreach ((_, ReminderEntry entry) in catalog.ListAsync(filter, null, cancellationToken).ConfigureAwait(false))
        {
            entry.ETag = null;
            if (await table.UpsertRow(entry, cancellationToken).ConfigureAwait(false) is null)
                throw new ReminderException(
                    $"The table refused reminder '{entry.ReminderName}' of {entry.GrainId}. Copy the reminders again.");
            copied++;
        }

        ILogger logger = services.GetRequiredService<ILogger<MigratingGrainStorage>>();
        long removed = copied == 0 ? 0 : await RemoveOthersAsync(table, catalog, filter, cancellationToken).ConfigureAwait(false);
        LogRemindersCopied(logger, copied, scope, removed);
        return copied;
    }

    // Providers with equal prefixes see the same states, so the default one would copy another's states into the wrong old database.
    private static string? FindOwner(IServiceProvider services, string grainType, string stateName)
    {
        if (services.GetService<GrainTypeResolver>() is not { } resolver) return null;
        GrainClasses classes = new(services.GetRequiredService<IOptions<GrainTypeOptions>>(), resolver);
        if (classes.All.GetValueOrDefault(GrainShape.NameOf(GrainType.Create(grainType))) is not { } grain) return null;
        string[] owners = [.. (from state in GrainClasses.StatesOf(grain) where state.Name == stateName select state.Provider).Distinct()];
        return owners is [var only] && services.GetKeyedService<RegisteredStorage>(only)?.Value is MigratingGrainStorage ? only : null;
    }

    private static async Task<long> RemoveOthersAsync(
        IReminderTable table, ReminderCatalog catalog, ScopeFilter filter, CancellationToken cancellationToken)
    {
        long removed = 0;
        uint begin = 0;
        do
        {
            uint end = unchecked(begin + RangeHashes);
            foreach (ReminderEntry row in (await table.ReadRows(begin, end, cancellationToken).ConfigureAwait(false)).Reminders)
            {
                bool isKept = await catalog.ListAsync(filter, row.GrainId, cancellationToken)
                    .AnyAsync(ours => ours.Entry.ReminderName == row.ReminderName, cancellationToken).ConfigureAwait(false);
                if (!isKept && await table.RemoveRow(row.GrainId, row.ReminderName, row.ETag!, cancellationToken).ConfigureAwait(false))
                    removed++;
            }

            begin = end;
        }
        while (begin != 0);
        return removed;
    }

    [LoggerMessage(334, LogLevel.Information, "Compared {Count} states '{Name}' of the grain type '{Type}' with the old provider so far.")]
    private static partial void LogStatesCompared(ILogger logger, long count, string name, string type);

    [LoggerMessage(335, LogLevel.Information, "The old provider has all {Count} states '{Name}' of the grain type '{Type}'. "
        + "{Written} of them were written to '{Provider}'.")]
    private static partial void LogStatesCopied(ILogger logger, long count, string name, string type, long written, string provider);

    [LoggerMessage(
        336, LogLevel.Information, "Copied {Count} reminders of {Scope} to the silo's table, and removed {Removed} others there.")]
    private static partial void LogRemindersCopied(ILogger logger, long count, StateScope scope, long removed);
}
