using Quorleans.KeyValue;

namespace Quorleans.Archive;

/// <summary>
/// Replays the families of keys that have patches; see <see cref="ArchivedKeys.FamilyOf"/>. A patch copies from other keys as they were at
/// its moment, so this replay takes the base's items first, and then each change in order. If the items outgrow its memory, it gives up
/// its last families.
/// </summary>
internal sealed class PatchReplay : IStoredKeys
{
    private const int ItemBytes = 192;
    private readonly Dictionary<ReadOnlyMemory<byte>, Dictionary<ReadOnlyMemory<byte>, Change>> _families = new(KeyComparer.Instance);
    private readonly List<ReadOnlyMemory<byte>> _names;
    private readonly long _mostBytes;
    private long _bytes, _revision;

    /// <summary>Begins a replay.</summary>
    /// <param name="keys">A key of each family; at least one.</param>
    /// <param name="mostBytes">The limit of its memory.</param>
    public PatchReplay(IEnumerable<ReadOnlyMemory<byte>> keys, long mostBytes)
    {
        foreach (ReadOnlyMemory<byte> key in keys) _families.TryAdd(ArchivedKeys.FamilyOf(key.Span).ToArray(), new(KeyComparer.Instance));
        (_names, _mostBytes) = ([.. _families.Keys], mostBytes);
        _names.Sort(static (left, right) => left.Span.SequenceCompareTo(right.Span));
    }

    /// <summary>A range with all keys of its families.</summary>
    public KeyRange Range => new(_names[0], ArchivedKeys.RangeOfFamily(_names[^1].Span).To);

    /// <summary>The start of the first family that it has given up; empty if it has all.</summary>
    public ReadOnlyMemory<byte> Rest { get; private set; }

    /// <summary>Takes an item of the base.</summary>
    public void Load(in Change item)
    {
        if (FamilyOf(item.Key.Span) is { } family) Set(family, item with { Value = item.Value.ToArray() });
    }

    /// <summary>Takes the next change. Repetitions, and changes that the base has already, are ignored.</summary>
    public void Apply(in Change change)
    {
        if (change.Revision <= _revision || FamilyOf(change.Key.Span) is not { } family) return;
        _revision = change.Revision;
        bool exists = family.TryGetValue(change.Key, out Change old);
        if (old.Revision >= change.Revision || (change.Kind == ChangeKind.Append && !exists)) return;
        Set(family, change.Kind switch
        {
            ChangeKind.Append => old with { Revision = change.Revision, Value = (byte[])[.. old.Value.Span, .. change.Value.Span] },
            TailRecord.Patch when new ValuePatch(change.Value.Span).TryApply(this, change.Key.Span) is { } value =>
                change with { Kind = ChangeKind.Put, Value = value },
            // A patch from before the base may lack its sources. Its key is then not in the base, so a deletion follows.
            _ => change with { Value = change.Value.ToArray() },
        });
    }

    /// <summary>Returns the item of a key whose last write was a patch, or an append after one.</summary>
    /// <exception cref="ArchiveException">The patch does not fit its sources.</exception>
    public Change ItemOf(ReadOnlyMemory<byte> key) => FamilyOf(key.Span)![key] switch
    {
        { Kind: ChangeKind.Put } item => item,
        var patch => throw new ArchiveException(ArchiveError.Different,
            $"The archive's patch of version {patch.Revision} in shard {patch.Shard} does not fit the "
            + "value before it. Restore an earlier time, or one after the next base."),
    };

    long IStoredKeys.Read(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        Change item = default;
        FamilyOf(key)?.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out item);
        value = item.Value.Span;
        return item.Kind == ChangeKind.Put ? item.Revision : 0;
    }

    long IStoredKeys.Set(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => throw new NotSupportedException();

    bool IStoredKeys.TryAppend(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int maxBytes, out long version) =>
        throw new NotSupportedException();

    bool IStoredKeys.Remove(ReadOnlySpan<byte> key) => throw new NotSupportedException();

    private static long BytesOf(Change item) => ItemBytes + item.Key.Length + item.Value.Length;

    private Dictionary<ReadOnlyMemory<byte>, Change>? FamilyOf(ReadOnlySpan<byte> key) =>
        _families.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(ArchivedKeys.FamilyOf(key), out var family) ? family : null;

    private void Set(Dictionary<ReadOnlyMemory<byte>, Change> family, Change item)
    {
        if (family.Remove(item.Key, out Change old)) _bytes -= BytesOf(old);
        if (item.Kind == ChangeKind.Delete) return;
        byte[] key = item.Key.ToArray();
        _bytes += BytesOf(family[key] = item with { Key = key });
        for (; _bytes > _mostBytes && _names.Count > 1; _names.RemoveAt(_names.Count - 1))
        {
            _families.Remove(Rest = _names[^1], out var dropped);
            _bytes -= dropped!.Values.Sum(BytesOf);
        }
    }
}
