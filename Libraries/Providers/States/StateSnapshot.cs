using System.Runtime.CompilerServices;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Providers.States;

/// <summary>A state of a <see cref="StateSnapshot"/>.</summary>
/// <param name="Entry">Its names and its record.</param>
/// <param name="Content">The serialized state; empty if it is cleared. It may be a slice of a whole page.</param>
/// <param name="Damage">The reason why it cannot be read, or null.</param>
internal readonly record struct WholeState(StateEntry Entry, ReadOnlyMemory<byte> Content, string? Damage)
{
    /// <exception cref="QuorleansStorageException">It is damaged.</exception>
    public WholeState Checked() =>
        Damage is null ? this : throw new QuorleansStorageException(ClerkError.Invalid, OperationOutcome.DidNotHappen, Damage);
}

/// <summary>Reads whole states in one pass over keys that do not change: those of a capture, a backup or a restore point.</summary>
/// <param name="read">Reads the keys. Only those of one grain must be in order, so it may go shard by shard.</param>
internal sealed class StateSnapshot(RangeReader read)
{
    /// <summary>Whether damaged states are returned. Default: false, they throw <see cref="QuorleansStorageException"/>.</summary>
    public bool ShowsDamaged { get; init; }

    /// <summary>Whether the grains of a capture come in key order, which costs its nodes more. Default: true.</summary>
    public bool IsOrdered { get; init; } = true;

    /// <summary>The serialized state of an entry, from a few items in any order; null if it is cleared.</summary>
    /// <exception cref="QuorleansStorageException">A part is missing.</exception>
    public static byte[]? ContentOf(StateEntry entry, IEnumerable<ScanItem> items)
    {
        if (entry.Record is not { Exists: true, IsInParts: true }) return entry.Record.Exists ? entry.Record.Content.ToArray() : null;
        Parts parts = new(entry);
        foreach (ScanItem item in items.Order(RangeReaders.KeyOrder)) parts.Add(item);
        return parts.Join().Checked().Content.ToArray();
    }

    /// <summary>Reads the states of a grain type, or of all types for null. Cleared states are included.</summary>
    public async IAsyncEnumerable<WholeState> ReadAsync(
        StateScope scope, GrainType? type, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        byte[] root = scope.Below(StateScope.StatesRoot);
        int expected = IsOrdered ? RangeReaders.All : RangeReaders.AllByShard;

        // The state "a-b" and its parts lie between the state "a" and its parts.
        Stack<Parts> open = [];
        foreach (KeyRange range in type is { } one ? StateCatalog.RangesOf(scope, one) : [KeyRange.OfPrefix(root)])
        {
            await foreach (ScanItem item in read(range, expected, cancellationToken).ConfigureAwait(false))
            {
                cancellationToken.ThrowIfCancellationRequested();
                while (open.TryPeek(out Parts? last) && last.EndsBefore(item.Key.Span)) yield return Check(open.Pop().Join());
                if (!StateEntry.IsRecord(item.Key.Span))
                {
                    if (open.TryPeek(out Parts? parts)) parts.Add(item);
                    continue;
                }

                // A damaged record with a hash in its key may be of any type.
                StateEntry entry = StateEntry.ReadAny(scope, root.Length, item);
                if (entry.Record.IsDeleted || (type is { } wanted && entry.Grain.Type != wanted && !entry.Grain.IsDefault)) continue;
                if (entry.Record is { Exists: true, IsInParts: true }) open.Push(new Parts(entry));
                else yield return Check(new WholeState(entry, entry.Record.Content, entry.Damage));
            }

            while (open.Count > 0) yield return Check(open.Pop().Join());
        }
    }

    private WholeState Check(WholeState state) => ShowsDamaged ? state : state.Checked();

    private sealed class Parts(StateEntry entry)
    {
        private readonly KeyRange _keys =
            new(entry.Key.Part(entry.Record.Write, 0), entry.Key.Part(entry.Record.Write, entry.Record.PartCount));

        private byte[]? _content;
        private long _length;

        public bool EndsBefore(ReadOnlySpan<byte> key) => !key.StartsWith(entry.Key.Record) || key.SequenceCompareTo(_keys.To.Span) >= 0;

        public void Add(ScanItem part)
        {
            if (!_keys.Contains(part.Key.Span) || entry.Bytes > Array.MaxLength) return;
            _content ??= GC.AllocateUninitializedArray<byte>((int)entry.Bytes);
            if (_length + part.Value.Length <= _content.Length) part.Value.CopyTo(_content.AsMemory((int)_length));
            _length += part.Value.Length;
        }

        public WholeState Join() => _length == entry.Bytes
            ? new(entry, _content, null)
            : new(entry, default, $"Cannot read {entry.Key}: its parts have {_length} bytes instead of {entry.Bytes}.");
    }
}
