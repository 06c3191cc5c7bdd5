namespace Quorleans.KeyValue.Store;

/// <summary>
/// Imported keys and values share one array for each leaf, a page, instead of two objects for each item. A hundred thousand items on three replicas in one
/// process would otherwise be six hundred thousand objects. The garbage collector would visit each of them twice while clients wait.
/// </summary>
/// <remarks>
/// A page is never written to, and lives as long as one of its keys or values. An overwritten value gets its own array. If more than half of a page
/// is unused when its leaf is copied, the rest moves to a smaller page. A leaf is copied at its first change after a snapshot or an export.
/// </remarks>
internal static class ItemPages
{
    /// <summary>The size in bytes above which a page gets no more items.</summary>
    public const int EnoughBytes = 16 << 10;

    /// <summary>Pages of at least this size in bytes are allocated pinned, so that the garbage collector does not move them.</summary>
    public const int SettledBytes = 4 << 10;

    /// <summary>Values longer than this have arrays of their own, so that a page is cheap to copy.</summary>
    public const int LongestValue = 1 << 10;

    /// <summary>Replaces pages of which a leaf uses less than half.</summary>
    /// <param name="keys">The leaf's keys.</param>
    /// <param name="items">Their values.</param>
    /// <param name="count">The number of keys.</param>
    public static void Tidy(Slice[] keys, Item[] items, int count)
    {
        int used = 0;
        long held = 0;
        byte[]? page = null;
        for (int i = 0; i < count; i++)
        {
            if (!keys[i].IsPiece) continue;
            // The keys of a page are adjacent in a leaf. A value is in its key's page, or in none.
            if (!ReferenceEquals(page, keys[i].Array)) held += (page = keys[i].Array).Length;
            used += keys[i].Length + (items[i].IsPaged ? items[i].Length : 0);
        }

        if (2L * used < held) Repack(keys, items, count, used);
    }

    private static void Repack(Slice[] keys, Item[] items, int count, int bytes)
    {
        byte[] page = GC.AllocateUninitializedArray<byte>(bytes);
        int position = 0;
        for (int i = 0; i < count; i++)
        {
            if (!keys[i].IsPiece) continue;
            ref Item item = ref items[i];
            keys[i] = Put(page, keys[i].Span, ref position);
            if (!item.IsPaged) continue;
            ReadOnlySpan<byte> value = item.Value;
            (item.Buffer, item.Offset) = (page, position);
            Put(page, value, ref position);
        }
    }

    /// <summary>Copies bytes into a page.</summary>
    public static Slice Put(byte[] page, ReadOnlySpan<byte> bytes, ref int position)
    {
        bytes.CopyTo(page.AsSpan(position));
        var slice = new Slice(page, position, bytes.Length);
        position += bytes.Length;
        return slice;
    }
}
