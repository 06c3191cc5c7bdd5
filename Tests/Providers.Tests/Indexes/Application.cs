using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Orleans.Serialization.Serializers;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Storage.Json;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Indexes;

/// <summary>The node of the tests of indexes. They run one after another, because a store has one catalog.</summary>
[CollectionDefinition(nameof(IndexedNode))]
public sealed class IndexedNode : ICollectionFixture<OneNode>;

[GenerateSerializer, Alias("test.User")]
public sealed record User
{
    [Id(0)]
    public string? Mail { get; set; }

    [Id(1)]
    public int Age { get; set; }

    [Id(2)]
    public string[] Tags { get; set; } = [];

    [Id(3)]
    public string? Notes { get; set; }
}

/// <summary>An application with its own states, on a node whose values are small. Its silos do their background work when asked.</summary>
internal sealed class Application(OneNode node)
{
    public const string State = "user";

    public static readonly GrainIndex<User, string> ByMail = new("mail", "user", State, static user => [user.Mail]) { IsUnique = true };
    public static readonly GrainIndex<User, int> ByAge = new("age", "user", State, static user => [user.Age]);
    public static readonly GrainIndex<User, string> ByTag = new("tag", "user", State, static user => user.Tags);

    public OneNode Node => node;

    public StateScope Scope { get; init; } = new(Guid.NewGuid().ToString("N"), "");

    public FakeTimeProvider Time { get; } = new();

    /// <summary>The clock of the silos that start from now on; null for <see cref="Time"/>.</summary>
    public TimeProvider? Clock { get; set; }

    public static GrainId Id(string key) => GrainId.Create("user", key);

    public Silo Start(params GrainIndex[] indexes) => new(this, node.Clerk, new(), indexes);

    public Silo Start(QuorleansGrainStorageOptions options, params GrainIndex[] indexes) => new(this, node.Clerk, options, indexes);

    /// <summary>Starts a silo and builds its indexes.</summary>
    public async Task<Silo> ReadyAsync(params GrainIndex[] indexes)
    {
        Silo silo = Start(indexes);
        await silo.WorkAsync();
        return silo;
    }

    /// <summary>The keys of the store that belong to the application's states.</summary>
    public async Task<string[]> KeysAsync(string prefix = "$") =>
        await node.Clerk.ScanAllAsync(new ScanRequest { Prefix = IndexKeys.Bytes(prefix) }).Select(static item => IndexKeys.Text(item.Key))
            .Where(key => key.Contains(Scope.ServiceId, StringComparison.Ordinal)).ToArrayAsync();
}

/// <summary>The storage provider of one silo.</summary>
internal sealed class Silo
{
    /// <summary>States above this size are in parts.</summary>
    public const int ValueBytes = 2000;

    private readonly IndexKeeper[] _keepers;

    public Silo(Application application, IClerk clerk, QuorleansGrainStorageOptions options, params GrainIndex[] indexes)
    {
        IServiceProvider services = application.Node.Services;
        KeyValueLimits limits = new() { MaxValueBytes = ValueBytes };
        options.GrainStorageSerializer = services.GetRequiredService<StateJsonSerializer>();
        StateStore store = new(clerk, limits, options.MaxStateBytes, application.Clock ?? application.Time);
        Indexes = new StateIndexes(clerk, limits, store, application.Scope, options, indexes)
        {
            FindObstacle = _ => Obstacle, LockTime = Eventually.Timeout,
        };
        IActivatorProvider activators = services.GetRequiredService<IActivatorProvider>();
        Storage = new QuorleansGrainStorage(
            store, Indexes.Keys, Indexes, options.GrainStorageSerializer, activators, options.DeleteStateOnClear);
        States = new GrainStates(services, "Default") { Indexes = Indexes };
        _keepers = Indexes.CreateKeepers();
    }

    public StateIndexes Indexes { get; }

    public IGrainStorage Storage { get; }

    public GrainStates States { get; }

    public IndexObstacle? Obstacle { get; set; }

    public async Task WorkAsync()
    {
        foreach (IndexKeeper keeper in _keepers) await keeper.StepAsync(default);
    }

    public Task CleanAsync() => new IndexCleaner(Indexes).StepAsync(default);

    public CatalogIndex Listed(GrainIndex index) => Indexes.Catalogs.Current.Find(IndexDefinition.Of(Indexes.Keys, index))!;

    public async Task<GrainState<User>> ReadAsync(string key)
    {
        GrainState<User> state = new();
        await Storage.ReadStateAsync(Application.State, Application.Id(key), state);
        return state;
    }

    public Task WriteAsync(string key, GrainState<User> state) => Storage.WriteStateAsync(Application.State, Application.Id(key), state);

    public Task ClearAsync(string key, GrainState<User> state) => Storage.ClearStateAsync(Application.State, Application.Id(key), state);

    /// <summary>Activates a grain, and replaces its state.</summary>
    public async Task<GrainState<User>> PutAsync(string key, User user)
    {
        GrainState<User> state = await ReadAsync(key);
        state.State = user;
        await WriteAsync(key, state);
        return state;
    }

    /// <summary>The keys of the grains with a value, separated by spaces.</summary>
    public async Task<string> FindAsync<TValue>(GrainIndex<User, TValue> index, TValue value) =>
        string.Join(' ', await States.FindAllAsync(index, value).Select(static grain => grain.Key.ToString()).ToArrayAsync());

    /// <summary>The keys of the grains in a range, read in small pages.</summary>
    public async Task<string> FindAsync<TValue>(GrainIndex<User, TValue> index, GrainIndexRange<TValue> range, int limit = 2)
    {
        List<GrainId> found = [];
        string? token = null;
        do
        {
            GrainPage<GrainId> page = await States.FindRangeAsync(index, range, limit, token);
            Assert.True(page.Items.Count == limit || (page.Items.Count < limit && page.Continuation is null));
            found.AddRange(page.Items);
            token = page.Continuation;
        }
        while (token is not null);
        return string.Join(' ', found.Select(static grain => grain.Key.ToString()));
    }
}

/// <summary>A Clerk that lets a test see, delay or fail each call. Thread-safe.</summary>
internal sealed class ObservedClerk(IClerk inner) : IClerk
{
    /// <summary>Called before each call, with the method's name and the first key.</summary>
    public Func<string, string, Task<Loss>> Calling { get; set; } = static (_, _) => Task.FromResult(Loss.None);

    /// <summary>Gets each lost request, so that it can still arrive.</summary>
    public Action<Func<Task>>? Delaying { get; set; }

    /// <summary>Whether leases and keys that expire are refused, as on a full disk.</summary>
    public bool IsDiskFull { get; set; }

    public ShardFunction Shards => inner.Shards;

    public Task<GetResult> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        CallAsync("get", key, () => inner.GetAsync(key, cancellationToken));

    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken = default) =>
        CallAsync("scan", request.From.IsEmpty ? request.Prefix : request.From, () => inner.ScanAsync(request, cancellationToken));

    public Task<long> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        CallAsync("put", key, () => inner.PutAsync(key, value, cancellationToken));

    public Task<long> AppendAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        CallAsync("append", key, () => inner.AppendAsync(key, value, cancellationToken));

    public Task<bool> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        CallAsync("delete", key, () => inner.DeleteAsync(key, cancellationToken));

    public Task<CompareAndSetResult> CompareAndSetAsync(
        ReadOnlyMemory<byte> key, long expectedVersion, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        CallAsync("cas", key, () => inner.CompareAndSetAsync(key, expectedVersion, value, cancellationToken));

    public Task<TxnResult> TransactAsync(Txn transaction, CancellationToken cancellationToken = default)
    {
        IEnumerable<ReadOnlyMemory<byte>> keys = transaction.Compares.ToArray().Select(static compare => compare.Key)
            .Concat(transaction.ThenSteps.ToArray().Select(static step => step.Key));
        string method = keys.DistinctBy(key => Shards.Of(key.Span)).Count() == 1 ? "txn" : "cross-shard-txn";
        return CallAsync(method, transaction.ThenSteps[0].Key, () => inner.TransactAsync(transaction, cancellationToken));
    }

    // Leases are left alone: a lock that is not released would delay the test.
    public Task<TxnStepResult> ExecuteAsync(TransactionStep operation, CancellationToken cancellationToken = default) =>
        IsDiskFull
            ? throw new ClerkException(ClerkError.DiskFull, OperationOutcome.DidNotHappen, "No space.")
            : inner.ExecuteAsync(operation, cancellationToken);

    private async Task<T> CallAsync<T>(string method, ReadOnlyMemory<byte> key, Func<Task<T>> call)
    {
        Loss loss = await Calling(method, IndexKeys.Text(key));
        if (loss == Loss.Request) Delaying?.Invoke(call);
        else
        {
            T result = await call();
            if (loss == Loss.None) return result;
        }

        OperationOutcome outcome = method is "get" or "scan" ? OperationOutcome.DidNotHappen : OperationOutcome.Unknown;
        throw new ClerkException(ClerkError.DeadlineExceeded, outcome, $"The {loss} was lost.");
    }
}
