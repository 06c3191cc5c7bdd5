using System.ComponentModel;
using System.Text;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>
/// Keys that are reserved for the product, such as the records of MapReduce jobs: <c>$NAME/…</c>, where NAME has lower-case letters, digits and
/// hyphens. A Clerk does not write them, and omits them from scans. The product's own code gets a Clerk without these limits from
/// <see cref="ForSystemKeys"/>.
/// </summary>
/// <remarks>
/// Keys such as <c>$5</c> and <c>$PRICE/1</c> are users' keys. Reading a system key is allowed, and a scan whose prefix or first key begins with <c>$</c> shows them.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SystemKeys
{
    private const byte Sign = (byte)'$', End = (byte)'/';

    /// <summary>Whether a key belongs to the product.</summary>
    /// <param name="key">The key.</param>
    public static bool Contains(ReadOnlySpan<byte> key) => NameLength(key) > 0;

    /// <summary>
    /// Returns a Clerk that also writes system keys, and whose scans include them. Only for the product's own code, which must not pass users' keys
    /// to it. It copies no key or value, so they must not change until their operation is complete.
    /// </summary>
    /// <param name="clerk">Any Clerk. One without system keys, such as a test's, is returned unchanged.</param>
    public static IClerk ForSystemKeys(this IClerk clerk) => clerk is ISystemKeyClerk own ? own.Unrestricted : clerk;

    /// <summary>Creates the exception for a refused write to a system key.</summary>
    /// <param name="key">The key.</param>
    internal static ClerkException Refuse(ReadOnlySpan<byte> key) => new(
        ClerkError.KeyReserved, OperationOutcome.DidNotHappen,
        $"Keys that begin with {Encoding.ASCII.GetString(key[..NameLength(key)])} hold the cluster's own records and cannot be written. Choose another key.");

    /// <summary>The first system key that a transaction would write; empty if there is none.</summary>
    internal static ReadOnlyMemory<byte> FirstWritten(Txn transaction)
    {
        if (transaction.IsReadOnly) return default;
        foreach (TransactionStep step in transaction.ThenSteps)
            if (step.Kind != OperationKind.Get && Contains(step.Key.Span)) return step.Key;
        foreach (TransactionStep step in transaction.ElseSteps)
            if (step.Kind != OperationKind.Get && Contains(step.Key.Span)) return step.Key;
        return default;
    }

    /// <summary>Whether a scan requests the keys that begin with <c>$</c>.</summary>
    internal static bool IsAskedFor(ScanRequest request) => request.Prefix.Span is [Sign, ..] || request.From.Span is [Sign, ..];

    /// <summary>Removes the system keys from a page.</summary>
    /// <param name="request">The scan.</param>
    /// <param name="page">A page of it.</param>
    /// <returns>The page. If it ends among the keys of a system name, its continuation skips the rest of them.</returns>
    internal static ScanPage Hide(ScanRequest request, ScanPage page)
    {
        // Keys are sorted, and nearly all pages contain no keys with "$".
        if (page.Items.Count == 0 || page.Items[0].Key.Span[0] > Sign || page.Items[^1].Key.Span[0] < Sign) return page;
        List<ScanItem> items = new(page.Items.Count);
        foreach (ScanItem item in page.Items)
            if (!Contains(item.Key.Span)) items.Add(item);
        ReadOnlySpan<byte> last = page.Items[^1].Key.Span;
        int name = NameLength(last);
        if (page.Continuation is null || name == 0) return new ScanPage(items, page.Continuation);
        // System keys are text, so 0xFF is after all keys of this name.
        return new ScanPage(items, ScanToken.Create(request, [.. last[..name], 0xFF]));
    }

    /// <summary>The length of <c>$NAME/</c>, or 0.</summary>
    internal static int NameLength(ReadOnlySpan<byte> key)
    {
        if (key is not [Sign, >= (byte)'a' and <= (byte)'z', ..]) return 0;
        for (int i = 2; i < key.Length; i++)
        {
            if (key[i] == End) return i + 1;
            if (key[i] is not ((>= (byte)'a' and <= (byte)'z') or (>= (byte)'0' and <= (byte)'9') or (byte)'-')) return 0;
        }

        return 0;
    }
}

/// <summary>A Clerk that supports system keys.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ISystemKeyClerk
{
    /// <summary>The same Clerk, with its session and batches, but without the limits on system keys.</summary>
    IClerk Unrestricted { get; }
}
