using System.Buffers;
using System.CommandLine;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Encodings.Web;
using System.Text.Json;
using Quorleans.Clerk;
using Quorleans.Client.Backup;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;

namespace Quorleans.Client.Commands;

/// <summary><c>export FILE|-</c>: writes the store as JSON lines.</summary>
internal sealed class ExportCommand : ClusterCommand
{
    private readonly Argument<string> _file = new("FILE") { Description = "The file to write; - is standard output.", DefaultValueFactory = _ => "-" };
    private readonly Option<string?> _prefix = new("--prefix") { Description = "Only keys with this prefix.", HelpName = "P" };
    private readonly Option<bool> _overwrite = new("--overwrite") { Description = "Replace an existing file." };

    public ExportCommand(ClientContext context)
        : base(context, "export", "Write keys and values as JSON lines, for people and other tools.",
            "Each line is {\"key\": …, \"value\": …}, in the order of the keys. "
            + "Keys and values that are not UTF-8 are in keyBase64 and valueBase64 instead. "
            + "ttlMs is the remaining time of an expiring key. The lines are a consistent snapshot of the store. "
            + "Reserved keys, such as grain states, are exported only with a --prefix that begins with $.",
            "export users.jsonl --prefix user/", "export - | jq .key")
    {
        Add(_file);
        Add(_prefix);
        Add(_overwrite);
        OptionRules.RefuseEmpty(_prefix);
    }

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        string path = parsed.GetRequiredValue(_file);
        byte[] prefix = ShellArguments.ToBytes(parsed.GetValue(_prefix) ?? "");
        long keys = 0, reserved = 0;
        await CommandFiles.WriteAsync(Context, path, parsed.GetValue(_overwrite), async target =>
            (keys, reserved) = await WriteAsync(cluster, prefix, target, cancellationToken));
        if (reserved > 0)
        {
            Output.Error.WriteLine(string.Create(CultureInfo.InvariantCulture,
                $"{reserved} reserved keys, such as grain states, are not exported: --prefix '$' exports them, and backup saves them"));
        }

        if (path == "-") return ExitCode.Ok;
        if (Json(parsed)) Output.WriteJson(line => line.WriteNumber("keys", keys));
        else Output.Out.WriteLine(string.Create(CultureInfo.InvariantCulture, $"ok, {keys} keys exported"));
        return ExitCode.Ok;
    }

    private async Task<(long Keys, long Reserved)> WriteAsync(
        ICluster cluster, byte[] prefix, Stream target, CancellationToken cancellationToken)
    {
        await using IStoreReader store = await cluster.CaptureAsync(TimeSpan.FromSeconds(30), cancellationToken);
        using ProgressLine progress = new(Output, Context.Time, "exported");
        ArrayBufferWriter<byte> lines = new(1 << 16);
        long keys = 0, bytes = 0, reserved = 0;
        await foreach (ShardItems item in MergeAsync(store, prefix, cancellationToken))
        {
            (ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) = (item.Key, item.Value);
            if (key.Span.SequenceCompareTo(prefix) < 0) continue;
            if (!key.Span.StartsWith(prefix)) break;
            // As in a scan, only a prefix selects reserved keys.
            if (prefix.Length == 0 && SystemKeys.Contains(key.Span))
            {
                if (BackupContent.Includes(key.Span)) reserved++;
                continue;
            }

            long? lifetimeMs = await item.ReadLifetimeAsync();
            WriteLine(lines, key.Span, value.Span, lifetimeMs);
            if (lines.WrittenCount > 1 << 16)
            {
                await target.WriteAsync(lines.WrittenMemory, cancellationToken);
                lines.ResetWrittenCount();
            }

            progress.Report(++keys, bytes += key.Length + value.Length, 0);
        }

        await target.WriteAsync(lines.WrittenMemory, cancellationToken);
        return (keys, reserved);
    }

    private static void WriteLine(ArrayBufferWriter<byte> lines, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long? timeToLiveMs)
    {
        using (Utf8JsonWriter line = new(lines, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
        {
            line.WriteStartObject();
            line.WriteBytes("key", key);
            line.WriteBytes("value", value);
            if (timeToLiveMs is { } milliseconds) line.WriteNumber("ttlMs", milliseconds);
            line.WriteEndObject();
        }

        lines.Write("\n"u8);
    }

    // Each shard is in key order, and a key's shard is a hash of it. Returns the shard that has the next key.
    private static async IAsyncEnumerable<ShardItems> MergeAsync(
        IStoreReader store, byte[] from, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        PriorityQueue<ShardItems, ReadOnlyMemory<byte>> next = new(Comparer<ReadOnlyMemory<byte>>.Create(static (a, b) => a.Span.SequenceCompareTo(b.Span)));
        try
        {
            foreach (ShardReport shard in store.Shards)
                if (await ShardItems.OpenAsync(store, shard.Shard, from, cancellationToken) is { } items) next.Enqueue(items, items.Key);

            while (next.TryDequeue(out ShardItems? items, out _))
            {
                yield return items;
                if (await items.MoveNextAsync()) next.Enqueue(items, items.Key);
                else await items.DisposeAsync();
            }
        }
        finally
        {
            foreach ((ShardItems items, _) in next.UnorderedItems) await items.DisposeAsync();
        }
    }
}
