using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Quorleans.Client.Interactive;
using Quorleans.Hosting;
using Quorleans.Providers.States;

namespace Quorleans.Client.States;

/// <summary>
/// Reads the lines of <see cref="GrainLines"/>. It refuses unknown members: a misspelt one could store a state under another name.
/// </summary>
/// <param name="open">Opens the lines.</param>
/// <param name="name">Their name for messages.</param>
/// <param name="target">The service and the prefix that replace those of the lines.</param>
internal sealed class JsonLinesSource(Func<Stream> open, string name, ScopeFilter target) : IImportSource
{
    // The largest state of the store in Base64.
    private const int LongestLine = 192 << 20;
    private static readonly string[] Names = ["service", "prefix", "type", "typeBase64", "key", "keyBase64", "etag"];
    private static readonly string[] Times = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'"];
    private static readonly string[] Contents = ["state", "stateText", "stateBase64"];
    private static readonly string[] OfState = [.. Names, "name", .. Contents, "cleared", "bytes"];
    private static readonly string[] OfReminder = [.. Names, "reminder", "startAt", "period"];
    private readonly Dictionary<string, JsonElement> _members = new(StringComparer.Ordinal);
    private StateScope? _first;

    // The time of the export whose lines are being read; null outside of one.
    private long? _exportedAt;

    /// <inheritdoc/>
    public string Name => name;

    /// <inheritdoc/>
    public bool IsFile => true;

    /// <inheritdoc/>
    public async IAsyncEnumerable<GrainItem> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await using Stream file = open();
        long number = 0;
        bool isEmpty = true;
        await foreach (byte[] line in ScriptLines.ReadAsync(file, name, LongestLine, cancellationToken))
        {
            number++;
            // Files that were joined may each have begun with a byte-order mark.
            ReadOnlyMemory<byte> text = line.AsMemory(line.AsSpan().StartsWith(Encoding.UTF8.Preamble) ? Encoding.UTF8.Preamble.Length : 0);
            if (text.Span.Trim(" \t\r"u8).IsEmpty) continue;
            isEmpty = false;
            if (Read(text, number) is { } item) yield return item;
        }

        // The reader of a pipe sees a writer that failed at once as an empty input.
        if (isEmpty) throw ClientException.Usage($"{name} is empty");
        if (_exportedAt is not null)
            throw ClientException.Usage(
                $"{name} is cut off after line {number}: the last line of the export, {{\"export\":\"end\"}}, is missing");
    }

    private GrainItem? Read(ReadOnlyMemory<byte> line, long number)
    {
        try
        {
            if (!Utf8.IsValid(line.Span) || line.Span.Contains((byte)0))
                throw new FormatException("it is not UTF-8; decompress the file, or save it as UTF-8");
            using JsonDocument document = Parse(line);
            if (document.RootElement.ValueKind != JsonValueKind.Object)
                throw new FormatException("it is not an object; `jq -c '.[]'` turns an array into lines");
            _members.Clear();
            foreach (JsonProperty member in document.RootElement.EnumerateObject())
                if (!_members.TryAdd(member.Name, member.Value)) throw new FormatException($"it has {GrainText.Quote(member.Name)} twice");
            if (!_members.ContainsKey("export")) return ReadItem() with { SourceVersion = _exportedAt ?? 0 };
            ReadFrame();
            return null;
        }
        catch (Exception e) when (e is FormatException or InvalidOperationException)
        {
            throw ClientException.Usage($"{name}, line {number}: {e.Message.TrimEnd('.')}");
        }
    }

    private static JsonDocument Parse(ReadOnlyMemory<byte> line)
    {
        try
        {
            return JsonDocument.Parse(line, new JsonDocumentOptions { MaxDepth = StateText.MaxDepth + 1 });
        }
        catch (JsonException e)
        {
            string hint = line.Span.Trim(" \t"u8) is [(byte)'{' or (byte)'['] || line.Span.Contains((byte)'\r')
                ? "; each object must be in one line, as `jq -c` writes it"
                : "";
            throw new FormatException($"it is no JSON at byte {e.BytePositionInLine + 1}: {StateInput.CauseOf(e)}{hint}", e);
        }
    }

    private void ReadFrame()
    {
        switch (Text("export"))
        {
            case "begin" when _exportedAt is not null:
                throw new FormatException("an export begins, but the one before it is cut off");
            case "begin" when Find("format") is not { ValueKind: JsonValueKind.Number }:
                throw new FormatException("\"format\" must be a number");
            case "begin" when _members["format"].GetDecimal() != GrainLines.Format:
                throw new FormatException($"the export has another format than {GrainLines.Format}; upgrade this program");
            case "begin":
                _exportedAt = Time("time").Ticks;
                break;
            case "end" when _exportedAt is null:
                throw new FormatException("an export ends, but its first line is missing");
            case "end":
                _exportedAt = null;
                break;
            default:
                throw new FormatException("\"export\" must be \"begin\" or \"end\"");
        }
    }

    private GrainItem ReadItem()
    {
        bool isReminder = _members.ContainsKey("reminder");
        string[] known = isReminder ? OfReminder : OfState;
        if (_members.Keys.FirstOrDefault(member => !known.Contains(member)) is { } unknown)
        {
            string hint = NearestName.Suggest(unknown[..Math.Min(unknown.Length, 100)], known);
            throw new FormatException($"a {(isReminder ? "reminder" : "state")} has no member {GrainText.Quote(unknown)}; {hint}");
        }

        GrainId grain = new(new GrainType(Bytes("type")), new IdSpan(Bytes("key")));
        if (!isReminder) return new StateItem(ReadScope(), grain, Text("name"), ReadContent());
        ReminderEntry entry = new() { GrainId = grain, ReminderName = Text("reminder"), StartAt = Time("startAt"), Period = ReadPeriod() };
        return new ReminderItem(ReadScope(), entry);
    }

    private StateScope ReadScope()
    {
        string service = Find("service") is null && target.ServiceId is not null ? target.ServiceId : Text("service");
        StateScope own = new(service, Find("prefix") is null ? "" : Text("prefix")), first = _first ??= own;
        if (target.ServiceId is not null && own.ServiceId != first.ServiceId)
            throw new FormatException("the lines have several services, which --service would merge; export one of them");
        if (target.KeyPrefix is not null && own.KeyPrefix != first.KeyPrefix)
            throw new FormatException("the lines have several prefixes, which --key-prefix would merge; export one of them");
        return new StateScope(target.ServiceId ?? own.ServiceId, target.KeyPrefix ?? own.KeyPrefix);
    }

    private byte[]? ReadContent()
    {
        bool isCleared = Find("cleared")?.ValueKind switch
        {
            null or JsonValueKind.False => false,
            JsonValueKind.True => true,
            _ => throw new FormatException("\"cleared\" must be true or false"),
        };
        if (Contents.Count(member => Find(member) is not null) != (isCleared ? 0 : 1))
            throw new FormatException("a state needs exactly one of \"state\", \"stateText\", \"stateBase64\" and \"cleared\":true");
        if (isCleared) return null;
        if (Find("state") is not { } state)
            return Find("stateText") is null ? Base64("stateBase64") : Encoding.UTF8.GetBytes(Text("stateText"));
        byte[] json = StateText.Compact(JsonMarshal.GetRawUtf8Value(state));
        return StateText.HasLateMetadata(json) ? throw new FormatException($"\"state\" {StateInput.LateMetadata}") : json;
    }

    // .NET would read "30" as days.
    private TimeSpan ReadPeriod() =>
        Text("period") is var text && text.AsSpan().Count(':') == 2
        && TimeSpan.TryParseExact(text, "c", CultureInfo.InvariantCulture, out TimeSpan period)
            ? period
            : throw new FormatException($"\"period\" is {GrainText.Quote(text)}; write [DAYS.]HH:MM:SS, such as 00:05:00 or 7.00:00:00");

    // A time without a zone would depend on this machine's.
    private DateTime Time(string member) =>
        Text(member) is var text && DateTimeOffset.TryParseExact(
            text.Replace(' ', 'T'), Times, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time)
            ? time.UtcDateTime
            : throw new FormatException(
                $"\"{member}\" is {GrainText.Quote(text)}; write a time with its zone, such as 2030-01-31T08:00:00Z");

    private byte[] Bytes(string member) => (Find(member), Find(member + "Base64")) switch
    {
        (null, not null) => Base64(member + "Base64"),
        (not null, not null) => throw new FormatException($"it has both \"{member}\" and \"{member}Base64\""),
        ({ ValueKind: JsonValueKind.Number }, _) when member == "key" =>
            throw new FormatException("\"key\" must be a string; Orleans writes integer keys in hexadecimal, so 42 is \"2A\""),
        _ => Encoding.UTF8.GetBytes(Text(member)),
    };

    private byte[] Base64(string member) =>
        Find(member) is { ValueKind: JsonValueKind.String } value && value.TryGetBytesFromBase64(out byte[]? bytes)
            ? bytes
            : throw new FormatException($"\"{member}\" is not Base64");

    private string Text(string member) => Find(member) switch
    {
        null => throw new FormatException($"there is no \"{member}\""),
        { ValueKind: JsonValueKind.String } value => value.GetString()!,
        _ => throw new FormatException($"\"{member}\" must be a string"),
    };

    private JsonElement? Find(string member) =>
        _members.TryGetValue(member, out JsonElement value) && value.ValueKind != JsonValueKind.Null ? value : null;
}
