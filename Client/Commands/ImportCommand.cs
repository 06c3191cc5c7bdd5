using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using Quorleans.Client.Backup;
using Quorleans.Client.Interactive;
using Quorleans.KeyValue;

namespace Quorleans.Client.Commands;

/// <summary><c>import FILE|-</c>: puts the keys of JSON lines.</summary>
internal sealed class ImportCommand : ClusterCommand
{
    // A value of 16 MiB in Base64, or one of 5 MiB whose characters are all escaped.
    private const int LongestLine = 32 << 20;
    private readonly Argument<string> _file = new("FILE") { Description = "The file with the lines; - is standard input.", DefaultValueFactory = _ => "-" };

    public ImportCommand(ClientContext context)
        : base(context, "import", "Put the keys and values of JSON lines.",
            "Each line is {\"key\": …, \"value\": …}, as export writes it. "
            + "The output of scan --json works too, but has no expiry times, and only 1,000 keys without --limit 0. "
            + "keyBase64 and valueBase64 hold bytes that are not text. "
            + "ttlMs is the time in milliseconds after which the key expires. Other members are ignored. "
            + "Existing keys get the new value. The command stops at the first invalid line. Earlier lines are imported, and repeating the command does no harm.",
            "import users.jsonl", "import - < users.jsonl") => Add(_file);

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        string path = parsed.GetRequiredValue(_file), name = path == "-" ? "standard input" : path;
        await using Stream file = CommandFiles.OpenRead(Context, path);
        StoreFiller store = new(cluster.Clerk, "Repeat the command to import all of them");
        long number = 0, keys = 0, bytes = 0;
        long? continuationLine = null;
        using (ProgressLine progress = new(Output, Context.Time, "imported"))
        {
            await store.FillAsync(
                async () =>
                {
                    await foreach (byte[] line in ScriptLines.ReadAsync(file, name, LongestLine, cancellationToken))
                    {
                        number++;
                        if (line.AsSpan().Trim(" \t"u8).IsEmpty) continue;
                        string where = $"{name}, line {number}";
                        if (Read(line, where) is not { } item)
                        {
                            continuationLine = number;
                            continue;
                        }

                        CheckSizes(item.Key.Length, item.Value.Length, cluster.MaxValueBytes, where);
                        await store.AddAsync(item.Key, item.Value, item.TimeToLiveMs, cancellationToken);
                        progress.Report(++keys, bytes += item.Key.Length + item.Value.Length, 0);
                    }
                });
        }

        if (continuationLine is not null)
        {
            Output.WriteWarning($"{name}, line {continuationLine}: a scan stopped here at its limit, so keys may be missing. "
                + "export and scan --limit 0 write all keys.");
        }

        if (Json(parsed)) Output.WriteJson(line => line.WriteNumber("keys", keys));
        else Output.Out.WriteLine(string.Create(CultureInfo.InvariantCulture, $"ok, {keys} keys imported"));
        return ExitCode.Ok;
    }

    // The Clerk refuses such an item too. But its error cannot name the line, and arrives after later lines have been sent.
    private static void CheckSizes(int keyBytes, int valueBytes, int maxValueBytes, string where)
    {
        int maxKeyBytes = KeyValueLimits.Default.MaxKeyBytes;
        if (keyBytes == 0) throw new ClientException($"{where}: the key is empty");
        if (keyBytes > maxKeyBytes) throw new ClientException($"{where}: the key has {keyBytes} bytes; the limit is {maxKeyBytes}");
        if (valueBytes > maxValueBytes)
            throw new ClientException($"{where}: the value has {valueBytes} bytes; the limit is {maxValueBytes}");
    }

    // Null for the last line of a scan, which only has the continuation token.
    private static (byte[] Key, byte[] Value, long? TimeToLiveMs)? Read(byte[] line, string where)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(line);
            JsonElement root = document.RootElement;
            if (root.ValueKind != JsonValueKind.Object) throw new JsonException("it is not an object");
            if (root.TryGetProperty("continuation", out _) && !root.TryGetProperty("key", out _)) return null;
            return (Bytes(root, "key"), Bytes(root, "value"), TimeToLiveMs(root));
        }
        catch (Exception e) when (e is JsonException or FormatException or InvalidOperationException)
        {
            throw ClientException.Usage($"{where}: {e.Message.Split(" LineNumber:")[0].TrimEnd('.')}");
        }
    }

    // Data frames write whole numbers as 60000.0 and missing ones as null, and converters from CSV write strings.
    private static long? TimeToLiveMs(JsonElement line)
    {
        if (!line.TryGetProperty("ttlMs", out JsonElement time) || time.ValueKind == JsonValueKind.Null) return null;
        return double.TryParse(time.ToString(), NumberStyles.Float, CultureInfo.InvariantCulture, out double milliseconds)
            && milliseconds is >= 1 and <= OperationTable.MaxTimeToLiveMs
            ? (long)Math.Ceiling(milliseconds)
            : throw new JsonException("\"ttlMs\" must be a number of milliseconds from 1 to ten years, or null if the key does not expire");
    }

    private static byte[] Bytes(JsonElement line, string name)
    {
        if (line.TryGetProperty(name + "Base64", out JsonElement base64))
            return base64.ValueKind == JsonValueKind.String && base64.TryGetBytesFromBase64(out byte[]? bytes) ? bytes : throw new JsonException($"\"{name}Base64\" is not Base64");
        if (!line.TryGetProperty(name, out JsonElement text)) throw new JsonException($"there is no \"{name}\"");
        return text.ValueKind == JsonValueKind.String ? System.Text.Encoding.UTF8.GetBytes(text.GetString()!) : throw new JsonException($"\"{name}\" is not a string");
    }
}
