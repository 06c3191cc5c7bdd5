using System.Runtime.CompilerServices;
using Quorleans.Providers.States;

namespace Quorleans.Client.States;

/// <summary>Reads whole states and reminders from keys that do not change: those of a snapshot or a backup.</summary>
internal static class GrainSnapshot
{
    private static readonly TimeSpan CaptureTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Runs a function on a consistent snapshot of a cluster.</summary>
    /// <exception cref="ClientException">The snapshot cannot be taken, or its node has dropped it.</exception>
    public static async Task UseAsync(ICluster cluster, Func<RangeReader, Task> use, CancellationToken cancellationToken)
    {
        await using IStoreReader snapshot = await cluster.CaptureAsync(CaptureTimeout, cancellationToken);
        try
        {
            await use(RangeReaders.Of(snapshot.ScanAsync));
        }
        catch (InvalidOperationException e)
        {
            throw new ClientException(e.Message, e);
        }
    }

    /// <summary>Reads the states, also cleared ones, and then the reminders.</summary>
    /// <param name="read">Reads the keys.</param>
    /// <param name="scopes">The scopes.</param>
    /// <param name="type">Only those of this grain type; null for all.</param>
    /// <param name="cancellationToken">Ends the reading.</param>
    public static async IAsyncEnumerable<(GrainItem Item, string? ETag)> ReadAsync(
        RangeReader read, ScopeFilter scopes, GrainType? type, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        StateCatalog catalog = new(read);
        await foreach (StateScope scope in catalog.ScopesAsync(scopes, cancellationToken))
        {
            IAsyncEnumerable<StateEntry> entries = type is { } one
                ? catalog.ListAsync(scope, one, [], RangeReaders.All, cancellationToken)
                : catalog.ListAsync(scope, cancellationToken);
            await foreach (StateEntry entry in entries)
            {
                byte[]? content = await catalog.ReadContentAsync(entry, cancellationToken);
                yield return (new StateItem(scope, entry.Grain, entry.Name, content), entry.ETag.Text);
            }
        }

        await foreach ((StateScope scope, ReminderEntry entry) in
            new ReminderCatalog(read).ListAsync(scopes, grain: null, cancellationToken))
            if (type is null || entry.GrainId.Type == type) yield return (new ReminderItem(scope, entry), entry.ETag);
    }
}
