using System.Runtime.CompilerServices;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Providers.Storage;

/// <summary>Reads and writes serialized states. Every change compares the record's version, and none is left with an unknown outcome if the store can be read.</summary>
/// <remarks>
/// A write without an answer is looked up: the record holds the id of the write that made it. If the store cannot be read either, the caller gets an error, and the
/// id is remembered for its state object. The grain keeps its old ETag in that case, and its next write would conflict with its own earlier one; the id
/// shows that this is no conflict. Parts that a failed write could not delete are remembered as well: the object's next write deletes them, or <see cref="PendingRemovals"/>.
/// </remarks>
internal sealed class StateStore
{
    /// <summary>How often a write is sent, at most. Each attempt may take the Clerk's whole timeout.</summary>
    private const int MaxAttempts = 3;

    /// <summary>How often a large state is read again because a writer replaced it, at most.</summary>
    private const int MaxReads = 20;

    private static readonly TimeSpan MaxCleaning = TimeSpan.FromSeconds(1);

    private readonly IClerk _clerk;
    private readonly StateParts _parts;
    private readonly PendingRemovals _removals = new();
    private readonly int _maxValueBytes;
    private readonly long _maxStateBytes;
    private readonly ConditionalWeakTable<object, Failures> _failures = [];

    // Stands for the id of a deletion. A missing record has the same one.
    private static WriteId Deletion => default;

    // Most processes never have one, and the table has a lock.
    private volatile bool _hasFailures;

    /// <summary>Creates the store.</summary>
    /// <param name="clerk">The store's client.</param>
    /// <param name="limits">The cluster's limits.</param>
    /// <param name="maxStateBytes">Bytes of a serialized state, at most.</param>
    public StateStore(IClerk clerk, KeyValueLimits limits, long maxStateBytes)
    {
        _clerk = clerk;
        _parts = new StateParts(clerk, limits);
        _maxValueBytes = limits.MaxValueBytes;
        _maxStateBytes = Math.Min(maxStateBytes, _parts.MaxStateBytes);
    }

    /// <summary>The provider whose writes these are; null for others, such as the console's.</summary>
    public StateWriter? Writer { get; init; }

    /// <summary>Reads a state.</summary>
    /// <param name="key">Its key.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>The ETag, and the serialized state or null when it does not exist.</returns>
    /// <exception cref="QuorleansStorageException">The store could not be read.</exception>
    public async Task<(StateETag ETag, ReadOnlyMemory<byte>? Content)> ReadAsync(StateKey key, CancellationToken cancellationToken)
    {
        try
        {
            for (int reads = 1; ; reads++)
            {
                GetResult found = await _clerk.GetAsync(key.Record, cancellationToken).ConfigureAwait(false);
                StateRecord record = found.Found ? StateRecord.Decode(key, found.Value) : default;
                ReadOnlyMemory<byte>? content = record.Exists ? record.Content : default(ReadOnlyMemory<byte>?);
                if (record.IsInParts)
                {
                    // Not assigned at once: a null array converts to an empty memory, not to null.
                    byte[]? whole = await _parts.ReadAsync(key, record, cancellationToken).ConfigureAwait(false);
                    content = whole;
                    if (whole is null)
                    {
                        if (reads < MaxReads) continue;
                        throw new QuorleansStorageException(ClerkError.Busy, OperationOutcome.DidNotHappen, $"Cannot read {key}: "
                            + $"parts of it are missing, or other writers replaced it {MaxReads} times in a row. Try again.");
                    }
                }

                _removals.Retry();
                return (new StateETag(found.Version, record.MayHaveParts), content);
            }
        }
        catch (ClerkException e)
        {
            throw new QuorleansStorageException(e.Error, OperationOutcome.DidNotHappen, $"Cannot read {key}: {e.Message}");
        }
    }

    /// <summary>Writes a state, or marks it as cleared.</summary>
    /// <param name="key">Its key.</param>
    /// <param name="holder">The object that holds the state and its ETag in the grain.</param>
    /// <param name="etag">Its ETag.</param>
    /// <param name="content">The serialized state; null to mark it as cleared.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>The new ETag.</returns>
    /// <exception cref="InconsistentStateException">The ETag is not the record's.</exception>
    /// <exception cref="QuorleansStorageException">The store failed.</exception>
    public async Task<StateETag> WriteAsync(StateKey key, object holder, string? etag, ReadOnlyMemory<byte>? content, CancellationToken cancellationToken)
    {
        int length = content?.Length ?? 0;
        if (length > _maxStateBytes)
        {
            string otherRemedy = _maxStateBytes < _parts.MaxStateBytes ? ", or raise MaxStateBytes" : "; MaxStateBytes cannot raise this limit of the store";
            throw new QuorleansStorageException(ClerkError.ValueTooLarge, OperationOutcome.DidNotHappen,
                $"Cannot write {key}: the serialized state has {length} bytes, and the limit is {_maxStateBytes}. Split the state over several grains or state names{otherRemedy}.");
        }

        StateETag expected = Parse(key, etag);
        if (length > _maxValueBytes - StateRecord.Overhead(key)) return await WriteInPartsAsync(key, holder, expected, content.GetValueOrDefault(), cancellationToken).ConfigureAwait(false);

        // The new record says whether it may have parts, and so does the ETag, which must be equal to the one that is read later.
        bool hasParts = (expected.MayHaveParts || HasLeftParts(holder)) && await HasPartsAsync(key, cancellationToken).ConfigureAwait(false);
        WriteId write = WriteId.Next(Writer);
        StateFlags flags = (content is null ? StateFlags.None : StateFlags.Exists) | (hasParts ? StateFlags.MayHaveParts : StateFlags.None);
        byte[] record = StateRecord.Encode(key, flags, write, content.GetValueOrDefault().Span);
        long version = await SettleAsync(key, holder, expected, write, async at =>
        {
            CompareAndSetResult result = await _clerk.CompareAndSetAsync(key.Record, at, record, cancellationToken).ConfigureAwait(false);
            return result.Succeeded ? result.Version : null;
        }, cancellationToken).ConfigureAwait(false);
        if (hasParts) await _parts.CleanAsync(key, version, null, 0, cancellationToken).ConfigureAwait(false);
        return new StateETag(version, hasParts);
    }

    private async Task<StateETag> WriteInPartsAsync(StateKey key, object holder, StateETag expected, ReadOnlyMemory<byte> content, CancellationToken cancellationToken)
    {
        WriteId write = WriteId.Next(Writer);
        long version;
        try
        {
            version = await SettleAsync(key, holder, expected, write, at => _parts.WriteAsync(key, at, write, content, cancellationToken), cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            // The grain's caller is waiting for the error. A later write removes what is left.
            using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            limit.CancelAfter(MaxCleaning);
            bool? isRemoved = await _parts.RemoveAsync(key, write, content.Length, limit.Token).ConfigureAwait(false);
            if (isRemoved != true) FailuresOf(holder).LeftParts = true;
            if (isRemoved == false) _removals.Add(RemovalOf(key, write, content.Length));
            throw;
        }

        await _parts.CleanAsync(key, version, write, content.Length, cancellationToken).ConfigureAwait(false);
        return new StateETag(version, true);
    }

    // A lambda in the method that has the state would keep the whole state in memory.
    private Func<Task<bool>> RemovalOf(StateKey key, WriteId write, int bytes) =>
        async () => await _parts.RemoveAsync(key, write, bytes, CancellationToken.None).ConfigureAwait(false) != false;

    /// <summary>Deletes a state's record. One that is missing already counts as deleted.</summary>
    /// <param name="key">Its key.</param>
    /// <param name="holder">The object that holds the state and its ETag in the grain.</param>
    /// <param name="etag">Its ETag.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <exception cref="InconsistentStateException">The ETag is not the record's.</exception>
    /// <exception cref="QuorleansStorageException">The store failed.</exception>
    public async Task DeleteAsync(StateKey key, object holder, string? etag, CancellationToken cancellationToken)
    {
        StateETag expected = Parse(key, etag);
        bool mayHaveParts = expected.MayHaveParts || HasLeftParts(holder);
        await SettleAsync(key, holder, expected, write: null, async at =>
        {
            Txn delete = Txn.If(When.Version(key.Record, CompareOperator.Equal, at)).Then(Do.Delete(key.Record));
            return (await _clerk.TransactAsync(delete, cancellationToken).ConfigureAwait(false)).Succeeded ? 0 : null;
        }, cancellationToken).ConfigureAwait(false);
        if (!mayHaveParts || await _parts.CleanAsync(key, 0, null, 0, cancellationToken).ConfigureAwait(false)) return;
        FailuresOf(holder).LeftParts = true;
        _removals.Add(() => _parts.CleanAsync(key, CancellationToken.None));
    }

    private async Task<bool> HasPartsAsync(StateKey key, CancellationToken cancellationToken)
    {
        try
        {
            return await _parts.ExistAsync(key, cancellationToken).ConfigureAwait(false);
        }
        catch (ClerkException e)
        {
            throw new QuorleansStorageException(
                e.Error, OperationOutcome.DidNotHappen, $"Cannot write {key}: {e.Message} The state was not written.");
        }
    }

    /// <summary>Sends a change until its outcome is known.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="holder">The object that holds the state and its ETag in the grain.</param>
    /// <param name="etag">The ETag that the record must have.</param>
    /// <param name="write">The id that the change gives the record; null when it deletes the record.</param>
    /// <param name="change">Sends the change for an expected version. Returns the new version, or null when the record has another one.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>The record's new version; 0 when it was deleted.</returns>
    private async Task<long> SettleAsync(
        StateKey key, object holder, StateETag etag, WriteId? write, Func<long, Task<long?>> change, CancellationToken cancellationToken)
    {
        long expected = etag.Version;
        bool isOpen = false;
        try
        {
            for (int attempts = 1; ; attempts++)
            {
                ClerkException? problem = null;
                try
                {
                    if (await change(expected).ConfigureAwait(false) is { } changed) return Settled(holder, changed);
                }
                catch (ClerkException e) when (e.Outcome == OperationOutcome.Unknown)
                {
                    isOpen = true;
                    problem = e;
                }

                GetResult now = await _clerk.GetAsync(key.Record, cancellationToken).ConfigureAwait(false);
                StateRecord record = now.Found ? StateRecord.Decode(key, now.Value) : default;
                if (record.Write == (write ?? Deletion)) return Settled(holder, now.Version);
                if (_failures.TryGetValue(holder, out Failures? own) && own.Unsettled.Contains(record.Write)) expected = now.Version;
                StateETag stored = new(now.Version, record.MayHaveParts);
                if (now.Version != expected) throw Conflict(key, stored, etag, record.Write);
                if (attempts < MaxAttempts) continue;

                // Without a problem, other writers created and deleted the record in between, each time.
                if (problem is null) throw Conflict(key, stored, etag, record.Write);
                throw Failed(key, holder, write, isOpen, problem.Error, problem.Message);
            }
        }
        catch (ClerkException e)
        {
            throw Failed(key, holder, write, isOpen, e.Error, e.Message);
        }
        catch (QuorleansStorageException e) when (isOpen && e.Outcome == OperationOutcome.DidNotHappen)
        {
            // The record cannot be decoded, so it does not tell whether the write took effect before.
            throw Failed(key, holder, write, isOpen, e.Error, e.Message);
        }
        catch (OperationCanceledException)
        {
            Remember(holder, write);
            throw;
        }
    }

    private long Settled(object holder, long version)
    {
        if (_hasFailures) _failures.Remove(holder);
        _removals.Retry();
        return version;
    }

    private void Remember(object holder, WriteId? write) => FailuresOf(holder).Unsettled.Add(write ?? Deletion);

    private bool HasLeftParts(object holder) => _hasFailures && _failures.TryGetValue(holder, out Failures? found) && found.LeftParts;

    private Failures FailuresOf(object holder)
    {
        _hasFailures = true;
        return _failures.GetOrCreateValue(holder);
    }

    private QuorleansStorageException Failed(StateKey key, object holder, WriteId? write, bool isOpen, ClerkError error, string problem)
    {
        if (isOpen) Remember(holder, write);
        (OperationOutcome outcome, string effect) = isOpen
            ? (OperationOutcome.Unknown, "The state may have been written nevertheless.")
            : (OperationOutcome.DidNotHappen, "The state was not written.");
        return new QuorleansStorageException(error, outcome, $"Cannot write {key}: {problem} {effect}");
    }

    private static StateETag Parse(StateKey key, string? etag) =>
        StateETag.TryParse(etag, out StateETag parsed)
            ? parsed
            : throw new InconsistentStateException($"Cannot write {key}: '{etag}' is not an ETag of this provider. Read the state first.", storedEtag: null, etag);

    private InconsistentStateException Conflict(StateKey key, StateETag stored, StateETag expected, WriteId write) => new(
        $"Cannot write {key}: {(expected.Version == 0 ? "it exists already, and was written without an ETag" : "it changed since it was read")}. "
        + (Writer?.Explain(write) ?? "Another activation of the grain wrote it, or an operator did."),
        stored.Text, expected.Text);

    /// <summary>The failed writes of a state object, which its next write has to consider.</summary>
    private sealed class Failures
    {
        /// <summary>The ids of writes whose outcome is unknown.</summary>
        public HashSet<WriteId> Unsettled { get; } = [];

        /// <summary>Whether the store may hold parts that the ETag does not mention.</summary>
        public bool LeftParts { get; set; }
    }
}
