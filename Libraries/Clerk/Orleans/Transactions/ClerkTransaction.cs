using System.Globalization;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>
/// The reads and writes of the code in
/// <see cref="TransactionExtensions.TransactAsync(IClerk, Func{ClerkTransaction, Task}, CancellationToken)"/>. Not thread-safe.
/// </summary>
public sealed class ClerkTransaction
{
    private readonly IClerk _clerk;
    private readonly CancellationToken _cancellationToken;
    private readonly Dictionary<ReadOnlyMemory<byte>, GetResult> _read = new(KeyComparer.Instance);
    private readonly Dictionary<ReadOnlyMemory<byte>, TransactionStep> _written = new(KeyComparer.Instance);
    private readonly Dictionary<ReadOnlyMemory<byte>, GetResult> _snapshot = new(KeyComparer.Instance);

    internal ClerkTransaction(IClerk clerk, CancellationToken cancellationToken) => (_clerk, _cancellationToken) = (clerk, cancellationToken);

    /// <summary>Reads a key, with the transaction's own writes. A repeated read returns the same.</summary>
    /// <returns>The value and its version, or not found. A value that the transaction has written has version 0.</returns>
    /// <exception cref="ClerkException">The read failed.</exception>
    public async Task<GetResult> GetAsync(ReadOnlyMemory<byte> key)
    {
        if (_written.TryGetValue(key, out TransactionStep write)) return new GetResult(write.Kind != OperationKind.Delete, write.Value, 0);
        if (_read.TryGetValue(key, out GetResult known)) return known;
        key = key.ToArray();
        if (!_snapshot.TryGetValue(key, out GetResult result))
            result = await _clerk.GetAsync(key, _cancellationToken).ConfigureAwait(false);
        // Another read of the key may have ended first.
        return _read.TryAdd(key, result) ? result : _read[key];
    }

    /// <summary>Reads a key's value as text.</summary>
    /// <returns>The value, or null if there is none.</returns>
    /// <exception cref="ClerkException">The read failed, or the value is not UTF-8.</exception>
    public async Task<string?> GetStringAsync(string key)
    {
        GetResult result = await GetAsync(ClerkText.Encode(key, nameof(key))).ConfigureAwait(false);
        return result.Found ? ClerkText.Decode(result.Value.Span) : null;
    }

    /// <summary>Reads a number, which is the key's value as decimal text. A missing key counts as 0.</summary>
    /// <exception cref="ClerkException">The read failed.</exception>
    /// <exception cref="FormatException">The value is not a number.</exception>
    public async Task<long> GetNumberAsync(string key) => await GetStringAsync(key).ConfigureAwait(false) is { } text ? long.Parse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture) : 0;

    /// <summary>Sets a key at the end of the transaction.</summary>
    public void Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) => Write(Do.Put(key, value));

    /// <inheritdoc cref="Put(ReadOnlyMemory{byte}, ReadOnlyMemory{byte})"/>
    public void Put(string key, string value) => Put(ClerkText.Encode(key, nameof(key)), ClerkText.Encode(value, nameof(value)));

    /// <summary>Sets a key to a number, as decimal text.</summary>
    public void Put(string key, long value) => Put(key, value.ToString(CultureInfo.InvariantCulture));

    /// <summary>Sets a key that expires, at the end of the transaction.</summary>
    /// <param name="timeToLive">The key is removed after this time: 1 ms to ten years.</param>
    public void Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, TimeSpan timeToLive) => Write(Do.Put(key, value, timeToLive));

    /// <summary>Removes a key at the end of the transaction.</summary>
    public void Delete(ReadOnlyMemory<byte> key) => Write(Do.Delete(key));

    /// <inheritdoc cref="Delete(ReadOnlyMemory{byte})"/>
    public void Delete(string key) => Delete(ClerkText.Encode(key, nameof(key)));

    /// <summary>
    /// Reads the keys of an earlier run that only read, as one snapshot. Read one by one, keys that change often would never be consistent.
    /// </summary>
    /// <param name="earlier">The run whose values were not consistent.</param>
    internal async Task ReadAheadAsync(ClerkTransaction earlier)
    {
        if (earlier._written.Count > 0) return;
        try
        {
            Txn reads = Txn.Of([.. earlier._read.Keys.Select(Do.Get)]);
            TxnResult result = await _clerk.TransactAsync(reads, _cancellationToken).ConfigureAwait(false);
            foreach (TxnStepResult read in result.Steps) _snapshot[read.Key] = new GetResult(read.Found, read.Value, read.Version);
        }
        catch (ClerkException e) when (e.Error == ClerkError.ResultTooLarge)
        {
            // The code reads such values one by one.
        }
    }

    /// <summary>Writes everything, unless a key that was read has changed.</summary>
    /// <returns>False if one has. Then nothing is written.</returns>
    internal async Task<bool> CommitAsync()
    {
        if (_written.Count == 0) return await IsCurrentAsync().ConfigureAwait(false);
        TxnResult result = await _clerk.TransactAsync(Unchanged().Then([.. _written.Values]).WithoutVersions(), _cancellationToken).ConfigureAwait(false);
        return result.Succeeded;
    }

    /// <summary>Whether the values that were read are a consistent snapshot. A single value always is.</summary>
    internal async Task<bool> IsCurrentAsync() =>
        _read.Count < 2 || _read.Keys.All(_snapshot.ContainsKey)
        || (await _clerk.TransactAsync(Unchanged(), _cancellationToken).ConfigureAwait(false)).Succeeded;

    private void Write(TransactionStep step) => _written[step.Key] = step;

    private Txn Unchanged() => Txn.If([.. _read.Select(static read => When.Version(read.Key, CompareOperator.Equal, read.Value.Version))]);
}
