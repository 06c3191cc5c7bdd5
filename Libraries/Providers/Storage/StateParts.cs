using System.Buffers.Binary;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;

namespace Quorleans.Providers.Storage;

/// <summary>Keeps states that are larger than a value of the store: in parts under keys of their own, which a record names.</summary>
/// <remarks>
/// A write stays atomic by this order:
/// <list type="number">
/// <item>Append the write's id to the state's list of parts. A writer that fails later leaves parts which the next writer finds by this list.</item>
/// <item>Put the parts. Their keys hold the write's id, so no reader sees them yet.</item>
/// <item>In one transaction, check that the record has the expected version and that no part is deleted, and put the record.</item>
/// <item>Delete the parts of other writes, while the record is still the one just written. A writer that failed deletes its own.</item>
/// </list>
/// Step 4 may delete parts of a writer that is at step 2. That writer then fails at step 3, appends its id again, and begins again or reports the conflict.
/// <para>Step 3 checks only the even parts and the last one, which leaves room for index entries. The others are put after them. A deletion
/// removes consecutive parts, so it cannot remove an unchecked part without a checked neighbour.</para>
/// </remarks>
internal sealed class StateParts
{
    private const int EntryBytes = WriteId.Size + sizeof(int);
    private const int MaxParallel = 4;

    /// <summary>How often a failed writer tries to delete its parts, at most. Each write of another activation makes one attempt fail.</summary>
    private const int MaxRemovals = 3;

    // The record's comparison and its put count against the limit, too.
    private const int OtherOperations = 2;
    private readonly IClerk _clerk;
    private readonly int _partBytes, _maxOperations;

    /// <summary>Creates the parts' reader and writer.</summary>
    /// <param name="clerk">The store.</param>
    /// <param name="limits">The cluster's limits.</param>
    public StateParts(IClerk clerk, KeyValueLimits limits)
    {
        _clerk = clerk;
        _partBytes = limits.MaxValueBytes;
        _maxOperations = limits.MaxTransactionOperations - OtherOperations;
    }

    /// <summary>Bytes of the largest state that fits: one transaction can delete all of its parts.</summary>
    public long MaxStateBytes => (long)_maxOperations * _partBytes;

    /// <summary>Writes a state in parts.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="plan">The version that its record must have, and the changes of indexes.</param>
    /// <param name="write">The write's id.</param>
    /// <param name="content">The serialized state.</param>
    /// <param name="patches">Makes new parts from the old ones; null to put them.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>The record's new version; null when a condition of the plan is false, or a part was deleted meanwhile.</returns>
    /// <exception cref="ClerkException">The store failed. The outcome is unknown only if the record may have been written.</exception>
    public async Task<long?> WriteAsync(
        StateKey key, WritePlan plan, WriteId write, ReadOnlyMemory<byte> content, StatePatches? patches,
        CancellationToken cancellationToken)
    {
        StateBase? old = patches?.Take(key, plan.Version);
        int misses = old is null ? 0 : old.Misses + 1;
        byte[][] parts = PartKeys(key, write, content.Length);
        ILookup<bool, int> byCheck = Enumerable.Range(0, parts.Length).ToLookup(i => i % 2 == 0 || i == parts.Length - 1);
        IEnumerable<TransactionCompare> exist = byCheck[true].Select(i => When.Version(parts[i], CompareOperator.NotEqual, 0));
        plan = plan with { Compares = [.. plan.Compares, .. exist] };
        if (plan.Compares.Length + plan.Steps.Length > _maxOperations)
        {
            throw new ClerkException(ClerkError.TransactionTooLarge, OperationOutcome.DidNotHappen,
                $"Its {parts.Length} parts and the changes of its indexes do not fit into one transaction. "
                + "Split the state, or index fewer values.");
        }

        try
        {
            await _clerk.AppendAsync(key.PartList, Entry(write, parts.Length), cancellationToken).ConfigureAwait(false);
            StartedWrite.Continue();
            foreach (int[] numbers in (int[][])[[.. byCheck[true]], [.. byCheck[false]]])
                await ForEachAsync(numbers.Length, i => PutAsync(numbers[i]), cancellationToken).ConfigureAwait(false);
        }
        catch (ClerkException e)
        {
            // Only the record decides about the state, so the state is unchanged even if parts were written.
            throw new ClerkException(e.Error, OperationOutcome.DidNotHappen, e.Message);
        }

        byte[] record = StateRecord.EncodeParts(key, write, parts.Length, content.Length, plan.Flags);
        if (await plan.ExecuteAsync(_clerk, key, record, cancellationToken).ConfigureAwait(false) is { } version)
        {
            patches?.Keep(key, new StateBase(version, content, write) { Misses = misses });
            return version;
        }

        if (old is not null) patches!.Keep(key, old);

        // The writer that won may have cleaned while the parts were written, and then the list no longer names all that are left.
        await _clerk.AppendAsync(key.PartList, Entry(write, parts.Length), cancellationToken).ConfigureAwait(false);
        return null;

        async Task PutAsync(int i)
        {
            ReadOnlyMemory<byte> part = content.Slice(i * _partBytes, Math.Min(_partBytes, content.Length - i * _partBytes));
            bool isPatched = old is not null
                && await patches!.TryPatchPartAsync(key, old, parts[i], i, _partBytes, part, cancellationToken).ConfigureAwait(false);
            if (isPatched) misses = 0;
            else await _clerk.PutAsync(parts[i], part, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Reads a state in parts.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="record">Its record.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>The serialized state; null when a part is missing, because another writer has replaced the record.</returns>
    public async Task<byte[]?> ReadAsync(StateKey key, StateRecord record, CancellationToken cancellationToken)
    {
        byte[] content = GC.AllocateUninitializedArray<byte>(checked((int)record.StateBytes));
        int length = 0;

        // Only a few parts are in memory beside the state.
        foreach (int[] numbers in Enumerable.Range(0, record.PartCount).Chunk(MaxParallel))
        {
            IEnumerable<Task<GetResult>> reads = numbers.Select(i => _clerk.GetAsync(key.Part(record.Write, i), cancellationToken));
            foreach (GetResult part in await Task.WhenAll(reads).ConfigureAwait(false))
            {
                if (!part.Found || part.Value.Length > content.Length - length) return null;
                part.Value.CopyTo(content.AsMemory(length));
                length += part.Value.Length;
            }
        }

        return length == content.Length ? content : null;
    }

    /// <summary>Whether the store holds parts of the state, or may still get some from a writer that failed.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    public async Task<bool> ExistAsync(StateKey key, CancellationToken cancellationToken) => (await _clerk.GetAsync(key.PartList, cancellationToken).ConfigureAwait(false)).Found;

    /// <summary>Adds the parts of a write to the state's list, unless it names them. The list may have been lost.</summary>
    public async Task ListAsync(StateKey key, WriteId write, int parts, CancellationToken cancellationToken)
    {
        if (!Names((await _clerk.GetAsync(key.PartList, cancellationToken).ConfigureAwait(false)).Value, write))
            await _clerk.AppendAsync(key.PartList, Entry(write, parts), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Deletes the parts that no record names.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="version">The version of the record that the caller has just written; 0 when it deleted the record.</param>
    /// <param name="keep">The write whose parts the record names, or null.</param>
    /// <param name="bytes">The length of the state that <paramref name="keep"/> wrote.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>Whether all are deleted. If not, the next writer deletes the rest.</returns>
    public Task<bool> CleanAsync(StateKey key, long version, WriteId? keep, int bytes, CancellationToken cancellationToken) =>
        CleanAsync(key, [When.Version(key.Record, CompareOperator.Equal, version)], keep, bytes, cancellationToken);

    /// <summary>Deletes the parts that no record names, while some conditions hold.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="unchanged">The comparison of the record's version, and at most one more.</param>
    /// <param name="keep">The write whose parts the record names, or null.</param>
    /// <param name="bytes">The length of the state that <paramref name="keep"/> wrote.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>Whether all are deleted.</returns>
    public async Task<bool> CleanAsync(
        StateKey key, TransactionCompare[] unchanged, WriteId? keep, int bytes, CancellationToken cancellationToken)
    {
        StartedWrite.Continue();
        try
        {
            GetResult list = await _clerk.GetAsync(key.PartList, cancellationToken).ConfigureAwait(false);
            if (keep is { } own && !Names(list.Value, own))
            {
                // Another writer has cleaned while the parts were written. No later writer would find them without the list.
                await _clerk.AppendAsync(key.PartList, Entry(own, PartCount(bytes)), cancellationToken).ConfigureAwait(false);
                list = await _clerk.GetAsync(key.PartList, cancellationToken).ConfigureAwait(false);
            }

            List<byte[]> garbage = [];
            for (ReadOnlyMemory<byte> rest = list.Value; rest.Length >= EntryBytes; rest = rest[EntryBytes..])
            {
                WriteId write = WriteId.Read(rest.Span);
                int count = BinaryPrimitives.ReadInt32LittleEndian(rest.Span[WriteId.Size..]);
                if (write != keep) for (int i = 0; i < count; i++) garbage.Add(key.Part(write, i));
            }

            if (garbage.Count == 0 && (keep is not null || !list.Found)) return true;
            byte[] left = keep is { } kept ? Entry(kept, PartCount(bytes)) : [];
            return await DeletePartsAsync(unchanged, garbage, cancellationToken).ConfigureAwait(false)
                && await ReplaceListAsync(key, unchanged, list.Version, left, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ClerkException or OperationCanceledException)
        {
            // The state itself is written. Its ETag tells the next writer to clean.
            return false;
        }
    }

    /// <summary>Deletes the parts that the current record does not name.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>As for the other overload.</returns>
    public async Task<bool> CleanAsync(StateKey key, CancellationToken cancellationToken)
    {
        try
        {
            GetResult found = await _clerk.GetAsync(key.Record, cancellationToken).ConfigureAwait(false);
            StateRecord record = found.Found ? StateRecord.Decode(key, found.Value) : default;
            return await (record.IsInParts
                ? CleanAsync(key, found.Version, record.Write, checked((int)record.StateBytes), cancellationToken)
                : CleanAsync(key, found.Version, null, 0, cancellationToken)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ClerkException or OperationCanceledException or QuorleansStorageException)
        {
            return false;
        }
    }

    /// <summary>Deletes the parts of a write that failed, unless it took effect after all.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="write">The write's id.</param>
    /// <param name="bytes">The length of the state that it wrote.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>Whether they are deleted; null if the write took effect. Unless they are, the next writer has to clean.</returns>
    public async Task<bool?> RemoveAsync(StateKey key, WriteId write, int bytes, CancellationToken cancellationToken)
    {
        try
        {
            for (int attempts = 0; attempts < MaxRemovals; attempts++)
            {
                GetResult record = await _clerk.GetAsync(key.Record, cancellationToken).ConfigureAwait(false);
                if (record.Found && StateRecord.Decode(key, record.Value).Write == write) return null;
                GetResult list = await _clerk.GetAsync(key.PartList, cancellationToken).ConfigureAwait(false);
                List<byte> kept = [];
                for (ReadOnlyMemory<byte> rest = list.Value; rest.Length >= EntryBytes; rest = rest[EntryBytes..])
                    if (WriteId.Read(rest.Span) != write) kept.AddRange(rest.Span[..EntryBytes]);

                // The write's last transaction may still arrive. It then finds the record changed, or parts missing, and this deletion finds the record changed if it is later.
                TransactionCompare[] unchanged = [When.Version(key.Record, CompareOperator.Equal, record.Version)];
                if (!await DeletePartsAsync(unchanged, PartKeys(key, write, bytes), cancellationToken).ConfigureAwait(false)) continue;

                // A put of an unchanged list would raise its version, and another writer's comparison of that version would fail.
                if (kept.Count == list.Value.Length) return true;
                if (await ReplaceListAsync(key, unchanged, list.Version, [.. kept], cancellationToken).ConfigureAwait(false)) return true;
            }
        }
        catch (Exception e) when (e is ClerkException or OperationCanceledException or QuorleansStorageException)
        {
            // The caller reports the failure of the write.
        }

        return false;
    }

    /// <summary>Deletes parts, if the conditions still hold.</summary>
    private async Task<bool> DeletePartsAsync(
        TransactionCompare[] unchanged, IEnumerable<byte[]> parts, CancellationToken cancellationToken)
    {
        foreach (byte[][] some in parts.Chunk(_maxOperations))
        {
            Txn delete = Txn.If(unchanged).Then([.. some.Select(static part => Do.Delete(part))]);
            if (!(await _clerk.TransactAsync(delete, cancellationToken).ConfigureAwait(false)).Succeeded) return false;
        }

        return true;
    }

    /// <summary>Replaces the list of parts, if the conditions still hold and the list still has the given version.</summary>
    private async Task<bool> ReplaceListAsync(
        StateKey key, TransactionCompare[] unchanged, long listVersion, byte[] list, CancellationToken cancellationToken)
    {
        // Another writer may have appended its id since. The list then stays as it is, and that writer cleans.
        Txn forget = Txn.If([.. unchanged, When.Version(key.PartList, CompareOperator.Equal, listVersion)])
            .Then(list.Length > 0 ? Do.Put(key.PartList, list) : Do.Delete(key.PartList));
        return (await _clerk.TransactAsync(forget, cancellationToken).ConfigureAwait(false)).Succeeded;
    }

    private static bool Names(ReadOnlyMemory<byte> list, WriteId write)
    {
        for (; list.Length >= EntryBytes; list = list[EntryBytes..])
            if (WriteId.Read(list.Span) == write) return true;
        return false;
    }

    private byte[][] PartKeys(StateKey key, WriteId write, int bytes) => [.. Enumerable.Range(0, PartCount(bytes)).Select(i => key.Part(write, i))];

    private int PartCount(int bytes) => (int)(((long)bytes + _partBytes - 1) / _partBytes);

    private static byte[] Entry(WriteId write, int parts)
    {
        byte[] entry = new byte[EntryBytes];
        write.Write(entry);
        BinaryPrimitives.WriteInt32LittleEndian(entry.AsSpan(WriteId.Size), parts);
        return entry;
    }

    // When one call fails, the others end by themselves: a cancelled put may still arrive, after its part was deleted.
    private static Task ForEachAsync(int count, Func<int, Task> body, CancellationToken cancellationToken) => Parallel.ForAsync(
        0, count, new ParallelOptions { MaxDegreeOfParallelism = MaxParallel, CancellationToken = cancellationToken }, (i, _) => new ValueTask(body(i)));
}
