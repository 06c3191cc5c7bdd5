namespace Quorleans.KeyValue.Runs;

/// <summary>A key's state at a revision: an item, a deletion mark, or an item whose value is unknown.</summary>
internal record KeyFact(byte[] Key, long Version, bool IsMark, byte[]? Value);

/// <summary>The entries of a run that a damaged block has hidden.</summary>
/// <param name="Key">Their lower bound.</param>
/// <param name="End">Their upper bound, exclusive; empty if the index has none.</param>
/// <param name="Run">The run.</param>
/// <param name="Filter">A filter that contains their keys; null if it is damaged, too.</param>
internal sealed record RunHole(byte[] Key, byte[] End, Run Run, byte[]? Filter) : KeyFact(Key, Run.Info.MaxVersion, false, null)
{
    /// <summary>Whether it may have a later state of a key, which is not below its own.</summary>
    public bool MayReplace(KeyFact fact) =>
        Version > fact.Version && (End.Length == 0 || fact.Key.AsSpan().SequenceCompareTo(End) < 0) && Run.Info.Bounds.MayContain(fact.Key)
        && (Filter is null || KeyFilter.MayContain(Filter, KeyFilter.HashOf(fact.Key)));
}

/// <summary>Reads what is left of a run. A damaged block becomes a <see cref="RunHole"/>, and marks the run as damaged.</summary>
internal sealed class RunSalvage : IDisposable
{
    private readonly Run _run;
    private readonly byte[] _from;
    private readonly ReadWindow _blocks, _values;
    private readonly ByteBuffer _key = new();

    private RunSalvage(Run run, byte[] from)
    {
        (_run, _from) = (run, from);
        _blocks = new ReadWindow(run, run.Store.Options.BufferBytes / 4, backward: false);
        _values = new ReadWindow(run, maxBytes: 0, backward: false);
    }

    /// <summary>The entries and holes from a key on, in key order. The caller must own a reference to the run.</summary>
    public static IEnumerable<KeyFact> Read(Run run, byte[] from)
    {
        if (run.Info.Height == 0 || !run.Info.Bounds.MayOverlap(from, [])) yield break;
        using var salvage = new RunSalvage(run, from);
        foreach (KeyFact fact in salvage.Walk(run.Info.Height, run.Root, run.Info.Bounds.First, [], null)) yield return fact;
    }

    public void Dispose()
    {
        _blocks.Dispose();
        _values.Dispose();
    }

    // Level 0 is a data block.
    private IEnumerable<KeyFact> Walk(int level, BlockPointer at, byte[] first, byte[] end, Block? parent)
    {
        BlockKind kind = level == 0 ? BlockKind.Data : BlockKind.Index;
        if (TryRead(level == 0 ? _blocks : _values, at, kind) is not { } content)
        {
            byte[]? filter = level == 0 ? parent!.Value.Filter.ToArray() : null;
            yield return new RunHole(first.AsSpan().SequenceCompareTo(_from) < 0 ? _from : first, end, _run, filter);
            yield break;
        }

        var block = new Block(level == 0 ? content : content.ToArray(), kind);
        for (int i = Math.Max(0, block.Floor(_from)); i < block.Count; i++)
        {
            byte[] key = KeyAt(block, i);
            if (level > 0)
            {
                byte[] next = i + 1 < block.Count ? KeyAt(block, i + 1) : end;
                foreach (KeyFact fact in Walk(level - 1, block.PointerAt(i), key, next, block)) yield return fact;
            }
            else if (key.AsSpan().SequenceCompareTo(_from) >= 0)
            {
                var head = new EntryHead(block.Bytes, block.BodyAt(i));
                byte[]? value = head.IsMark ? null
                    : head.IsLarge ? TryRead(_values, head.ValueBlock, BlockKind.Value)?.ToArray()
                    : block.Bytes.AsSpan(head.RestAt, head.Length).ToArray();
                yield return new KeyFact(key, head.Version, head.IsMark, value);
            }
        }
    }

    private byte[] KeyAt(Block block, int index)
    {
        block.ReadKey(index, _key);
        return _key.Span.ToArray();
    }

    private ArraySegment<byte>? TryRead(ReadWindow window, BlockPointer at, BlockKind kind)
    {
        try
        {
            // A cached block is a good copy.
            return window.Read(at, kind, CacheUse.Peek);
        }
        catch (RunDamagedException e)
        {
            _run.Damage ??= e;
            return null;
        }
    }
}
