using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Repair;

namespace Quorleans.Client.Backup;

/// <summary>Writes many items, with enough concurrent puts for large batches.</summary>
/// <param name="clerk">The store.</param>
/// <param name="advice">How to continue after an interruption or an error, as a sentence without its full stop.</param>
internal sealed class StoreFiller(IClerk clerk, string advice) : IStoreFiller
{
    private const int MostPuts = 512;
    private const long MostBytes = 16 << 20;
    private readonly Queue<(Task Put, string Key, long Bytes)> _open = new();
    private readonly HashSet<string> _openKeys = new(StringComparer.Ordinal);
    private long _openBytes;
    private long _written;

    /// <summary>Whether an item replaces the value of an existing key. Otherwise such a key is an error, and keeps its value.</summary>
    public bool Replaces { get; init; } = true;

    /// <summary>Calls a function that adds the items, and waits until all are written.</summary>
    /// <param name="addAll">The function, which calls <see cref="AddAsync"/>.</param>
    /// <exception cref="ClientException">An item could not be read or written, or the command was interrupted. If some are written, the message says how many, and how to continue.</exception>
    public async Task FillAsync(Func<Task> addAll)
    {
        try
        {
            await addAll();
            while (_open.Count > 0) await EndOneAsync();
        }
        catch (Exception e)
        {
            // Wait for the open puts. The process ends soon after this exception, which would abort them.
            foreach ((Task put, _, _) in _open)
            {
                await put.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (put.IsCompletedSuccessfully) _written++;
            }

            bool isInterrupted = e is OperationCanceledException || (e is ClientException { InnerException: OperationCanceledException } && _written + _open.Count > 0);
            if (isInterrupted) throw new ClientException($"interrupted; at least {_written} keys are written. {advice}", e);
            if (e is not ClientException || _written == 0) throw;
            throw new ClientException($"{e.Message.TrimEnd('.')}. Keys written: {_written}. {advice}", e);
        }
    }

    /// <summary>Begins to write an item. Waits first if too many puts are in progress.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="timeToLiveMs">The key expires after this time; null: never.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="ClientException">An earlier item could not be written.</exception>
    public async Task AddAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, long? timeToLiveMs, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        long bytes = key.Length + value.Length;
        string name = Convert.ToHexString(key.Span);
        // Puts of one key may overtake each other, and the last one must win.
        while (_openKeys.Contains(name) || _open.Count >= MostPuts || (_open.Count > 0 && _openBytes + bytes > MostBytes)) await EndOneAsync();
        _open.Enqueue((PutAsync(key, value, timeToLiveMs, cancellationToken), name, bytes));
        _openKeys.Add(name);
        _openBytes += bytes;
    }

    private async Task EndOneAsync()
    {
        (Task put, string name, long bytes) = _open.Dequeue();
        _openKeys.Remove(name);
        _openBytes -= bytes;
        await put;
        _written++;
    }

    private async Task PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, long? timeToLiveMs, CancellationToken cancellationToken)
    {
        try
        {
            bool mayReplace = Replaces || KeyFamilies.Of(key.Span).Backup == InBackup.Merged;
            if (!mayReplace) await CreateAsync(key, value, timeToLiveMs, cancellationToken);
            else if (timeToLiveMs is { } lifeMs) await clerk.PutAsync(key, value, TimeSpan.FromMilliseconds(lifeMs), cancellationToken);
            else await clerk.PutAsync(key, value, cancellationToken);
        }
        catch (ClerkException e)
        {
            throw new ClientException($"{TextEscaper.Quote(key.Span)} could not be written: {e.Message}", e);
        }
    }

    private async Task CreateAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, long? lifeMs, CancellationToken cancellationToken)
    {
        bool isCreated;
        if (lifeMs is { } milliseconds)
        {
            Txn put = Txn.If(When.Version(key, CompareOperator.Equal, 0)).Then(Do.Put(key, value, TimeSpan.FromMilliseconds(milliseconds)));
            isCreated = (await clerk.TransactAsync(put, cancellationToken)).Succeeded;
        }
        else
        {
            isCreated = (await clerk.CompareAndSetAsync(key, expectedVersion: 0, value, cancellationToken)).Succeeded;
        }

        if (!isCreated)
            throw new ClientException($"another client has written {TextEscaper.Quote(key.Span)} meanwhile; its value was kept");
    }
}
