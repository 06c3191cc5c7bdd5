using System.Globalization;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Repair;

/// <summary>Leaves each state in the lost ranges whole: as it is, as a backup has it, or deleted.</summary>
/// <remarks>The parts of a large state belong to one write, so a backup's parts cannot complete the store's.</remarks>
/// <param name="clerk">A Clerk for system keys.</param>
/// <param name="loss">The lost ranges.</param>
/// <param name="say">Reports a loss.</param>
/// <param name="restored">Gets the key of each state that comes from the backup.</param>
internal sealed class StateRepair(IClerk clerk, StateStore states, ILostRanges loss, Action<string> say, Action<byte[]> restored)
{
    private const string Parts = "/parts/";

    // Keys of records: those that are missing or lack parts, and those whose parts may be garbage.
    private readonly SortedSet<string> _damaged = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Record, WriteId Write), int> _partCounts = [];

    // The backup's large states whose parts are still to come.
    private readonly Dictionary<string, (StateKey Key, StateRecord Record, List<ReadOnlyMemory<byte>> Parts)> _open = [];

    /// <summary>Finds the damaged states. Call it while the indexes exist, because they name states that have vanished.</summary>
    public async Task FindAsync(CancellationToken cancellationToken)
    {
        RangeReader read = RangeReaders.Of(clerk);
        foreach (LostRange range in loss.Ranges)
        {
            KeyRange keys = OfWholeGrains(range).Intersect(KeyRange.OfPrefix(StateScope.StatesRoot));
            if (keys.IsEmpty) continue;
            HashSet<string> records = [];
            await foreach (ScanItem item in read(keys, RangeReaders.All, cancellationToken))
            {
                if (clerk.Shards.Of(item.Key.Span).Value != range.Shard) continue;
                string key = IndexKeys.Text(item.Key);
                if (StateEntry.IsRecord(item.Key.Span))
                {
                    records.Add(key);
                    if (await ReadIfBrokenAsync(item.Key, item.Value, cancellationToken) is not null) _damaged.Add(key);
                }
                else if (ParsePart(key) is var (record, write, number))
                {
                    _partCounts[(record, write)] = number + 1;
                    NoteIfMissing(record);
                }
            }

            await foreach (ScanItem item in read(new(SectionsAt(keys.From), SectionsAt(keys.To)), RangeReaders.All, cancellationToken))
                NoteIfMissing(IndexKeys.RecordOfSections(IndexKeys.Text(item.Key)));

            void NoteIfMissing(string record)
            {
                byte[] key = IndexKeys.Bytes(record);
                if (clerk.Shards.Of(key).Value == range.Shard && !records.Contains(record) && loss.Covers(key)) _damaged.Add(record);
            }
        }

        // A later command with a backup must restore the states that this one deletes.
        await loss.AddKeysAsync([.. _damaged.Select(IndexKeys.Bytes).Where(key => !loss.Covers(key))], cancellationToken);
    }

    /// <summary>Sees each item of a backup, in order, and restores large and damaged states.</summary>
    /// <returns>False if the item is to be restored as any other key.</returns>
    public async ValueTask<bool> TryTakeAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken)
    {
        if (!key.Span.StartsWith(StateScope.StatesRoot)) return false;
        if (StateEntry.IsRecord(key.Span))
        {
            if (!loss.Covers(key.Span) || Decode(key, value) is not var (state, record)) return false;
            if (record.IsInParts) _open[state.ToString()] = (state, record, []);
            else if (!_damaged.Contains(state.ToString())) return false;
            else await RestoreAsync(state, record.Exists ? record.Content.ToArray() : null, cancellationToken);
        }
        else if (_open.Count > 0 && ParsePart(IndexKeys.Text(key)) is var (name, write, _)
            && _open.TryGetValue(name, out var large) && large.Record.Write == write)
        {
            large.Parts.Add(value);
            if (large.Parts.Count < large.Record.PartCount) return true;
            _open.Remove(name);
            using MemoryStream content = new(checked((int)large.Record.StateBytes));
            foreach (ReadOnlyMemory<byte> part in large.Parts) content.Write(part.Span);
            await RestoreAsync(large.Key, content.GetBuffer(), cancellationToken);
        }

        return true;
    }

    /// <summary>Deletes the states that still lack parts, and the parts that belong to no state.</summary>
    public async Task CompleteAsync(CancellationToken cancellationToken)
    {
        foreach (string record in _damaged)
        {
            GetResult found = await clerk.GetAsync(record, cancellationToken);
            if (found.Found)
            {
                if (await ReadIfBrokenAsync(IndexKeys.Bytes(record), found.Value, cancellationToken) is not var (key, etag)) continue;
                if (!await TryAsync(states.DeleteAsync(key, new object(), etag.Text, cancellationToken))) continue;
            }

            say($"lost the state {record}");
        }

        foreach (var writes in _partCounts.GroupBy(static one => one.Key.Record))
        {
            GetResult found = await clerk.GetAsync(writes.Key, cancellationToken);
            StateKey key = new(IndexKeys.Bytes(writes.Key), StateRecord.IdentityOf(found.Value.Span));
            if (!loss.Covers(key.Record) && !loss.Covers(key.PartList)) continue;
            foreach (var write in writes) await states.Parts.ListAsync(key, write.Key.Write, write.Value, cancellationToken);
            await states.Parts.CleanAsync(key, cancellationToken);
        }
    }

    // A range may begin and end among the keys of one state.
    private static KeyRange OfWholeGrains(LostRange range)
    {
        (int first, int last) = (Array.IndexOf(range.From, (byte)'}'), Array.IndexOf(range.To, (byte)'}'));
        return new(first < 0 ? range.From : range.From[..first], last < 0 ? range.To : KeyRange.OfPrefix(range.To.AsSpan(..(last + 1))).To);
    }

    private static byte[] SectionsAt(ReadOnlyMemory<byte> bound) => bound.Span.StartsWith(StateScope.StatesRoot)
        ? [.. IndexKeys.Bytes(IndexKeys.AllSections), .. bound.Span[StateScope.StatesRoot.Length..]]
        : IndexKeys.Bytes(IndexKeys.After(IndexKeys.AllSections));

    private static (string Record, WriteId Write, int Number)? ParsePart(string key) =>
        key.LastIndexOf(Parts, StringComparison.Ordinal) is > 0 and int at && key[(at + Parts.Length)..].Split('/') is [var id, var digits]
        && WriteId.TryParse(id, out WriteId write)
        && int.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out int number)
            ? (key[..at], write, number)
            : null;

    // Null for a record of a newer version.
    private static (StateKey Key, StateRecord Record)? Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value)
    {
        StateKey state = new(key.ToArray(), StateRecord.IdentityOf(value.Span));
        try
        {
            return (state, StateRecord.Decode(state, value));
        }
        catch (QuorleansStorageException)
        {
            return null;
        }
    }

    // False if the grain has written its state meanwhile.
    private static async Task<bool> TryAsync(Task write)
    {
        try
        {
            await write;
            return true;
        }
        catch (InconsistentStateException)
        {
            return false;
        }
    }

    // Null unless the state lacks parts.
    private async ValueTask<(StateKey Key, StateETag ETag)?> ReadIfBrokenAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken)
    {
        if (Decode(key, value) is not (var state, { IsInParts: true })) return null;
        (StateETag etag, _, bool lacksParts) = await states.ReadAsync(state, acceptsMissingParts: true, cancellationToken);
        return lacksParts ? (state, etag) : null;
    }

    private async Task RestoreAsync(StateKey key, byte[]? content, CancellationToken cancellationToken)
    {
        GetResult found = await clerk.GetAsync(key.Record, cancellationToken);
        StateETag? etag = found.Found ? (await ReadIfBrokenAsync(key.Record, found.Value, cancellationToken))?.ETag : default(StateETag);
        if (etag is not { } expected) return;

        // A null array would convert to an empty state instead of a cleared one.
        ReadOnlyMemory<byte>? state = null;
        if (content is not null) state = content;
        if (await TryAsync(states.WriteAsync(key, new object(), expected.Text, state, cancellationToken))) restored(key.Record);
    }
}
