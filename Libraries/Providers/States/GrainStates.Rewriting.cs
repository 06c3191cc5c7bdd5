using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.Providers.Rewriting;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers;

// Stores states in the form of the running build.
public sealed partial class GrainStates
{
    /// <summary>
    /// Reads each state as its grain would, and stores it again if that gives another record. New members get their initial values,
    /// conversions are applied, and retired members are erased. Call it when all silos run the same build.
    /// </summary>
    /// <remarks>
    /// No grain is activated, no concurrent write is lost, and the time until a state expires stays the same. After an interruption, the
    /// next call continues at the stored position, on any silo of the same build.
    /// </remarks>
    /// <param name="grainTypes">The grain types, such as <c>cart</c> for <c>CartGrain</c>; null for all whose class this silo has.</param>
    /// <param name="progress">Gets the counts after every few hundred states; null for none.</param>
    /// <param name="cancellationToken">Interrupts the work.</param>
    /// <exception cref="ArgumentException">This silo has no class for a grain type.</exception>
    /// <exception cref="InvalidOperationException">The caller is an Orleans client.</exception>
    /// <exception cref="QuorleansStorageException">
    /// The store has failed. Or some states cannot be read: all others are then done, and the message has the count and the first one.
    /// </exception>
    public async Task<RewriteProgress> RewriteAsync(
        IEnumerable<string>? grainTypes = null, IProgress<RewriteProgress>? progress = null, CancellationToken cancellationToken = default)
    {
        (StateClasses classes, GrainType[]? types) = (FindClasses(), grainTypes?.Distinct().Select(GrainType.Create).ToArray());
        if (types?.Where(type => type.IsDefault || classes.GrainOf(type) is null).ToArray() is [var unknown, ..])
            throw new ArgumentException($"This silo has no grain type '{unknown}'. See GrainStates.TypeOf.", nameof(grainTypes));
        uint[] providers = [.. _services.GetServices<StateWriter>().Select(static writer => writer.Tag).Distinct()];
        RewriteRun run = new(Indexes, classes, _services.GetRequiredKeyedService<ShapeRecorder>(_provider), providers, progress);
        try
        {
            // The work must not occupy a grain's scheduler.
            return await Task.Run(() => run.RunAsync(types, cancellationToken), cancellationToken).ConfigureAwait(false);
        }
        catch (ClerkException e)
        {
            throw new QuorleansStorageException(e.Error, e.Outcome, $"Cannot rewrite all states: {e.Message} The next call continues.");
        }
    }

    /// <summary>The classes of the running build, which Hot Reload may change.</summary>
    internal StateClasses FindClasses() => Indexes.IsInClient
        ? throw new InvalidOperationException("An Orleans client cannot rewrite states or open them for SQL. Make this call in a silo.")
        : new(_services, _provider);
}
