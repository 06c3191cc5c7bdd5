using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>A Clerk whose connection opens later: operations that come earlier wait for it, as long as an operation may take.</summary>
/// <param name="opening">Ends with the Clerk that does the work. The first operation begins it.</param>
/// <param name="timeout">How long an operation waits.</param>
/// <param name="time">The clock.</param>
/// <param name="explain">Returns the reason why the connection is not open yet, and the remedy. Null in a silo, whose start opens the store.</param>
internal sealed class DeferredClerk(Lazy<Task<IClerk>> opening, TimeSpan timeout, TimeProvider time, Func<string>? explain = null)
    : IClerk, ISystemKeyClerk, ICapturingClerk, IKnowsGroups
{
    private IClerk? _unrestricted;

    /// <summary>The Clerk that does the work; null until it is open.</summary>
    public IClerk? Opened => opening.Value is { IsCompletedSuccessfully: true } opened ? opened.Result : null;

    /// <inheritdoc/>
    public IClerk Unrestricted => LazyInitializer.EnsureInitialized(
        ref _unrestricted, () => new DeferredClerk(new Lazy<Task<IClerk>>(async () => (await opening.Value.ConfigureAwait(false)).ForSystemKeys()), timeout, time, explain));

    /// <inheritdoc/>
    public ShardFunction Shards => Opened?.Shards ?? ShardFunction.Default;

    int IKnowsGroups.GroupOf(ShardId shard) => Opened?.GroupOf(shard) ?? 0;

    /// <inheritdoc/>
    public Task<GetResult> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        RunAsync(Keep(key), static (clerk, key, token) => clerk.GetAsync(key, token), cancellationToken);

    /// <inheritdoc/>
    public Task<long> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        RunAsync(
            (key: Keep(key), value: Keep(value)),
            static (clerk, put, token) => clerk.PutAsync(put.key, put.value, token), cancellationToken);

    /// <inheritdoc/>
    public Task<long> AppendAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        RunAsync(
            (key: Keep(key), value: Keep(value)),
            static (clerk, append, token) => clerk.AppendAsync(append.key, append.value, token), cancellationToken);

    /// <inheritdoc/>
    public Task<bool> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        RunAsync(Keep(key), static (clerk, key, token) => clerk.DeleteAsync(key, token), cancellationToken);

    /// <inheritdoc/>
    public Task<CompareAndSetResult> CompareAndSetAsync(
        ReadOnlyMemory<byte> key, long expectedVersion, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        RunAsync(
            (key: Keep(key), expectedVersion, value: Keep(value)),
            static (clerk, set, token) => clerk.CompareAndSetAsync(set.key, set.expectedVersion, set.value, token), cancellationToken);

    /// <inheritdoc/>
    public Task<TxnStepResult> ExecuteAsync(TransactionStep operation, CancellationToken cancellationToken = default) =>
        RunAsync(operation, static (clerk, operation, token) => clerk.ExecuteAsync(operation, token), cancellationToken);

    /// <inheritdoc/>
    public Task<TxnResult> TransactAsync(Txn transaction, CancellationToken cancellationToken = default) =>
        RunAsync(transaction, static (clerk, transaction, token) => clerk.TransactAsync(transaction, token), cancellationToken);

    /// <inheritdoc/>
    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken = default) =>
        RunAsync(request, static (clerk, request, token) => clerk.ScanAsync(request, token), cancellationToken);

    /// <inheritdoc/>
    public IWatch Watch(WatchRequest request) => Opened?.Watch(request) ?? new DeferredWatch(OpenAsync, request);

    /// <inheritdoc/>
    public async Task<StoreCapture> CaptureAsync(CancellationToken cancellationToken = default) =>
        await (await OpenAsync(cancellationToken).ConfigureAwait(false)).CaptureAsync(cancellationToken).ConfigureAwait(false);

    // The caller may reuse its buffer while the operation waits for the connection.
    private ReadOnlyMemory<byte> Keep(ReadOnlyMemory<byte> bytes) => Opened is null ? bytes.ToArray() : bytes;

    // The arguments are passed and not captured, so that an operation of an open Clerk allocates nothing here.
    private Task<T> RunAsync<TState, T>(TState state, Func<IClerk, TState, CancellationToken, Task<T>> run, CancellationToken token) =>
        Opened is { } clerk ? run(clerk, state, token) : WaitAsync(state, run, token);

    private async Task<T> WaitAsync<TState, T>(
        TState state, Func<IClerk, TState, CancellationToken, Task<T>> run, CancellationToken token) =>
        await run(await OpenAsync(token).ConfigureAwait(false), state, token).ConfigureAwait(false);

    private async Task<IClerk> OpenAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await opening.Value.WaitAsync(timeout, time, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new ClerkException(ClerkError.DeadlineExceeded, OperationOutcome.DidNotHappen,
                $"The store was not open within {timeout.TotalSeconds:0.#} s. {explain?.Invoke() ?? "It opens when the silo starts, so a service must not wait for the store before that."}");
        }
    }
}
