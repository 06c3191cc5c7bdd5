namespace Quorleans.Clerk;

/// <summary>Operations on many keys at once.</summary>
public static class CaptureExtensions
{
    private const int AtOnce = 1_000, PortionKeys = 100_000, PortionBytes = 8 << 20;

    /// <summary>Captures a consistent snapshot of all keys of all shards. New writes wait for some milliseconds meanwhile.</summary>
    /// <returns>The capture. Dispose it after use, because the nodes keep old values for it.</returns>
    /// <exception cref="TimeoutException">A group has no leader, or a shard changes hands all the time.</exception>
    /// <exception cref="ShardControllerException">The shard controller does not answer.</exception>
    /// <exception cref="UnauthorizedAccessException">The cluster has users, and this one may not capture the store.</exception>
    /// <exception cref="NotSupportedException">The implementation has no captures.</exception>
    public static Task<StoreCapture> CaptureAsync(this IClerk clerk, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        return clerk is ICapturingClerk own ? own.CaptureAsync(cancellationToken) : throw new NotSupportedException($"{clerk.GetType().Name} has no captures.");
    }

    /// <summary>
    /// Removes all keys of a range that exist when it is called, however many. Other operations continue meanwhile, and may see a part of the keys removed. A key that is written at the
    /// same time may remain or not. After a failure, call it again.
    /// </summary>
    /// <param name="cancellationToken">Stops it; some keys are removed then.</param>
    /// <returns>The number of keys that were removed.</returns>
    /// <exception cref="ClerkException">The keys could not be read, or a removal failed. <see cref="ClerkException.Outcome"/> is unknown if some keys may have been removed.</exception>
    /// <exception cref="NotSupportedException">The implementation has no captures.</exception>
    public static async Task<long> DeleteRangeAsync(this IClerk clerk, CaptureScan range, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        ArgumentNullException.ThrowIfNull(range);
        OperationOutcome outcome = OperationOutcome.DidNotHappen;
        try
        {
            return await clerk.DeleteAllAsync(ReadKeysAsync(range, ScanAsync), cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is TimeoutException or ShardControllerException or UnauthorizedAccessException or InvalidOperationException)
        {
            string removed = outcome == OperationOutcome.Unknown ? "Some keys of the range may have been removed" : "No key of the range was removed";
            throw new ClerkException(e is UnauthorizedAccessException ? ClerkError.Invalid : ClerkError.DeadlineExceeded, outcome, $"{removed}. {e.Message}", e);
        }

        async IAsyncEnumerable<ScanItem> ScanAsync(CaptureScan rest)
        {
            await using StoreCapture capture = await clerk.CaptureAsync(cancellationToken).ConfigureAwait(false);
            outcome = OperationOutcome.Unknown;
            await foreach (ScanItem item in capture.ScanAsync(rest, cancellationToken).ConfigureAwait(false)) yield return item;
        }
    }

    /// <summary>
    /// Reads the keys of a range in portions. Each has its own capture, which ends before its keys are returned. A capture keeps the
    /// nodes' files, so deletions would free no space while it lasts.
    /// </summary>
    /// <param name="range">The keys.</param>
    /// <param name="scan">Takes a capture, scans it, and disposes it with the enumerator.</param>
    /// <param name="portionKeys">The maximum number of keys in a portion.</param>
    internal static async IAsyncEnumerable<ScanItem> ReadKeysAsync(
        CaptureScan range, Func<CaptureScan, IAsyncEnumerable<ScanItem>> scan, int portionKeys = PortionKeys)
    {
        for (CaptureScan? rest = range with { KeysOnly = true }; rest is not null;)
        {
            List<ScanItem> portion = [];
            CaptureScan? next = null;
            long bytes = 0;
            await foreach (ScanItem item in scan(rest).ConfigureAwait(false))
            {
                // A portion that begins at a user's key with "$" would show the reserved keys.
                if (range.ShowsSystemKeys || !SystemKeys.Contains(item.Key.Span)) portion.Add(item);
                bytes += item.Key.Length;
                if (portion.Count < portionKeys && bytes < PortionBytes) continue;
                next = range.IsReverse ? rest with { To = item.Key } : rest with { From = (byte[])[.. item.Key.Span, 0] };
                break;
            }

            foreach (ScanItem item in portion) yield return item;
            rest = next;
        }
    }

    /// <summary>Removes keys, a thousand at a time.</summary>
    /// <param name="items">The keys, such as a capture returns them.</param>
    /// <param name="cancellationToken">Stops it; some keys are removed then.</param>
    /// <returns>The number of keys that were removed.</returns>
    /// <exception cref="ClerkException">A removal failed. <see cref="ClerkException.Outcome"/> is unknown if some keys may have been removed; the message then says how many surely were.</exception>
    public static async Task<long> DeleteAllAsync(this IClerk clerk, IAsyncEnumerable<ScanItem> items, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        ArgumentNullException.ThrowIfNull(items);
        long removed = 0;
        List<Task<bool>> removals = [];
        await foreach (ScanItem item in items.WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            removals.Add(clerk.DeleteAsync(item.Key, cancellationToken));
            if (removals.Count == AtOnce) await EndAsync().ConfigureAwait(false);
        }

        await EndAsync().ConfigureAwait(false);
        return removed;

        async Task EndAsync()
        {
            Task all = Task.WhenAll(removals);
            await all.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            removed += removals.Count(static removal => removal is { IsCompletedSuccessfully: true, Result: true });
            ClerkException[] failures = [.. removals.Select(static removal => removal.Exception?.InnerException).OfType<ClerkException>()];
            if (failures.Length > 0 && (removed > 0 || failures.Any(static failure => failure.Outcome == OperationOutcome.Unknown)))
                throw new ClerkException(failures[0].Error, OperationOutcome.Unknown, $"At least {removed} keys were removed, but not all. The first error: {failures[0].Message}", failures[0]);
            await all.ConfigureAwait(false);
            removals.Clear();
        }
    }
}
