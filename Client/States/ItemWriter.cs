using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Reminders;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;

namespace Quorleans.Client.States;

/// <summary>The effect of an import on one item.</summary>
internal enum ImportOutcome
{
    /// <summary>The store has the source's item in place of none, or of an older copy.</summary>
    Written,

    /// <summary>The store already had the same.</summary>
    Equal,

    /// <summary>The store has another item, or it was deleted there, and that may be newer.</summary>
    Kept,
}

/// <summary>
/// Imports single items. It writes one if the store has never had it, or still has the untouched copy of an older source.
/// </summary>
/// <remarks>The calls cannot be cancelled, so that an interrupted import leaves no state without its <see cref="ImportMark"/>.</remarks>
/// <param name="store">The store.</param>
/// <param name="overwrites">Whether the source's items replace all others.</param>
/// <param name="isOfFile">Whether the source is a file, and not a database.</param>
internal sealed class ItemWriter(GrainStore store, bool overwrites, bool isOfFile)
{
    private const int MaxAttempts = 10;

    /// <summary>The key of an item's record in the store.</summary>
    public static byte[] KeyOf(GrainItem item) =>
        item is StateItem ? item.Scope.StateOf(item.Grain, item.Name).Record : item.Scope.Reminders().Of(item.Grain, item.Name);

    /// <summary>The reason why the store cannot take an item; null if it can.</summary>
    public string? ProblemOf(GrainItem item)
    {
        // The keys of parts and marks are longer than that of the record.
        const int longerKey = 44;
        if (item.Grain.Type.IsDefault) return "its grain type is empty";
        if (KeyOf(item).Length + longerKey > store.Limits.MaxKeyBytes) return "its names are too long for a key of the store";
        if (item is StateItem state)
        {
            if (StateRecord.Overhead(item.Scope.StateOf(item.Grain, item.Name)) + longerKey > store.Limits.MaxValueBytes)
                return "its grain key is longer than a value of the store";
            return state.Content?.Length > store.MaxStateBytes
                ? $"it has {state.Content.Length} bytes; the limit is {store.MaxStateBytes}"
                : null;
        }

        ReminderEntry reminder = ((ReminderItem)item).Entry;
        if (item.Grain.Key.AsSpan().IsEmpty) return "its grain key is empty";
        if (reminder.Period <= TimeSpan.Zero) return $"its period is {reminder.Period}; it must be longer than zero";
        return ReminderRow.Encode(reminder).Length > store.Limits.MaxValueBytes ? "its names are longer than a value of the store" : null;
    }

    /// <summary>Imports an item.</summary>
    public async Task<ImportOutcome> WriteAsync(GrainItem item)
    {
        for (int attempts = 0; attempts < MaxAttempts; attempts++)
            if (await (item is StateItem state ? TryWriteAsync(state) : TryWriteAsync((ReminderItem)item)) is { } outcome) return outcome;
        throw new ClientException($"the application changed {item.Describe(store.Names)} {MaxAttempts} times while it was being imported");
    }

    // Null if another writer came in between.
    private async Task<ImportOutcome?> TryWriteAsync(StateItem item)
    {
        StateKey key = item.Scope.StateOf(item.Grain, item.Name);
        byte[] markKey = ImportMark.KeyOf(key.Record);
        // The mark comes first: with it in hand, a missing record was deleted and is not merely about to be written.
        ImportMark? mark = ImportMark.Read(await store.Clerk.GetAsync(markKey));
        (StateETag etag, byte[]? stored, bool lacksParts) = await store.ReadToReplaceAsync(key, CancellationToken.None);
        bool isOutdated = mark is { } known
            && known.IsOutdated(item.SourceVersion, isOfFile, await MarkedVersionAsync(key, etag, known), stored);
        bool isEqual = !lacksParts && GrainStore.AreEqual(stored, item.Content);
        ImportOutcome outcome = Decide(etag.Version != 0, isEqual, mark is not null, isOutdated);
        try
        {
            if (outcome == ImportOutcome.Written) etag = await store.WriteAsync(key, etag, item.Content, CancellationToken.None);
        }
        catch (InconsistentStateException)
        {
            return null;
        }

        if (NextMark(outcome, mark, isOutdated, ImportMark.Of(item.SourceVersion, isOfFile, VersionOf(etag), item.Content)) is { } next)
            await store.Clerk.PutAsync(markKey, next.Encode());
        return outcome;
    }

    // Indexing changes a record's version, but not the id of its write.
    private static long VersionOf(StateETag etag) => etag.Write is { } write ? (long)write.Low : etag.Version;

    // The mark may be older than the state's first index.
    private async Task<long> MarkedVersionAsync(StateKey key, StateETag etag, ImportMark mark) =>
        etag.Write is { } write && (await store.States.Planner.ReadSectionsAsync(key, default)).FormerVersionOf(write) == mark.Version
            ? mark.Version
            : VersionOf(etag);

    private async Task<ImportOutcome?> TryWriteAsync(ReminderItem item)
    {
        byte[] key = KeyOf(item), markKey = ImportMark.KeyOf(key), row = ReminderRow.Encode(item.Entry);
        GetResult marked = await store.Clerk.GetAsync(markKey), stored = await store.Clerk.GetAsync(key);
        ImportMark? mark = ImportMark.Read(marked);
        bool isOutdated = stored.Found && mark?.IsOutdated(item.SourceVersion, isOfFile, 0, stored.Value.ToArray()) == true;
        ImportOutcome outcome = Decide(stored.Found, stored.Value.Span.SequenceEqual(row), mark is not null, isOutdated);
        if (NextMark(outcome, mark, isOutdated, ImportMark.Of(item.SourceVersion, isOfFile, 0, row)) is not { } next) return outcome;
        TransactionStep putMark = Do.Put(markKey, next.Encode());
        Txn write = Txn
            .If(When.Version(key, CompareOperator.Equal, stored.Version), When.Version(markKey, CompareOperator.Equal, marked.Version))
            .Then(outcome == ImportOutcome.Written ? [Do.Put(key, row), putMark] : [putMark]);
        return (await store.Clerk.TransactAsync(write)).Succeeded ? outcome : null;
    }

    private ImportOutcome Decide(bool exists, bool isEqual, bool wasSeen, bool isOutdated) =>
        exists && isEqual
            ? ImportOutcome.Equal
            : overwrites || isOutdated || !(exists || wasSeen) ? ImportOutcome.Written : ImportOutcome.Kept;

    private static ImportMark? NextMark(ImportOutcome outcome, ImportMark? mark, bool isOutdated, ImportMark ofCopy) => outcome switch
    {
        ImportOutcome.Written => ofCopy,
        ImportOutcome.Equal when isOutdated => ofCopy,
        // An equal item may be a newer write of the application, too.
        _ when mark is null => ImportMark.Foreign,
        _ => null,
    };
}
