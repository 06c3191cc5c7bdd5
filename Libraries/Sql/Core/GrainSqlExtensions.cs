using System.Runtime.CompilerServices;
using Quorleans.Clerk;
using Quorleans.Providers;
using Quorleans.Providers.States;

namespace Quorleans.Sql;

/// <summary>Opens grain states for SQL.</summary>
public static class GrainSqlExtensions
{
    private static readonly ConditionalWeakTable<GrainStates, StrongBox<int>> Open = [];

    /// <summary>Copies one consistent snapshot of some grain types into a temporary database. No grain is activated.</summary>
    /// <remarks>Each state is read through its class, so the tables have initial values, conversions and computed properties.</remarks>
    /// <param name="states">The states of a provider.</param>
    /// <param name="grainTypes">The grain types, such as <c>cart</c> for <c>CartGrain</c>. All their states are read.</param>
    /// <param name="options">The limits; null for the defaults.</param>
    /// <param name="cancellationToken">Ends the opening, and removes its files.</param>
    /// <exception cref="ArgumentException">A grain type is unknown, or an option is out of range.</exception>
    /// <exception cref="QuorleansStorageException">A state is unreadable, or too large for the memory. The message names it.</exception>
    /// <exception cref="InvalidOperationException">Too many databases are open, or a node with the snapshot has stopped.</exception>
    /// <exception cref="TimeoutException">The store has no majority.</exception>
    /// <exception cref="IOException">The folder is full, or cannot be written.</exception>
    /// <exception cref="System.Data.Common.DbException">The engine lacks memory or disk space.</exception>
    /// <exception cref="PlatformNotSupportedException">DuckDB has no library for this platform, such as Alpine.</exception>
    public static async Task<GrainDatabase> OpenSqlAsync(
        this GrainStates states, IEnumerable<string> grainTypes, GrainDatabaseOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(states);
        ArgumentNullException.ThrowIfNull(grainTypes);
        options ??= new GrainDatabaseOptions();
        ArgumentOutOfRangeException.ThrowIfLessThan(options.MemoryBytes, GrainDatabaseOptions.LeastMebibytes << 20);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Threads, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.MaxOpen, 1);
        (string[] types, StrongBox<int> open) = ([.. grainTypes], Open.GetOrCreateValue(states));
        try
        {
            if (Interlocked.Increment(ref open.Value) > options.MaxOpen)
                throw new InvalidOperationException("Too many databases are open. Dispose of one, or raise GrainDatabaseOptions.MaxOpen.");

            // The conversion must not occupy a grain's scheduler.
            GrainDatabase database = await Task.Run(() => GrainDatabase.OpenAsync(options, ReadAsync, cancellationToken), cancellationToken)
                .ConfigureAwait(false);
            database.Closed = () => Interlocked.Decrement(ref open.Value);
            return database;
        }
        catch
        {
            Interlocked.Decrement(ref open.Value);
            throw;
        }

        async Task ReadAsync(Spool spool)
        {
            spool.Classes = states.FindClasses();
            await using StoreCapture capture = await states.Source.Clerk.CaptureAsync(cancellationToken);
            await spool.ReadAsync(RangeReaders.Of(capture.ScanAsync), [states.Source.Scope], types, cancellationToken);
            if (Array.Find(types, type => !spool.Has(type)) is { } unknown)
                throw new ArgumentException($"The provider has no grain type '{unknown}'. See GrainStates.TypeOf.", nameof(grainTypes));
        }
    }
}
