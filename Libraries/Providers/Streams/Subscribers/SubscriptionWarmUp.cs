using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Orleans.Providers;
using Orleans.Serialization.Serializers;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Streams.Subscribers;

/// <summary>Reads and writes a state of subscriptions without a store while the silo starts, if a Quorleans provider has them.</summary>
/// <remarks>
/// Orleans writes that state before a stream's first delivery. It is not plain, so the delivery would wait for the JIT to compile most of
/// the provider and of Json.NET. The start does not wait for this work.
/// </remarks>
internal sealed class SubscriptionWarmUp(IServiceProvider services, IServiceCollection registered) : ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly MethodInfo WriteAny =
        typeof(SubscriptionWarmUp).GetMethod(nameof(WriteAsync), BindingFlags.Static | BindingFlags.NonPublic)!;

    private static readonly GrainId Example = GrainId.Create("type", "key");

    // The silos of a process share the compiled code.
    private static int _hasBegun;

    /// <summary>Adds the service to a silo, before its first grain storage provider.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (!services.Any(static service => service.ServiceType == typeof(IndexedProvider)))
            services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider => new SubscriptionWarmUp(provider, services));
    }

    /// <summary>Does the work with a provider of its own, which shares only the serializer's contracts with the silo's.</summary>
    public static Task RunAsync(StateJsonSerializer serializer, GrainClasses grains, IActivatorProvider activators)
    {
        (NoStore clerk, KeyValueLimits limits, StateScope scope) = (new(), KeyValueLimits.Default, new("service", ""));
        ShapeRecorder recorder = new("", new(clerk, limits, scope, TimeProvider.System), grains, serializer.Contracts, NullLogger.Instance);
        QuorleansGrainStorageOptions options = new() { GrainStorageSerializer = serializer.With(() => recorder) };
        StateIndexes indexes = new(clerk, limits, new StateStore(clerk, limits, options.MaxStateBytes), scope, options, []);
        QuorleansGrainStorage storage =
            new(indexes.Store, indexes.Keys, indexes, options.GrainStorageSerializer, activators, deleteOnClear: false);
        object state = OrleansInternals.NewPubSubState(new QualifiedStreamId("provider", StreamId.Create("kind", "key")), Example);
        return (Task)WriteAny.MakeGenericMethod(state.GetType()).Invoke(null, [storage, state])!;
    }

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(SubscriptionWarmUp), ServiceLifecycleStage.RuntimeInitialize, _ => BeginAsync());

    // The write comes first, so that the caller's thread serializes the state.
    private static async Task WriteAsync<T>(QuorleansGrainStorage storage, T state)
    {
        GrainState<T> holder = new(state);
        await storage.WriteStateAsync("state", Example, holder).ConfigureAwait(false);
        await storage.ReadStateAsync("state", Example, holder).ConfigureAwait(false);
    }

    // A failure only leaves the work to the first write. The pool has few threads at the start, so the work begins on its own one.
    private Task BeginAsync()
    {
        if (FindSerializer() is not { } serializer || Interlocked.Exchange(ref _hasBegun, 1) != 0) return Task.CompletedTask;
        GrainClasses grains = services.GetRequiredService<GrainClasses>();
        IActivatorProvider activators = services.GetRequiredService<IActivatorProvider>();
        Task.Factory.StartNew(
            () => RunAsync(serializer, grains, activators), default, TaskCreationOptions.LongRunning, TaskScheduler.Default)
            .Unwrap().Ignore();
        return Task.CompletedTask;
    }

    // Orleans keeps subscriptions in the storage with the stream provider's name, or else in PubSubStore.
    private StateJsonSerializer? FindSerializer()
    {
        object?[] streams = [.. registered.Where(static one => one.ServiceType == typeof(IStreamProvider)).Select(one => one.ServiceKey)];
        if (streams.Length == 0) return null;
        var options = services.GetRequiredService<IOptionsMonitor<QuorleansGrainStorageOptions>>();
        return services.GetServices<IndexedProvider>()
            .Where(one => one.Name == ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME || streams.Contains(one.Name))
            .Select(one => options.Get(one.Name).GrainStorageSerializer).OfType<StateJsonSerializer>().FirstOrDefault();
    }

    /// <summary>Finds no key, and encodes and drops each transaction. It answers asynchronously, as a store does.</summary>
    private sealed class NoStore : IClerk
    {
        public async Task<GetResult> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default)
        {
            await Task.Yield();
            return default;
        }

        public async Task<TxnResult> TransactAsync(Txn transaction, CancellationToken cancellationToken = default)
        {
            ClerkOperation encoded = new(transaction);
            await Task.Yield();
            return new(true, [new(OperationKind.Put, encoded.Key, true, 1, default)]);
        }

        public Task<long> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();

        public Task<long> AppendAsync(
            ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();

        public Task<bool> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();

        public Task<CompareAndSetResult> CompareAndSetAsync(
            ReadOnlyMemory<byte> key, long expectedVersion, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();
    }
}
