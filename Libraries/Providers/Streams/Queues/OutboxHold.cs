using System.Security.Cryptography;
using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Providers.Streams.Queues;

/// <summary>Commits more outbox entries with a state than one transaction can have.</summary>
/// <remarks>
/// The writer stores the entries ahead, with a hold. The relays leave them alone while the hold exists, and the state's transaction
/// deletes it. An abort first closes the hold, which fails that transaction, then deletes the entries, and the hold last.
/// </remarks>
internal sealed class OutboxHold
{
    private const byte Open = (byte)'o', Closed = (byte)'c';
    private readonly IClerk _clerk;
    private readonly byte[] _key, _tag, _id;

    // The state, and then the prefix of each outbox that has entries, one in a line. Timed entries have a prefix for each time.
    private readonly byte[] _value;

    private OutboxHold(IClerk clerk, ReadOnlyMemory<byte> entry, byte[] id, byte[] value)
    {
        ReadOnlySpan<byte> grain = QueueOutbox.GrainOf(entry).Span;
        (_clerk, _tag, _id, _value) = (clerk, grain[grain.IndexOf((byte)'{')..].ToArray(), id, value);
        _key = [.. KeyFamilies.OutboxHolds.Prefix, .. _tag, (byte)'/', .. id];
    }

    /// <summary>Whether an abort has begun.</summary>
    public bool IsClosed => _value[0] == Closed;

    /// <summary>The condition of the state's transaction. It omits the prefixes, which may be many; a closed hold sorts lower.</summary>
    public TransactionCompare IsOpen => When.Value(_key, CompareOperator.Greater, (byte[])[Open]);

    /// <summary>The operation of the state's transaction.</summary>
    public TransactionStep Commit => Do.Delete(_key);

    /// <summary>Makes a new hold for the entries of one grain.</summary>
    public static OutboxHold For(IClerk clerk, TransactionStep[] entries)
    {
        IEnumerable<string> outboxes =
            entries.Select(static entry => Encoding.ASCII.GetString(entry.Key.Span[..entry.Key.Span.IndexOf((byte)'{')])).Distinct();
        byte[] id = Encoding.ASCII.GetBytes(RandomNumberGenerator.GetHexString(QueueOutbox.RandomDigits));
        return new(clerk, entries[0].Key, id, [Open, .. Encoding.ASCII.GetBytes(string.Join('\n', outboxes))]);
    }

    /// <summary>The key of the hold of an entry that was stored ahead.</summary>
    public static byte[] KeyOf(IClerk clerk, ReadOnlyMemory<byte> entry) =>
        new OutboxHold(clerk, entry, entry[^QueueOutbox.RandomDigits..].ToArray(), [])._key;

    /// <summary>Reads the hold of an entry that was stored ahead.</summary>
    /// <returns>Null if the entry is committed, or was deleted by an abort.</returns>
    public static async Task<OutboxHold?> ReadAsync(IClerk clerk, ReadOnlyMemory<byte> entry, CancellationToken cancellationToken)
    {
        byte[] id = entry[^QueueOutbox.RandomDigits..].ToArray();
        GetResult found = await clerk.GetAsync(KeyOf(clerk, entry), cancellationToken).ConfigureAwait(false);
        return found.Found ? new OutboxHold(clerk, entry, id, found.Value.ToArray()) : null;
    }

    /// <summary>Stores the hold and the entries.</summary>
    /// <exception cref="ClerkException">That failed. The outcome is "did not happen", because only the commit makes them count.</exception>
    public async Task StageAsync(TransactionStep[] entries, KeyValueLimits limits, CancellationToken cancellationToken)
    {
        try
        {
            bool isFirst = true;
            for (int next = 0; next < entries.Length; isFirst = false)
            {
                List<TransactionStep> steps = isFirst ? [Do.Put(_key, _value)] : [];
                long bytes = isFirst ? _value.Length : 0;
                for (; next < entries.Length && steps.Count < limits.MaxTransactionOperations - 1; next++)
                {
                    (ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) = (entries[next].Key, entries[next].Value);
                    if (bytes > 0 && bytes + key.Length + value.Length > limits.MaxTransactionBytes / 2) break;
                    bytes += key.Length + value.Length;
                    steps.Add(Do.Put((byte[])[.. key.Span[..^_id.Length], .. _id], (byte[])[QueueOutbox.HeldFormat, .. value.Span[1..]]));
                }

                Txn put = isFirst ? Txn.Of([.. steps]) : Txn.If(IsOpen).Then([.. steps]);
                if (!(await _clerk.TransactAsync(put, cancellationToken).ConfigureAwait(false)).Succeeded) throw Aborted();
            }
        }
        catch (ClerkException e) when (e.Outcome == OperationOutcome.Unknown)
        {
            throw new ClerkException(e.Error, OperationOutcome.DidNotHappen, e.Message);
        }
    }

    /// <exception cref="ClerkException">The hold is no longer open.</exception>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        if ((await _clerk.GetAsync(_key, cancellationToken).ConfigureAwait(false)).Value.Span is not [Open, ..]) throw Aborted();
    }

    /// <summary>Deletes the entries and the hold, unless they are committed. Several processes may do so at once.</summary>
    public async Task AbortAsync(CancellationToken cancellationToken)
    {
        Txn close = Txn.If(When.Version(_key, CompareOperator.NotEqual, 0)).Then(Do.Put(_key, (byte[])[Closed, .. _value.AsSpan(1)]));
        if (!(await _clerk.TransactAsync(close, cancellationToken).ConfigureAwait(false)).Succeeded) return;
        foreach (string outbox in Encoding.ASCII.GetString(_value.AsSpan(1)).Split('\n'))
        {
            ScanRequest entries = new() { Prefix = (byte[])[.. Encoding.ASCII.GetBytes(outbox), .. _tag] };
            await foreach (ScanItem entry in _clerk.ScanAllAsync(entries, cancellationToken).ConfigureAwait(false))
                if (entry.Key.Span.EndsWith(_id)) await _clerk.DeleteAsync(entry.Key, cancellationToken).ConfigureAwait(false);
        }

        await _clerk.DeleteAsync(_key, cancellationToken).ConfigureAwait(false);
    }

    private static ClerkException Aborted() => new(
        ClerkError.Busy, OperationOutcome.DidNotHappen, "Storing its events took so long that their queue has discarded them. Try again.");
}
