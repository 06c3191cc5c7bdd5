using System.Runtime.CompilerServices;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Providers.States;

/// <summary>Reads a range of reserved keys in byte order, with bounded memory: from the store, a snapshot or a backup.</summary>
/// <param name="range">The keys.</param>
/// <param name="expected">The number of keys after which the caller probably stops.</param>
/// <param name="cancellationToken">Ends the reading.</param>
internal delegate IAsyncEnumerable<ScanItem> RangeReader(KeyRange range, int expected, CancellationToken cancellationToken);

/// <summary>Creates and uses readers of ranges.</summary>
internal static class RangeReaders
{
    /// <summary>The most keys of one page, and the expectation of a caller that reads everything.</summary>
    public const int All = 2_000;

    /// <summary>The expectation of a caller that reads everything, and also accepts one shard after the other.</summary>
    public const int AllByShard = int.MaxValue;

    private const int Growth = 8;

    public static Comparer<ScanItem> KeyOrder { get; } =
        Comparer<ScanItem>.Create(static (one, other) => one.Key.Span.SequenceCompareTo(other.Key.Span));

    /// <summary>Reads the store as it is when each page is requested.</summary>
    public static RangeReader Of(IClerk clerk) =>
        (range, expected, cancellationToken) => ScanAsync(clerk, range, expected, cancellationToken);

    /// <summary>Reads a snapshot of the store.</summary>
    /// <param name="scan">The snapshot's <see cref="StoreCapture.ScanAsync"/>.</param>
    public static RangeReader Of(Func<CaptureScan, CancellationToken, IAsyncEnumerable<ScanItem>> scan) =>
        (range, expected, cancellationToken) =>
            scan(new CaptureScan { From = range.From, To = range.To, MayGoByShard = expected == AllByShard }, cancellationToken);

    /// <summary>Reads from a few items in memory, which may be in any order.</summary>
    public static RangeReader Of(IEnumerable<ScanItem> items) => (range, _, _) => items.Where(item => range.Contains(item.Key.Span))
        .Order(KeyOrder).ToAsyncEnumerable();

    /// <summary>Finds the scopes that have keys below a root, with one short read for each.</summary>
    /// <exception cref="QuorleansStorageException">The store failed, or a key has no scope.</exception>
    public static async IAsyncEnumerable<StateScope> ScopesAsync(
        this RangeReader read, byte[] root, ScopeFilter filter, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (filter is { ServiceId: { } service, KeyPrefix: { } prefix })
        {
            yield return new StateScope(service, prefix);
            yield break;
        }

        KeyRange rest = KeyRange.OfPrefix(root);
        while (await read(rest, 1, cancellationToken).FirstOrDefaultAsync(cancellationToken).ConfigureAwait(false)
            is { Key.Length: > 0 } first)
        {
            StateScope scope = StateScope.Parse(first.Key.Span, out int length) ?? throw StateEntry.Unreadable(first.Key.Span);
            if (filter.Includes(scope)) yield return scope;
            rest = rest.Behind(first.Key.Span[..length]);
        }
    }

    /// <summary>The rest of a range after all keys with a prefix.</summary>
    public static KeyRange Behind(this KeyRange range, ReadOnlySpan<byte> prefix) => new(KeyRange.OfPrefix(prefix).To, range.To);

    private static async IAsyncEnumerable<ScanItem> ScanAsync(
        IClerk clerk, KeyRange range, int expected, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (range.IsEmpty) yield break;
        ScanRequest request = new() { From = range.From, To = range.To, Limit = Math.Clamp(expected, 1, All) };
        while (true)
        {
            ScanPage page;
            try
            {
                page = await clerk.ScanAsync(request, cancellationToken).ConfigureAwait(false);
            }
            catch (ClerkException e)
            {
                throw new QuorleansStorageException(e.Error, OperationOutcome.DidNotHappen, $"Cannot list grains: {e.Message}");
            }

            foreach (ScanItem item in page.Items) yield return item;
            if (page.Continuation is null) yield break;
            request = request with { Continuation = page.Continuation, Limit = Math.Min(All, request.Limit * Growth) };
        }
    }
}
