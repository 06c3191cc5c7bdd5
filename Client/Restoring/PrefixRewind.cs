using System.Runtime.CompilerServices;
using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.States;

namespace Quorleans.Client;

/// <summary>Restores the keys with a prefix, except for reserved ones.</summary>
/// <param name="point">The restore point.</param>
/// <param name="clerk">The store.</param>
/// <param name="prefix">The prefix.</param>
internal sealed class PrefixRewind(RestorePoint point, IClerk clerk, byte[] prefix) : Rewind
{
    /// <inheritdoc/>
    protected override async IAsyncEnumerable<Step> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (Change item in point.ReadAsync(KeyRange.OfPrefix(prefix), cancellationToken))
        {
            if (SystemKeys.Contains(item.Key.Span)) continue;
            Note(item.Key.Span);
            yield return new Step(() => CompareAsync(item, cancellationToken), item.Value.Length);
        }

        await foreach (ScanItem item in clerk.ScanAllAsync(new ScanRequest { Prefix = prefix }, cancellationToken))
        {
            if (SystemKeys.Contains(item.Key.Span) || Has(item.Key.Span)) continue;
            Difference removal = new(Describe(item.Key), Remove, () => clerk.DeleteAsync(item.Key, cancellationToken))
            {
                Values = () => [new StateDifference("", Show(item.Value), null)],
            };
            yield return new Step(() => Task.FromResult<Difference?>(removal));
        }
    }

    private static string Describe(ReadOnlyMemory<byte> key) => $"key {TextEscaper.Quote(key.Span, 100)}";

    private static string Show(ReadOnlyMemory<byte> value) => TextEscaper.Quote(value.Span, 64 << 10);

    private async Task<Difference?> CompareAsync(Change item, CancellationToken cancellationToken)
    {
        GetResult stored = await clerk.GetAsync(item.Key, cancellationToken);
        // A later write of the same value may have changed the time to live, which no read shows.
        bool isEqual = stored.Found && stored.Value.Span.SequenceEqual(item.Value.Span);
        if (isEqual && stored.Version == item.Revision) return null;
        string subject = Describe(item.Key) + (isEqual ? " (equal, except perhaps for its time to live)" : "");
        return new Difference(subject, stored.Found ? Replace : Create, () => point.LifetimeOf(item) is { } leftMs
            ? clerk.PutAsync(item.Key, item.Value, TimeSpan.FromMilliseconds(leftMs), cancellationToken)
            : clerk.PutAsync(item.Key, item.Value, cancellationToken))
        {
            Values = () => isEqual ? [] : [new StateDifference("", stored.Found ? Show(stored.Value) : null, Show(item.Value))],
        };
    }
}
