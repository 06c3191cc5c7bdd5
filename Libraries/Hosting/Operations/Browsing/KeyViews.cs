using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Http;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Hosting.Browsing;

/// <summary>The application's own keys. Reserved keys never appear, because some hold secrets, such as the keys of cookies.</summary>
internal static class KeyViews
{
    private const int PreviewBytes = 140;

    public static ValueTask<bool> AnyAsync(Visit visit) => ScanAsync(visit.Store, [], default, visit.Stop).AnyAsync(visit.Stop);

    public static async Task<View> ListAsync(Visit visit)
    {
        string? prefix = visit.Text("prefix");
        (List<ScanItem> items, Address? next, long bytes) = ([], null, 0);
        await foreach (ScanItem item in ScanAsync(visit.Store, TextEscaper.Unescape(prefix ?? ""), visit.Bytes("from"), visit.Stop))
        {
            if (items.Count == Visit.PageRows || bytes > Visit.PageBytes)
            {
                next = new Address("keys").With("prefix", prefix).With("from", item.Key.Span);
                break;
            }

            bytes += item.Value.Length;
            items.Add(item);
        }

        TimeSpan?[] lifetimes = await KeyLifetimes.ReadAsync(visit.Services, items, visit.Stop);
        IEnumerable<Html?[]> rows = items.Zip(lifetimes, static Html?[] (item, left) =>
        [
            Show.Link(To(item.Key.Span), Show.Name(item.Key.Span)), Show.Cell(Show.Size(item.Value.Length)), Show.Cell(item.Version),
            left is null ? null : Show.Cell(KeyLifetimes.Format(left.Value)),
            Html.Of($"<code class=\"soft\">{Show.Name(item.Value.Span, PreviewBytes)}</code>"),
        ]);
        Html table = Show.Table(
            ["Key", "Size", "Version", "Expires in", "Value"], rows, "No key was found. The store's reserved keys are not shown.");
        return new View("Keys", $"<section>{Show.Form(new Address("keys"), "Search", Show.Field("Prefix", "prefix", prefix))}</section>"
            + $"<section>{table}{Show.Next(next)}</section>");
    }

    public static async Task<View> ShowAsync(Visit visit)
    {
        byte[] key = visit.Bytes("key");
        GetResult found = key.Length == 0 || SystemKeys.Contains(key) ? default : await visit.Store.GetAsync(key, visit.Stop);
        if (found.Found && visit.Text("download") is not null) await visit.SendFileAsync("value.bin", found.Value);
        string end = found.Found
            && await KeyLifetimes.ReadAsync(visit.Services, [new(key, found.Value, found.Version)], visit.Stop) is [{ } left]
                ? $" · expires in {KeyLifetimes.Format(left)}"
                : "";
        View view = found.Found
            ? new(Show.Name(key), $"<section><p class=\"soft\">{Show.Size(found.Value.Length)} · version {found.Version}{end} · "
                + $"shard {visit.Store.Shards.Of(key).Value} · "
                + $"{Show.Link(To(key).With("download", 1), "Download")}</p>{new ValueTree(To(key)).OfValue(visit, found.Value)}</section>")
            : new(Show.Name(key), Show.Note("The key is missing, or reserved.")) { Status = StatusCodes.Status404NotFound };
        return view with { Trail = Show.Link(new Address("keys"), "Keys") };
    }

    private static Address To(ReadOnlySpan<byte> key) => new Address("key").With("key", key);

    // A Clerk's own filter does not apply to a scan that begins with a dollar sign. One read passes all keys of a reserved name.
    private static async IAsyncEnumerable<ScanItem> ScanAsync(
        IClerk store, byte[] prefix, ReadOnlyMemory<byte> from, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (KeyRange rest = KeyRange.OfPrefix(prefix).Intersect(new KeyRange(from, default)); !rest.IsEmpty;)
        {
            ReadOnlyMemory<byte> reserved = default;
            ScanRequest request = new() { From = rest.From, To = rest.To, Limit = Visit.PageRows + 1 };
            await foreach (ScanItem item in store.ScanAllAsync(request, cancellationToken))
            {
                if (SystemKeys.Contains(item.Key.Span))
                {
                    reserved = item.Key[..(item.Key.Span.IndexOf((byte)'/') + 1)];
                    break;
                }

                yield return item;
            }

            if (reserved.IsEmpty) yield break;
            rest = new KeyRange(KeyRange.OfPrefix(reserved.Span).To, rest.To);
        }
    }
}
