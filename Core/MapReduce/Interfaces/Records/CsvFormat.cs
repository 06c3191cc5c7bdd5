using System.Buffers;
using System.Runtime.CompilerServices;

namespace Quorleans.MapReduce;

/// <summary>
/// Comma-separated values by RFC 4180. A field that begins with a quote ends at the next quote that is not doubled, and may contain
/// separators and line breaks. Elsewhere a quote is a character like others, as most programs take it. Spaces around a quoted field are
/// ignored. Without quotes (<paramref name="hasQuotes"/>) a line is a record.
/// </summary>
/// <param name="separator">The separator; 0: it is not known until the beginning of a file has been read.</param>
/// <param name="headerRecord">The number of the record with the names, from 1; 0 if there is none.</param>
/// <param name="hasQuotes">Whether fields may be quoted.</param>
internal sealed class CsvFormat(byte separator, int headerRecord, bool hasQuotes) : IFieldFormat
{
    /// <summary>The reason for refusing a record for which <see cref="HasReturnAsLineEnd"/> holds.</summary>
    public const string MixedLineEnds =
        "the line ends are mixed: a carriage return ends a row here, but line feeds end others; convert them with tr '\\r' '\\n'";

    private const byte Quote = (byte)'"', Space = (byte)' ', Return = (byte)'\r', LineFeed = (byte)'\n';
    private const string NotClosed = "a quoted field is not closed: a quote is missing or not doubled, or the file ends within a record";
    private const string TextAfterQuote = "text follows the closing quote of a field: a quote is missing or not doubled";
    private const string Backslash =
        "a quote is escaped with a backslash, but CSV doubles it: in Spark, write with option(\"escape\", \"\\\"\")";

    public long Alignment => 1;

    public int LookBehind => 1;

    public InputContent Content => InputContent.Text;

    /// <summary>The number of the record with the names of the columns, from 1; 0 if there is none.</summary>
    public int HeaderRecord => headerRecord;

    public bool HasLinesInRecords => hasQuotes;

    /// <summary>The separator of fields; 0 if it is not known yet.</summary>
    public byte Separator => separator;

    private byte SeparatorOrDefault => separator == 0 ? CsvSeparators.Default : separator;

    /// <summary>The format of a file whose separator is known.</summary>
    public CsvFormat With(byte found) => new(found, headerRecord, hasQuotes);

    public bool IsBlank(ReadOnlySpan<byte> record)
    {
        foreach (byte b in record)
            if (b is not (Space or (byte)'\t') && !IsSeparator(b)) return false;
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public bool TryRead(ReadOnlySpan<byte> buffer, int owned, bool isLast, out int recordBytes, out int consumedBytes)
    {
        recordBytes = hasQuotes ? EndOf(buffer, isLast) : buffer.IndexOf(LineFeed);
        consumedBytes = recordBytes + 1;
        if (recordBytes < 0)
        {
            if (!isLast) return false;
            recordBytes = consumedBytes = buffer.Length;
        }

        // Python's writer on Windows ends rows with CR CR LF.
        while (recordBytes > 0 && buffer[recordBytes - 1] == Return) recordBytes--;
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public string? Check(ReadOnlySpan<byte> record, FieldNames? names, out bool isShort)
    {
        isShort = false;
        string? problem = CountFields(record, out int fields);
        // Merged rows have another number of fields than the header, so most rows need no search.
        if ((problem is not null || fields == 1 || fields != names?.Count) && HasReturnAsLineEnd(record)) return MixedLineEnds;
        if (problem is not null || names is null) return problem;
        if (fields == names.Count) return fields > 1 && IsHeader(record, names.Header) ? "the row repeats the header" : null;
        if (fields > names.Count)
            return fields - names.Count <= Math.Min(names.EmptyFieldsAtEnd, EmptyFieldsAtEnd(record)) ? null : TooMany(fields, names);
        isShort = true;
        return record.Contains(LineFeed)
            ? $"the row spans several lines and has only {fields} of the header's {names.Count} fields: a closing quote is missing"
            : null;
    }

    /// <summary>Counts the fields of a record, up to the first malformed one.</summary>
    /// <returns>The reason why the record is malformed; null if it is not.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public string? CountFields(ReadOnlySpan<byte> record, out int fields)
    {
        if (hasQuotes && record.Contains(Quote)) return Walk(record, null, out fields);
        fields = record.Count(SeparatorOrDefault) + 1;
        return null;
    }

    /// <summary>Whether a record has a carriage return outside of quotes that is followed by the start of another row.</summary>
    public bool HasReturnAsLineEnd(ReadOnlySpan<byte> record)
    {
        if (!record.Contains(Return)) return false;
        for (int at = 0; at < record.Length - 1; at++)
        {
            // A column that was pasted from a Windows file keeps its carriage return before the separator.
            if (record[at] == Return && record[at + 1] != Return && !IsSeparator(record[at + 1])) return true;
            if (!hasQuotes || record[at] != Quote || !IsAtFieldStart(record[..at])) continue;
            if ((at = Close(record, at + 1) - 1) < 0) return false;
        }

        return false;
    }

    /// <summary>The number of empty, unquoted fields at the end of a record.</summary>
    public int EmptyFieldsAtEnd(ReadOnlySpan<byte> record) => record.Length - record.TrimEnd(SeparatorOrDefault).Length;

    public void Split(ReadOnlySpan<byte> record, FieldNames? names, Row row)
    {
        row.Begin(names);
        if (Walk(record, row, out _) is { } problem) throw new FormatException(problem);
    }

    public ReadOnlySpan<byte> Unescape(ReadOnlySpan<byte> record, ArrayBufferWriter<byte> buffer)
    {
        if (!hasQuotes || record.IndexOf("\"\""u8) < 0) return record;
        buffer.ResetWrittenCount();
        bool isQuoted = false;
        int at = 0;
        while (record[at..].IndexOf(Quote) is >= 0 and int next)
        {
            int quote = at + next;
            buffer.Write(record[at..(quote + 1)]);
            at = quote + 1;
            if (!isQuoted) isQuoted = IsAtFieldStart(record[..quote]);
            else if (at < record.Length && record[at] == Quote) at++;
            else isQuoted = false;
        }

        buffer.Write(record[at..]);
        return buffer.WrittenSpan;
    }

    // Returns the position of the line feed that ends the record, or -1.
    // A malformed record ends with the line in which its bad field begins. So one missing quote does not take the next rows with it.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private int EndOf(ReadOnlySpan<byte> buffer, bool isLast)
    {
        for (int at = 0; ;)
        {
            int next = buffer[at..].IndexOfAny(Quote, LineFeed);
            if (next < 0) return -1;
            int mark = at + next;
            if (buffer[mark] == LineFeed) return mark;
            at = mark + 1;
            if (!IsAtFieldStart(buffer[..mark])) continue;
            at = Close(buffer, at);
            if (at < 0) return isLast ? EndOfLine(buffer, mark) : -1;
            at = SkipSpaces(buffer, at);
            if (at < buffer.Length && IsSeparator(buffer[at])) continue;
            while (at < buffer.Length && buffer[at] == Return) at++;
            if (at == buffer.Length) return -1;
            return buffer[at] == LineFeed ? at : EndOfLine(buffer, mark);
        }
    }

    // Adds the fields to the row, if there is one. Returns the reason why the record is malformed, or null.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private string? Walk(ReadOnlySpan<byte> record, Row? row, out int fields)
    {
        byte by = SeparatorOrDefault;
        bool wasClosedByBackslash = false;
        fields = 0;
        for (int at = 0; ; at++)
        {
            fields++;
            int first = SkipSpaces(record, at);
            if (hasQuotes && first < record.Length && record[first] == Quote)
            {
                int end = Close(record, first + 1);
                if (end < 0) return BackslashOr(NotClosed, record[first..]);
                at = SkipSpaces(record, end);
                if (at < record.Length && record[at] != by) return BackslashOr(TextAfterQuote, record[first..end]);
                wasClosedByBackslash |= record[end - 2] == '\\';
                if (row is not null) AddQuoted(record[(first + 1)..(end - 1)], row);
            }
            else
            {
                int length = record[at..].IndexOf(by);
                ReadOnlySpan<byte> field = length < 0 ? record[at..] : record.Slice(at, length);

                // "a\",b" reads as the two fields a\ and b".
                if (wasClosedByBackslash && field.EndsWith(Quote)) return Backslash;
                row?.Add(field);
                at += field.Length;
            }

            if (at == record.Length) return null;
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool IsSeparator(byte b) => separator == 0 ? CsvSeparators.Usual.Contains(b) : b == separator;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool IsAtFieldStart(ReadOnlySpan<byte> before)
    {
        int at = before.Length - 1;
        while (at >= 0 && before[at] == Space && separator != Space) at--;
        return at < 0 || IsSeparator(before[at]);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int SkipSpaces(ReadOnlySpan<byte> text, int at)
    {
        while (at < text.Length && text[at] == Space && separator != Space) at++;
        return at;
    }

    private string TooMany(int fields, FieldNames names) => $"the row has {fields} fields, but the header has {names.Count}: "
        + (hasQuotes ? "a value that contains the separator needs quotes" : "a value contains a TAB");

    // Files that were joined keep their byte-order marks.
    private static bool IsHeader(ReadOnlySpan<byte> record, byte[] header) =>
        (record is [0xEF, 0xBB, 0xBF, ..] ? record[3..] : record).SequenceEqual(header);

    private static string BackslashOr(string problem, ReadOnlySpan<byte> field) => field.IndexOf("\\\""u8) >= 0 ? Backslash : problem;

    private static int EndOfLine(ReadOnlySpan<byte> buffer, int at) => buffer[at..].IndexOf(LineFeed) is >= 0 and int end ? at + end : -1;

    // Returns the position after the closing quote, or -1. A quote at the end of the text may still be the first of a doubled one.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int Close(ReadOnlySpan<byte> text, int at)
    {
        while (true)
        {
            int quote = text[at..].IndexOf(Quote);
            if (quote < 0) return -1;
            at += quote + 1;
            if (at == text.Length || text[at] != Quote) return at;
            at++;
        }
    }

    private static void AddQuoted(ReadOnlySpan<byte> content, Row row)
    {
        while (content.IndexOf(Quote) is >= 0 and int quote)
        {
            row.Append(content[..(quote + 1)]);
            content = content[(quote + 2)..];
        }

        row.Add(content);
    }
}
