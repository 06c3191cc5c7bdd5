using System.Runtime.CompilerServices;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Outbox;

namespace Quorleans.Providers.Storage;

/// <summary>Reads and writes serialized states. Every change compares the record's version, and none is left with an unknown outcome if the store can be read.</summary>
/// <remarks>
/// A write without an answer is looked up: the record holds the id of the write that made it. If the store cannot be read either, the caller gets an error, and the
/// id is remembered for its state object. The grain keeps its old ETag in that case, and its next write would conflict with its own earlier one; the id
/// shows that this is no conflict. Parts that a failed write could not delete are remembered as well: the object's next write deletes them, or <see cref="PendingRemovals"/>.
/// <para>Every write keeps all indexes right, also those whose functions the caller does not have: see <see cref="IndexPlanner"/>.
/// An ETag must come from a read or a write, because it shows whether the record is indexed.</para>
/// </remarks>
internal sealed partial class StateStore
{
    /// <summary>How often a large state is read again because a writer replaced it, at most.</summary>
    private const int MaxReads = 20;

    private static readonly TimeSpan MaxCleaning = TimeSpan.FromSeconds(1);

    private readonly StateParts _parts;
    private readonly PendingRemovals _removals = new();
    private readonly int _maxValueBytes;
    private readonly long _maxStateBytes;
    private readonly ConditionalWeakTable<object, Failures> _failures = [];

    // Stands for the id of a deletion. A missing record has the same one.
    private static WriteId Deletion => default;

    // After the store has opened, operations go directly to its Clerk.
    private IClerk Clerk => field is DeferredClerk { Opened: { } opened } ? field = opened : field;

    // Most processes never have one, and the table has a lock.
    private volatile bool _hasFailures;

    /// <summary>Creates the store.</summary>
    /// <param name="clerk">The store's client.</param>
    /// <param name="limits">The cluster's limits.</param>
    /// <param name="maxStateBytes">Bytes of a serialized state, at most.</param>
    /// <param name="time">The clock for the write times of states that expire; null for the system's.</param>
    public StateStore(IClerk clerk, KeyValueLimits limits, long maxStateBytes, TimeProvider? time = null)
    {
        Planner = new IndexPlanner(clerk, time ?? TimeProvider.System);
        Clerk = clerk;
        _parts = new StateParts(clerk, limits);
        _maxValueBytes = limits.MaxValueBytes;
        _maxStateBytes = Math.Min(maxStateBytes, _parts.MaxStateBytes);
    }

    /// <summary>The provider whose writes these are; null for others, such as the console's.</summary>
    public StateWriter? Writer { get; init; }

    /// <summary>Sends the differences of large states; null to send them whole.</summary>
    public StatePatches? Patches { get; init; }

    /// <summary>Fails writes in a test; null in production.</summary>
    public IWriteInterceptor? Interceptor { get; init; }

    /// <summary>The changes of indexes.</summary>
    public IndexPlanner Planner { get; }

    /// <summary>The parts of large states.</summary>
    public StateParts Parts => _parts;

    /// <summary>Bytes of a serialized state, at most.</summary>
    public long MaxStateBytes => _maxStateBytes;

    /// <summary>Whether a serialized state of some bytes is too large for its record.</summary>
    public bool NeedsParts(StateKey key, int bytes) => bytes > _maxValueBytes - StateRecord.Overhead(key);

    /// <summary>Creates the error for a state above <see cref="MaxStateBytes"/>.</summary>
    public QuorleansStorageException TooLarge(StateKey key) => new(ClerkError.ValueTooLarge, OperationOutcome.DidNotHappen,
        $"Cannot write {key}: the serialized state is too large; the limit is {_maxStateBytes} bytes. Split the state over several grains "
        + "or state names"
        + (_maxStateBytes < _parts.MaxStateBytes ? ", or raise MaxStateBytes." : "; MaxStateBytes cannot raise this limit of the store."));

    /// <summary>Reads a state.</summary>
    /// <param name="key">Its key.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>The ETag, and the serialized state or null when it does not exist.</returns>
    /// <exception cref="QuorleansStorageException">The store could not be read.</exception>
    public async Task<(StateETag ETag, ReadOnlyMemory<byte>? Content)> ReadAsync(StateKey key, CancellationToken cancellationToken)
    {
        (StateETag etag, ReadOnlyMemory<byte>? content, _) =
            await ReadAsync(key, acceptsMissingParts: false, cancellationToken).ConfigureAwait(false);
        return (etag, content);
    }

    /// <summary>Reads a state that may lack parts, as after an interrupted restore.</summary>
    /// <param name="key">Its key.</param>
    /// <param name="acceptsMissingParts">Whether such a state is returned without content. Otherwise it is an error.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <exception cref="QuorleansStorageException">The store could not be read.</exception>
    public async ValueTask<(StateETag ETag, ReadOnlyMemory<byte>? Content, bool LacksParts)> ReadAsync(
        StateKey key, bool acceptsMissingParts, CancellationToken cancellationToken)
    {
        try
        {
            for (long reads = 1, incomplete = 0; ; reads++)
            {
                GetResult found = await Clerk.GetAsync(key.Record, cancellationToken).ConfigureAwait(false);
                StateRecord record = found.Found ? StateRecord.Decode(key, found.Value) : default;
                ReadOnlyMemory<byte>? content = record.Exists ? record.Content : default(ReadOnlyMemory<byte>?);
                if (record.IsInParts)
                {
                    // Writers delete only the parts of replaced records, so those of an unchanged one are lost.
                    if (acceptsMissingParts && found.Version == incomplete) return (record.ETag(found.Version), null, true);

                    // Not assigned at once: a null array converts to an empty memory, not to null.
                    byte[]? whole = await _parts.ReadAsync(key, record, cancellationToken).ConfigureAwait(false);
                    content = whole;
                    if (whole is null)
                    {
                        incomplete = found.Version;
                        if (reads < MaxReads) continue;
                        throw new QuorleansStorageException(ClerkError.Busy, OperationOutcome.DidNotHappen, $"Cannot read {key}: "
                            + $"parts of it are missing, or other writers replaced it {MaxReads} times in a row. Try again.");
                    }
                }

                if (record.IsInParts) Patches?.OnRead(key, found.Version, content!.Value, record.Write);
                else Patches?.OnRead(key, found.Version, found.Value, null);
                _removals.Retry();
                return (record.ETag(found.Version), content, false);
            }
        }
        catch (ClerkException e)
        {
            throw new QuorleansStorageException(e.Error, OperationOutcome.DidNotHappen, $"Cannot read {key}: {e.Message}");
        }
    }

    /// <summary>Writes a state without its values in indexes, or marks it as cleared. Silos that declare an index add them later.</summary>
    public Task<StateETag> WriteAsync(
        StateKey key, object holder, string? etag, ReadOnlyMemory<byte>? content, CancellationToken cancellationToken) =>
        WriteAsync(key, holder, etag, content, null, cancellationToken);

    /// <summary>Writes a state, or marks it as cleared.</summary>
    /// <param name="key">Its key.</param>
    /// <param name="holder">The object that holds the state and its ETag in the grain.</param>
    /// <param name="etag">Its ETag.</param>
    /// <param name="content">The serialized state; null to mark it as cleared.</param>
    /// <param name="values">Its values in the indexes that the caller declares.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <param name="mail">The events to commit with it.</param>
    /// <returns>The new ETag.</returns>
    /// <exception cref="InconsistentStateException">The ETag is not the record's.</exception>
    /// <exception cref="QuorleansStorageException">The store failed.</exception>
    /// <exception cref="UniqueIndexException">Another state has one of the values.</exception>
    public Task<StateETag> WriteAsync(
        StateKey key, object holder, string? etag, ReadOnlyMemory<byte>? content, IReadOnlyDictionary<IndexDefinition, string[]>? values,
        CancellationToken cancellationToken, Mail? mail = null)
    {
        if (content?.Length > _maxStateBytes) throw TooLarge(key);
        StateETag expected = Parse(key, etag);
        StateChange change = new(WriteId.Next(Writer), content is not null, values) { Mail = mail, Content = content.GetValueOrDefault() };
        StateFlags flags = content is null ? StateFlags.None : StateFlags.Exists;
        if (IsInParts(key, change)) return WriteInPartsAsync(key, holder, expected, change, cancellationToken);
        return expected.MayHaveParts || HasLeftParts(holder)
            ? ReplacePartsAsync(key, holder, expected, change, flags, cancellationToken)
            : SettleAsync(key, holder, expected, change, flags, cancellationToken);
    }

    private async Task<StateETag> ReplacePartsAsync(
        StateKey key, object holder, StateETag expected, StateChange change, StateFlags flags, CancellationToken cancellationToken)
    {
        // The new record says whether it may have parts, and so does the ETag, which must be equal to the one that is read later.
        bool hasParts = await HasPartsAsync(key, cancellationToken).ConfigureAwait(false);
        if (hasParts) flags |= StateFlags.MayHaveParts;
        StateETag written = await SettleAsync(key, holder, expected, change, flags, cancellationToken).ConfigureAwait(false);
        if (hasParts) await _parts.CleanAsync(key, written.Version, null, 0, cancellationToken).ConfigureAwait(false);
        return written with { MayHaveParts = hasParts };
    }

    private async Task<StateETag> WriteInPartsAsync(
        StateKey key, object holder, StateETag expected, StateChange change, CancellationToken cancellationToken)
    {
        (WriteId write, ReadOnlyMemory<byte> content) = (change.Write.GetValueOrDefault(), change.Content);
        StateETag written;
        try
        {
            written = await SettleAsync(key, holder, expected, change, default, cancellationToken).ConfigureAwait(false);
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

        await _parts.CleanAsync(key, written.Version, write, content.Length, cancellationToken).ConfigureAwait(false);
        return written with { MayHaveParts = true };
    }

    // A lambda in the method that has the state would keep the whole state in memory.
    private Func<Task<bool>> RemovalOf(StateKey key, WriteId write, int bytes) =>
        async () => await _parts.RemoveAsync(key, write, bytes, CancellationToken.None).ConfigureAwait(false) != false;

    /// <summary>Deletes a state's record. One that is missing already counts as deleted, unless the state expires.</summary>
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
        StateFlags flags = StateFlags.Deleted | StateFlags.Indexed | (mayHaveParts ? StateFlags.MayHaveParts : StateFlags.None);
        StateETag left = await SettleAsync(key, holder, expected, change: default, flags, cancellationToken).ConfigureAwait(false);
        if (!mayHaveParts || await _parts.CleanAsync(key, left.Version, null, 0, cancellationToken).ConfigureAwait(false)) return;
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
            throw WriteFailure.Create(e.Error, OperationOutcome.DidNotHappen, $"Cannot write {key}: {e.Message}");
        }
    }

    /// <summary>Sends a change with a plan. Returns the new version, or null when a condition is false.</summary>
    private Task<long?> SendAsync(
        StateKey key, StateChange change, StateFlags flags, WritePlan plan, CancellationToken cancellationToken) =>
        Interceptor is null
            ? SendToStoreAsync(key, change, flags, plan, cancellationToken)
            : InterceptAsync(key, change, flags, plan, cancellationToken);

    // A lambda in SendAsync would cost every write an allocation.
    private Task<long?> InterceptAsync(StateKey key, StateChange change, StateFlags flags, WritePlan plan, CancellationToken token) =>
        Interceptor!.SendAsync(key, () => SendToStoreAsync(key, change, flags, plan, token));

    private Task<long?> SendToStoreAsync(
        StateKey key, StateChange change, StateFlags flags, WritePlan plan, CancellationToken cancellationToken)
    {
        WriteId write = change.Write ?? Deletion;
        if (IsInParts(key, change)) return _parts.WriteAsync(key, plan, write, change.Content, Patches, cancellationToken);
        bool leavesRecord = change.Write is not null || plan.Sections is not null;
        byte[]? record = leavesRecord ? StateRecord.Encode(key, flags | plan.Flags, write, change.Content.Span) : null;
        return record is { Length: >= StatePatches.LeastBytes } && Patches is { } patches
            ? patches.WriteAsync(key, plan, record, cancellationToken)
            : plan.ExecuteAsync(Clerk, key, record, cancellationToken);
    }

    private bool IsInParts(StateKey key, StateChange change) => change.Write is not null && NeedsParts(key, change.Content.Length);

    // The record takes a comparison and a put. A state in parts compares every other part instead of carrying its content.
    private ValueTask<WritePlan> AddMailAsync(StateKey key, StateChange change, WritePlan plan, CancellationToken cancellationToken)
    {
        (bool isInParts, int length) = (IsInParts(key, change), change.Content.Length);
        int operations = 2 + (isInParts ? (length / _maxValueBytes / 2) + 2 : 0);
        long bytes = (operations * (key.Record.Length + 128L)) + StateRecord.Overhead(key) + (isInParts ? 0 : length);
        return change.Mail!.AddToAsync(plan, operations, bytes, cancellationToken);
    }

    private bool HasLeftParts(object holder) => _hasFailures && _failures.TryGetValue(holder, out Failures? found) && found.LeftParts;

    private Failures FailuresOf(object holder)
    {
        _hasFailures = true;
        return _failures.GetOrCreateValue(holder);
    }

    private static StateETag Parse(StateKey key, string? etag) =>
        StateETag.TryParse(etag, out StateETag parsed)
            ? parsed
            : throw new InconsistentStateException($"Cannot write {key}: " + (etag == StateETag.Invalidated
                ? "sending or handling an event has failed, so the state in memory may not match its events."
                : $"'{etag}' is not an ETag of this provider.") + " Read the state first.", storedEtag: null, etag);

    private InconsistentStateException Conflict(StateKey key, StateETag stored, StateETag expected, WriteId write) => new(
        $"Cannot write {key}: it "
        + (expected.Version == 0 ? "exists already, and was written without an ETag. " : "changed since it was read. ")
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
