using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace Quorleans.MapReduce;

/// <summary>JSON objects as records: one a line, or anywhere in a file, as in a list of objects that is written over many lines.</summary>
/// <param name="isByLine">Whether each line is an object.</param>
internal sealed class JsonFormat(bool isByLine) : IFieldFormat
{
    private static readonly SearchValues<byte> Marks = SearchValues.Create("\"{}"u8);
    private static readonly SearchValues<byte> Between = SearchValues.Create(" \t\r\n,[]"u8);
    private static readonly SearchValues<byte> AfterWord = SearchValues.Create(" \t\r\n,[]{"u8);

    // The reader uses no recursion, so the length of a record is limit enough.
    private static readonly JsonReaderOptions Options = new() { MaxDepth = int.MaxValue };

    public long Alignment => isByLine ? 1 : 0;

    public int LookBehind => isByLine ? 1 : 0;

    public InputContent Content => InputContent.Text;

    public bool IsBlank(ReadOnlySpan<byte> record) => record.TrimStart(" \t\r"u8).IsEmpty;

    public bool TryRead(ReadOnlySpan<byte> buffer, int owned, bool isLast, out int recordBytes, out int consumedBytes) =>
        isByLine ? RecordFormats.Lines.TryRead(buffer, owned, isLast, out recordBytes, out consumedBytes) : TryReadObject(buffer, isLast, out recordBytes, out consumedBytes);

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public string? Check(ReadOnlySpan<byte> record, FieldNames? names, out bool isShort)
    {
        isShort = false;
        if (!isByLine && record[0] != '{') return "the record is no JSON object";
        try
        {
            Utf8JsonReader json = new(record, Options);
            json.Read();
            json.Skip();
            ReadOnlySpan<byte> rest = record[(int)json.BytesConsumed..];
            return IsBlank(rest) ? null
                : rest[0] == '\r' ? CsvFormat.MixedLineEnds
                : "more follows the JSON value in its line; --format json reads several objects in a line";
        }
        catch (JsonException e)
        {
            return NoJson(e, record);
        }
    }

    public ReadOnlySpan<byte> Unescape(ReadOnlySpan<byte> record, ArrayBufferWriter<byte> buffer) => JsonText.Unescape(record, buffer);

    public ReadOnlySpan<byte> JoinLines(ReadOnlySpan<byte> record, ArrayBufferWriter<byte> buffer) => JsonText.JoinLines(record, buffer);

    public void Split(ReadOnlySpan<byte> record, FieldNames? names, Row row)
    {
        row.Begin(null);
        try
        {
            Utf8JsonReader json = new(record, Options);
            json.Read();
            if (json.TokenType != JsonTokenType.StartObject) throw new FormatException($"the record is no JSON object, but begins with {json.TokenType}");
            while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
            {
                // Most records have the names of the record before, whose strings are used again.
                string name = row.FormerName is { } former && !json.ValueIsEscaped && Ascii.Equals(json.ValueSpan, former)
                    ? former
                    : json.GetString()!;
                json.Read();
                int start = (int)json.TokenStartIndex;
                switch (json.TokenType)
                {
                    case JsonTokenType.String when !json.ValueIsEscaped && Utf8.IsValid(json.ValueSpan):
                        row.Add(name, json.ValueSpan, FieldKind.JsonString);
                        break;
                    case JsonTokenType.String:
                        byte[] text = ArrayPool<byte>.Shared.Rent(Math.Max(1, json.ValueSpan.Length));
                        row.Add(name, text.AsSpan(0, json.CopyString(text)), FieldKind.JsonString);
                        ArrayPool<byte>.Shared.Return(text);
                        break;
                    case JsonTokenType.Null:
                        row.Add(name, [], FieldKind.JsonNull);
                        break;
                    default:
                        json.Skip();
                        row.Add(name, record[start..(int)json.BytesConsumed], FieldKind.Json);
                        break;
                }
            }
        }
        catch (JsonException e)
        {
            throw new FormatException(NoJson(e, record), e);
        }
        catch (InvalidOperationException e)
        {
            throw new FormatException($"a string of the record is no valid text: {e.Message}", e);
        }
    }

    // The parser counts lines from 0 and from the record's beginning, which would contradict the line of the file.
    private string NoJson(JsonException e, ReadOnlySpan<byte> record)
    {
        string why = e.Message.Split(" LineNumber:")[0].TrimEnd('.');
        string where = e.LineNumber > 0 ? $" in its line {e.LineNumber + 1}" : "";
        bool mayContinue = isByLine && record.TrimEnd(" \t"u8) is [.., (byte)'{' or (byte)'[' or (byte)','];
        return $"the record is no JSON{where}: {why}{(mayContinue ? "; --format json reads objects that span several lines" : "")}";
    }

    // Characters between objects belong to the object before them; before the first object they are an empty record, which is skipped.
    private static bool TryReadObject(ReadOnlySpan<byte> buffer, bool isLast, out int recordBytes, out int consumedBytes)
    {
        recordBytes = 0;
        consumedBytes = Skip(buffer, 0);
        if (consumedBytes > 0) return true;

        // A string or a word is a malformed record of its own, so that the objects after it are still read.
        if (buffer[0] != '{')
        {
            recordBytes = buffer[0] == '"' ? EndOfString(buffer, 1) : buffer.IndexOfAny(AfterWord);
            if (recordBytes < 0 && !isLast) return false;
            consumedBytes = recordBytes = recordBytes < 0 ? buffer.Length : recordBytes;
            return true;
        }

        int depth = 0;
        for (int at = 0; ;)
        {
            int next = buffer[at..].IndexOfAny(Marks);
            if (next < 0) return false;
            at += next;
            switch (buffer[at++])
            {
                case (byte)'{':
                    depth++;
                    break;
                case (byte)'}' when --depth == 0:
                    recordBytes = at;
                    consumedBytes = Skip(buffer, at);
                    return true;
                case (byte)'"':
                    at = EndOfString(buffer, at);
                    if (at < 0) return false;
                    break;
                default:
                    break;
            }
        }
    }

    private static int Skip(ReadOnlySpan<byte> buffer, int at)
    {
        int next = buffer[at..].IndexOfAnyExcept(Between);
        return next < 0 ? buffer.Length : at + next;
    }

    private static int EndOfString(ReadOnlySpan<byte> buffer, int at)
    {
        while (true)
        {
            int next = buffer[at..].IndexOfAny((byte)'"', (byte)'\\');
            if (next < 0) return -1;
            at += next;
            if (buffer[at] == '"') return at + 1;
            at += 2;
            if (at > buffer.Length) return -1;
        }
    }
}
