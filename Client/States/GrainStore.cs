using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;

namespace Quorleans.Client.States;

/// <summary>The states and reminders of a cluster, as the console reads and writes them.</summary>
internal sealed class GrainStore
{
    /// <summary>Opens them.</summary>
    public GrainStore(ICluster cluster)
    {
        Clerk = cluster.Clerk.ForSystemKeys();
        Limits = KeyValueLimits.Default with { MaxValueBytes = cluster.MaxValueBytes };
        MaxStateBytes = (int)Math.Min(1 << 30, new StateParts(Clerk, Limits).MaxStateBytes);
        States = new StateStore(Clerk, Limits, MaxStateBytes);
        Catalog = new StateCatalog(RangeReaders.Of(Clerk));
    }

    /// <summary>The store, with its reserved keys. States are written only by <see cref="States"/>, which keeps indexes right.</summary>
    public IClerk Clerk { get; }

    /// <summary>The store's limits.</summary>
    public KeyValueLimits Limits { get; }

    /// <summary>Bytes of the largest state that the store takes.</summary>
    public int MaxStateBytes { get; }

    /// <summary>Reads and writes single states.</summary>
    public StateStore States { get; }

    /// <summary>Finds states.</summary>
    public StateCatalog Catalog { get; }

    /// <summary>The names of its grains. A restore adds those that its source knows.</summary>
    public GrainNames Names { get; set; } = GrainNames.None;

    /// <summary>Opens a cluster's states with the names of a service, or for null with those of all.</summary>
    public static async Task<GrainStore> OpenAsync(ICluster cluster, string? service, CancellationToken cancellationToken)
    {
        GrainStore store = new(cluster);
        store.Names = await GrainNames.None.WithAsync(RangeReaders.Of(store.Clerk), service, cancellationToken);
        return store;
    }

    /// <summary>Whether two states are equal. Null stands for a cleared one.</summary>
    public static bool AreEqual(byte[]? one, byte[]? other) =>
        one is null ? other is null : other is not null && one.AsSpan().SequenceEqual(other);

    /// <summary>Reads a state.</summary>
    /// <returns>Its ETag, which is null without a record; and its bytes, which are also null if it is cleared.</returns>
    public async Task<(StateETag ETag, byte[]? Content)> ReadAsync(StateKey key, CancellationToken cancellationToken)
    {
        (StateETag etag, ReadOnlyMemory<byte>? content) = await States.ReadAsync(key, cancellationToken);
        return (etag, content?.ToArray());
    }

    /// <summary>Reads a state as <see cref="ReadAsync"/> does. One that lacks parts has no bytes, so that it can be replaced.</summary>
    public async Task<(StateETag ETag, byte[]? Content, bool LacksParts)> ReadToReplaceAsync(
        StateKey key, CancellationToken cancellationToken)
    {
        (StateETag etag, ReadOnlyMemory<byte>? content, bool lacksParts) =
            await States.ReadAsync(key, acceptsMissingParts: true, cancellationToken);
        return (etag, content?.ToArray(), lacksParts);
    }

    /// <summary>Writes a state, or marks it as cleared, if it still has an ETag.</summary>
    /// <exception cref="Orleans.Storage.InconsistentStateException">It has another one.</exception>
    public Task<StateETag> WriteAsync(StateKey key, StateETag expected, byte[]? content, CancellationToken cancellationToken) =>
        content is null
        ? States.WriteAsync(key, new object(), expected.Text, content: null, cancellationToken)
        : States.WriteAsync(key, new object(), expected.Text, content.AsMemory(), cancellationToken);
}
