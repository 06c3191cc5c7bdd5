using System.Buffers;
using System.Runtime.CompilerServices;

namespace Quorleans.MapReduce;

/// <summary>The built-in formats.</summary>
public static class RecordFormats
{
    /// <summary>Lines, without their line ends (LF or CR LF). The last line may lack one.</summary>
    public static IRecordFormat Lines { get; } = new LineFormat();

    /// <summary>Many lines at a time, unchanged, for mappers that do not need single lines.</summary>
    public static IRecordFormat LineBlocks { get; } = new BlockFormat(SearchValues.Create("\n"u8));

    /// <summary>A piece of text, cut at ASCII white space: for mappers that look at words. Lines may be of any length.</summary>
    public static IRecordFormat TextBlocks { get; } = new BlockFormat(SearchValues.Create(" \n\r\t\v\f"u8));

    /// <summary>A whole file as one record, unchanged.</summary>
    public static IRecordFormat WholeFiles { get; } = new WholeFileFormat(InputContent.Raw);

    /// <summary>A file's text as one record: decompressed, and in UTF-8.</summary>
    public static IRecordFormat WholeTexts { get; } = new WholeFileFormat(InputContent.Text);

    /// <summary>
    /// Comma-separated values by RFC 4180: fields may be quoted, and then hold separators, line breaks and doubled quotes. Blank lines are no records.
    /// <see cref="IMapTaskContext.Row"/> has the fields. A row with wrong quotes, or with more fields than the header, is a bad record.
    /// </summary>
    /// <param name="separator">The separator of fields. Null: it is detected from each file's header among comma, semicolon, TAB and |, or read from a first line <c>sep=;</c>.</param>
    /// <param name="header">The number of the record with the names of the columns, from 1; 0 if there is none.</param>
    /// <exception cref="ArgumentException">
    /// The separator is not ASCII, or is a quote or a line break; or the header is negative.
    /// </exception>
    public static IRecordFormat Csv(char? separator = null, int header = 1)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(header);
        if (separator is { } given && (!char.IsAscii(given) || given is '"' or '\r' or '\n' or '\0')) throw new ArgumentException("the separator must be an ASCII character, and neither a quote nor a line break", nameof(separator));
        return new CsvFormat((byte)(separator ?? 0), header, hasQuotes: true);
    }

    /// <summary>Values separated by TABs, one record a line. Quotes have no special meaning.</summary>
    /// <param name="header">The number of the line with the names of the columns, from 1; 0 if there is none.</param>
    /// <exception cref="ArgumentOutOfRangeException">The header is negative.</exception>
    public static IRecordFormat Tsv(int header = 1)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(header);
        return new CsvFormat((byte)'\t', header, hasQuotes: false);
    }

    /// <summary>A JSON object in each line.</summary>
    public static IRecordFormat JsonLines { get; } = new JsonFormat(isByLine: true);

    /// <summary>JSON objects, in sequence or in a list, each over any number of lines. One task reads a file.</summary>
    public static IRecordFormat Json { get; } = new JsonFormat(isByLine: false);

    /// <summary>Records of one size.</summary>
    /// <param name="bytes">The size of a record in bytes, at least 1.</param>
    /// <exception cref="ArgumentOutOfRangeException">The size is below 1.</exception>
    public static IRecordFormat FixedSize(int bytes) => new FixedSizeFormat(bytes);

    /// <summary>The size of a format's records; null unless it is a result of <see cref="FixedSize"/>.</summary>
    internal static int? SizeOf(IRecordFormat format) => format is FixedSizeFormat ? (int)format.Alignment : null;

    private sealed class LineFormat : IFieldFormat
    {
        public long Alignment => 1;

        public int LookBehind => 1;

        public InputContent Content => InputContent.Text;

        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        public bool TryRead(ReadOnlySpan<byte> buffer, int owned, bool isLast, out int recordBytes, out int consumedBytes)
        {
            recordBytes = buffer.IndexOf((byte)'\n');
            consumedBytes = recordBytes + 1;
            if (recordBytes < 0)
            {
                if (!isLast) return false;
                recordBytes = consumedBytes = buffer.Length;
            }

            if (recordBytes > 0 && buffer[recordBytes - 1] == '\r') recordBytes--;
            return true;
        }

        // As in awk, blanks separate fields.
        public void Split(ReadOnlySpan<byte> record, FieldNames? names, Row row)
        {
            row.Begin(null);
            while ((record = record.TrimStart(" \t"u8)).Length > 0)
            {
                int end = record.IndexOfAny((byte)' ', (byte)'\t');
                if (end < 0) end = record.Length;
                row.Add(record[..end]);
                record = record[end..];
            }
        }
    }

    private sealed class BlockFormat(SearchValues<byte> delimiters) : IRecordFormat
    {
        public long Alignment => 1;

        public int LookBehind => 1;

        public InputContent Content => InputContent.Text;

        public bool HoldsLines => true;

        public bool TryRead(ReadOnlySpan<byte> buffer, int owned, bool isLast, out int recordBytes, out int consumedBytes)
        {
            // The last line of the part is the one that ends with the first delimiter at or after the part's last byte.
            int end = buffer.Length < owned ? -1 : buffer[(owned - 1)..].IndexOfAny(delimiters);
            end = end >= 0 ? owned - 1 + end : !isLast ? buffer[..Math.Min(owned, buffer.Length)].LastIndexOfAny(delimiters) : buffer.Length - 1;
            recordBytes = consumedBytes = end + 1;
            return end >= 0;
        }
    }

    private sealed class WholeFileFormat(InputContent content) : IRecordFormat
    {
        public long Alignment => 0;

        public int LookBehind => 0;

        public InputContent Content => content;

        public bool TryRead(ReadOnlySpan<byte> buffer, int owned, bool isLast, out int recordBytes, out int consumedBytes)
        {
            recordBytes = consumedBytes = buffer.Length;
            return isLast;
        }
    }

    private sealed class FixedSizeFormat : IRecordFormat
    {
        private readonly int _bytes;

        public FixedSizeFormat(int bytes)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(bytes, 1);
            _bytes = bytes;
        }

        public long Alignment => _bytes;

        public int LookBehind => 0;

        public InputContent Content => InputContent.Decompressed;

        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        public bool TryRead(ReadOnlySpan<byte> buffer, int owned, bool isLast, out int recordBytes, out int consumedBytes)
        {
            recordBytes = consumedBytes = _bytes;
            return buffer.Length >= _bytes;
        }
    }
}
