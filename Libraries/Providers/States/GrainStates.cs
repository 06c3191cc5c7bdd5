using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration.Overrides;
using Orleans.Metadata;
using Orleans.Serialization.Serializers;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers;

/// <summary>
/// Lists and reads the stored states of one grain storage provider, without activating grains. The silo's services have one instance under
/// each provider's name, and that of the default provider also without a key. A client gets them by <c>AddQuorleansGrainStates</c>.
/// Thread-safe.
/// </summary>
/// <remarks>
/// A list is no snapshot: it has every grain that has a state during the whole listing exactly once. Cleared states are left out. The order
/// is that of the store's keys. Every method throws <see cref="QuorleansStorageException"/> if the store or a record cannot be read.
/// </remarks>
public sealed partial class GrainStates
{
    internal const int DefaultLimit = 100, MaxLimit = 10_000;

    /// <summary>The bytes of serialized states after which a page ends.</summary>
    internal const int MaxPageBytes = 16 << 20;

    private readonly IClerk _clerk;
    private readonly StateStore _store;
    private readonly StateScope _scope;
    private readonly StateKeys _keys;
    private readonly StateCatalog _catalog;
    private readonly IGrainStorageSerializer _serializer;
    private readonly IServiceProvider _services;
    private readonly string _provider;

    internal GrainStates(IServiceProvider services, string provider)
    {
        QuorleansGrainStorageOptions options = services.GetRequiredService<IOptionsMonitor<QuorleansGrainStorageOptions>>().Get(provider);
        (_services, _provider) = (services, provider);
        _clerk = services.GetClerk(options.ClerkKey);
        _store = new StateStore(_clerk, services.GetLimits(options.ClerkKey), options.MaxStateBytes, services.GetCalendar());
        _scope = new StateScope(services.GetProviderClusterOptions(provider).Value.ServiceId, options.KeyPrefix);
        Source = (services.GetPlainClerk(options.ClerkKey), _scope);
        _keys = new StateKeys(_scope.ServiceId, _scope.KeyPrefix);
        _catalog = new StateCatalog(RangeReaders.Of(_clerk));
        _serializer = options.GrainStorageSerializer;
        Indexes = services.GetRequiredKeyedService<StateIndexes>(provider);
    }

    /// <summary>The store, and the place of this provider's states in it.</summary>
    internal (IClerk Clerk, StateScope Scope) Source { get; }

    /// <summary>
    /// The type under which Orleans knows a grain class: <c>cart</c> for <c>CartGrain</c>, unless the class names another.
    /// </summary>
    /// <typeparam name="TGrain">The grain's class, not its interface.</typeparam>
    /// <exception cref="ArgumentException">The type is an interface or an abstract class.</exception>
    public GrainType TypeOf<TGrain>() where TGrain : class => typeof(TGrain).IsAbstract
        ? throw new ArgumentException($"{typeof(TGrain)} is no grain class. Name the class that implements it.")
        : _services.GetRequiredService<GrainTypeResolver>().GetGrainType(typeof(TGrain));

    /// <summary>Reads one state. The read is linearizable.</summary>
    /// <param name="grainId">The grain, such as <c>reference.GetGrainId()</c>.</param>
    /// <param name="stateName">The name in <c>[PersistentState]</c>; <c>state</c> for a <c>Grain&lt;T&gt;</c>.</param>
    /// <returns>Null if the state was never written, or is cleared.</returns>
    public async Task<StoredState<T>?> ReadAsync<T>(GrainId grainId, string stateName, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(stateName);
        StateKey key = _keys.Of(grainId, stateName);
        (StateETag etag, ReadOnlyMemory<byte>? content) = await _store.ReadAsync(key, cancellationToken).ConfigureAwait(false);
        return content is { } bytes ? await ParseAsync<T>(grainId, key, bytes, etag, cancellationToken).ConfigureAwait(false) : null;
    }

    /// <summary>Lists one page of the grains of a type that have at least one state. No state is deserialized.</summary>
    /// <param name="type">The grain type; see <see cref="TypeOf{TGrain}"/>. An unknown one has no grains.</param>
    /// <param name="limit">The most grains of the page, 1 to 10,000. Default: 100.</param>
    /// <param name="continuation">The token of the previous page; null for the first.</param>
    /// <exception cref="ArgumentException">The limit is out of range, or the token belongs to another list.</exception>
    public async Task<GrainPage<GrainId>> ListGrainsAsync(
        GrainType type, int limit = DefaultLimit, string? continuation = null, CancellationToken cancellationToken = default)
    {
        List<GrainId> grains = [];
        await foreach (StateEntry entry in Find(type, limit, continuation, cancellationToken).ConfigureAwait(false))
        {
            if (!entry.Record.Exists || (grains.Count > 0 && grains[^1] == entry.Grain)) continue;
            if (grains.Count == limit) return new GrainPage<GrainId>(grains, StateCatalog.TokenOf(entry));
            grains.Add(entry.Grain);
        }

        return new GrainPage<GrainId>(grains, null);
    }

    /// <summary>Reads one page of the states of a grain type.</summary>
    /// <param name="type">The grain type; see <see cref="TypeOf{TGrain}"/>. An unknown one has no grains.</param>
    /// <param name="stateName">The name in <c>[PersistentState]</c>; <c>state</c> for a <c>Grain&lt;T&gt;</c>.</param>
    /// <param name="limit">
    /// The most states of the page, 1 to 10,000. Default: 100. A page also ends after 16 MiB of serialized states.
    /// </param>
    /// <param name="continuation">The token of the previous page; null for the first.</param>
    /// <exception cref="ArgumentException">The limit is out of range, or the token belongs to another list.</exception>
    public async Task<GrainPage<StoredState<T>>> ListAsync<T>(
        GrainType type, string stateName, int limit = DefaultLimit, string? continuation = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(stateName);
        List<StoredState<T>> states = [];
        long bytes = 0;
        await foreach (StateEntry entry in Find(type, limit, continuation, cancellationToken).ConfigureAwait(false))
        {
            if (!entry.Record.Exists || entry.Name != stateName) continue;
            if (states.Count == limit || bytes >= MaxPageBytes) return new GrainPage<StoredState<T>>(states, StateCatalog.TokenOf(entry));
            bytes += entry.Bytes;
            StoredState<T>? state = entry.Record.IsInParts
                ? await ReadAsync<T>(entry.Grain, stateName, cancellationToken).ConfigureAwait(false)
                : await ParseAsync<T>(entry.Grain, entry.Key, entry.Record.Content, entry.ETag, cancellationToken).ConfigureAwait(false);
            if (state is not null) states.Add(state);
        }

        return new GrainPage<StoredState<T>>(states, null);
    }

    /// <summary>Reads all states of a grain type, with one page in memory at a time.</summary>
    /// <param name="type">The grain type; see <see cref="TypeOf{TGrain}"/>. An unknown one has no grains.</param>
    /// <param name="stateName">The name in <c>[PersistentState]</c>; <c>state</c> for a <c>Grain&lt;T&gt;</c>.</param>
    public async IAsyncEnumerable<StoredState<T>> ListAllAsync<T>(
        GrainType type, string stateName, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        string? token = null;
        do
        {
            GrainPage<StoredState<T>> page =
                await ListAsync<T>(type, stateName, RangeReaders.All - 1, token, cancellationToken).ConfigureAwait(false);
            foreach (StoredState<T> state in page.Items) yield return state;
            token = page.Continuation;
        }
        while (token is not null);
    }

    private IAsyncEnumerable<StateEntry> Find(GrainType type, int limit, string? continuation, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(limit, MaxLimit);
        byte[] from = StateCatalog.ReadToken(_scope, type, continuation) ?? throw new ArgumentException(
            $"The token is not one of the list of grain type '{type}'. Pass that of the previous page, or null.", nameof(continuation));
        return _catalog.ListAsync(_scope, type, from, limit + 1, cancellationToken);
    }

    internal async ValueTask<StoredState<T>> ParseAsync<T>(
        GrainId grainId, StateKey key, ReadOnlyMemory<byte> content, StateETag etag, CancellationToken cancellationToken)
    {
        T? state;
        try
        {
            (state, _) = await _serializer.ReadAsync<T>(content, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not (OutOfMemoryException or OperationCanceledException or QuorleansStorageException))
        {
            // The serializer's own exception does not say which of many states it is about.
            throw new QuorleansStorageException(
                ClerkError.Invalid, OperationOutcome.DidNotHappen, $"Cannot read {key} as {typeof(T)}: {e.Message}");
        }

        return new StoredState<T>(
            grainId, state ?? EmptyState.Create<T>(_services.GetRequiredService<IActivatorProvider>()), etag.Text!);
    }
}
