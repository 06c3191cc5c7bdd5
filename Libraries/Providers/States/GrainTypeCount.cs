using Quorleans.Clerk;

namespace Quorleans.Providers.States;

/// <summary>The stored states of one grain type in one scope.</summary>
/// <param name="Service">The ServiceId.</param>
/// <param name="Prefix">The provider's key prefix.</param>
/// <param name="Type">The grain type.</param>
internal sealed record GrainTypeCount(string Service, string Prefix, string Type)
{
    private const int MaxTypes = 100_000;

    /// <summary>The grains that have at least one state.</summary>
    public long Grains { get; private set; }

    /// <summary>The states, without cleared ones.</summary>
    public long States { get; private set; }

    /// <summary>The records that cleared states have left.</summary>
    public long Cleared { get; private set; }

    /// <summary>Bytes of the serialized states.</summary>
    public long Bytes { get; private set; }

    /// <summary>Counts by reading every record once.</summary>
    /// <param name="catalog">The states.</param>
    /// <param name="filter">The scopes.</param>
    /// <param name="progress">Gets the number of records that were read.</param>
    /// <param name="cancellationToken">Ends the counting.</param>
    /// <returns>The types, by service, prefix and name.</returns>
    /// <exception cref="QuorleansStorageException">The store or a record cannot be read.</exception>
    public static async Task<GrainTypeCount[]> CountAsync(
        StateCatalog catalog, ScopeFilter filter, Action<long>? progress, CancellationToken cancellationToken)
    {
        Dictionary<(StateScope, GrainType), GrainTypeCount> counts = [];
        long records = 0;
        await foreach (StateScope scope in catalog.ScopesAsync(filter, cancellationToken).ConfigureAwait(false))
        {
            GrainId counted = default;
            await foreach (StateEntry entry in catalog.ListAsync(scope, cancellationToken).ConfigureAwait(false))
            {
                progress?.Invoke(++records);
                if (!counts.TryGetValue((scope, entry.Grain.Type), out GrainTypeCount? count))
                {
                    if (counts.Count == MaxTypes) throw TooMany();
                    counts[(scope, entry.Grain.Type)] = count = new(scope.ServiceId, scope.KeyPrefix, entry.Grain.Type.ToString() ?? "");
                }

                if (!entry.Record.Exists)
                {
                    count.Cleared++;
                    continue;
                }

                if (entry.Grain != counted) count.Grains++;
                counted = entry.Grain;
                count.States++;
                count.Bytes += entry.Bytes;
            }
        }

        return
        [
            .. counts.Values.OrderBy(static count => count.Service, StringComparer.Ordinal)
                .ThenBy(static count => count.Prefix, StringComparer.Ordinal).ThenBy(static count => count.Type, StringComparer.Ordinal),
        ];
    }

    private static QuorleansStorageException TooMany() => new(ClerkError.Invalid, OperationOutcome.DidNotHappen,
        $"Cannot count more than {MaxTypes} grain types at once. Select a service or a key prefix.");
}
