using System.Buffers;
using System.Globalization;
using System.Text;

namespace Quorleans.MapReduce.Applications;

/// <summary>A part of the sort key, encoded so that its bytes have the requested order.</summary>
/// <param name="Column">A column's name, or its number from 1; 0 is the whole record.</param>
/// <param name="IsNumber">Whether fields are compared as numbers.</param>
/// <param name="IsReverse">Whether the greatest comes first.</param>
/// <param name="IgnoresCase">Whether upper and lower case are equal.</param>
/// <param name="Point">The decimal separator. The other one of point and comma, spaces and apostrophes may then separate thousands. Null: a point, and numbers with commas are refused.</param>
internal sealed record SortKey(string Column, bool IsNumber, bool IsReverse, bool IgnoresCase, byte? Point)
{
    private const byte Negative = 1, Zero = 2, Positive = 3, NoNumber = 0;
    private const int ExponentBias = 1 << 30;

    // Programs that follow the Swedish, Finnish or Norwegian culture write it for negative numbers.
    private static ReadOnlySpan<byte> MinusSign => "\u2212"u8;

    /// <summary>Reads <c>COLUMN[:number][:reverse][:ignore-case],…</c>.</summary>
    /// <exception cref="JobArgumentException">The text has another form.</exception>
    public static SortKey[] Parse(string text, byte? point)
    {
        List<SortKey> keys = [];
        foreach (string part in text.Split(','))
        {
            string[] words = part.Split(':');
            string[] options = words[1..];
            if (words[0].Length == 0 || Array.Find(options, static option => option is not ("number" or "reverse" or "ignore-case")) is not null)
                throw new JobArgumentException($"the argument by must be COLUMN[:number][:reverse][:ignore-case], or several of them with commas between; \"{part}\" is not");
            keys.Add(new SortKey(words[0], options.Contains("number"), options.Contains("reverse"), options.Contains("ignore-case"), point));
        }

        return [.. keys];
    }

    /// <summary>Appends the key of a record.</summary>
    /// <exception cref="FormatException">The file has no such column.</exception>
    public void Write(ReadOnlySpan<byte> record, IMapTaskContext context, ArrayBufferWriter<byte> to, NumbersAsText? numbers)
    {
        ReadOnlySpan<byte> field = Field(record, context);
        numbers?.Add(field);
        int start = to.WrittenCount;
        if (IsNumber)
        {
            if (!TryWriteNumber(field, to))
            {
                if (Point is null && field.Contains((byte)',')) RefuseAmbiguous(field);
                if (!field.Trim(" \t"u8).IsEmpty) context.Count($"values in column {Column} that are no numbers and come {(IsReverse ? "last" : "first")}");
                to.Write((ReadOnlySpan<byte>)[NoNumber]);
            }
        }
        else
        {
            WriteText(IgnoresCase ? Encoding.UTF8.GetBytes(Encoding.UTF8.GetString(field).ToUpperInvariant()) : field, to);
        }

        if (!IsReverse) return;
        Span<byte> written = System.Runtime.InteropServices.MemoryMarshal.AsMemory(to.WrittenMemory).Span[start..];
        for (int i = 0; i < written.Length; i++) written[i] = (byte)~written[i];
    }

    private ReadOnlySpan<byte> Field(ReadOnlySpan<byte> record, IMapTaskContext context)
    {
        if (Column == "0") return record;
        Row row = context.Row;
        int index = row.IndexOfColumn(Column);
        if (index >= 0) return row.Utf8(index);
        if (MayBeMissing(row, hasHeader: !context.Header.IsEmpty))
        {
            context.Count($"records without column {Column}, which is taken as empty");
            return [];
        }

        throw new FormatException(row.Names.Count == 0
            ? $"there is no column \"{Column}\"; there are {row.Count} without names: give the number"
            : $"there is no column \"{Column}\"; there are {string.Join(", ", row.Names.Where(static name => name.Length > 0))}. If the names stand in another line, say in which one, such as --header 3");
    }

    // A row may be shorter than its header, a line may have fewer words than others, and a JSON object need not have each property.
    private bool MayBeMissing(Row row, bool hasHeader) => hasHeader
        ? row.Names.Contains(Column, StringComparer.OrdinalIgnoreCase) || Row.NumberOfColumn(Column) <= row.Names.Count
        : row.Names.Count > 0 || row.Count == 0 || Row.NumberOfColumn(Column) is not null;

    // 1,250 is a thousand in one country and one and a quarter in another.
    private void RefuseAmbiguous(ReadOnlySpan<byte> field)
    {
        ArrayBufferWriter<byte> unused = new();
        if (!(this with { Point = (byte)',' }).TryWriteNumber(field, unused) && !(this with { Point = (byte)'.' }).TryWriteNumber(field, unused)) return;
        throw new FormatException($"the number {Encoding.UTF8.GetString(field)} in column {Column} has a comma: add --arg decimal=comma if it separates decimals, or --arg decimal=point if it separates thousands");
    }

    // A zero byte within the text becomes 0 255; 0 0 ends it, so that a shorter text comes first whatever follows.
    private static void WriteText(ReadOnlySpan<byte> text, ArrayBufferWriter<byte> to)
    {
        while (text.IndexOf((byte)0) is >= 0 and int zero)
        {
            to.Write(text[..(zero + 1)]);
            to.Write((ReadOnlySpan<byte>)[0xFF]);
            text = text[(zero + 1)..];
        }

        to.Write(text);
        to.Write((ReadOnlySpan<byte>)[0, 0]);
    }

    // The length of the separator at the beginning of a text; 0: there is none. Besides point and comma these are spaces, no-break spaces and apostrophes.
    private int ThousandsSeparatorBytes(ReadOnlySpan<byte> text)
    {
        if (Point is null) return 0;
        if (text[0] is (byte)' ' or (byte)'\'' || text[0] == (Point == (byte)',' ? (byte)'.' : (byte)',')) return 1;
        return text.StartsWith("\u00A0"u8) ? 2 : text.StartsWith("\u202F"u8) || text.StartsWith("\u2019"u8) ? 3 : 0;
    }

    // Sign, power of ten of the first digit, digits: exact for numbers of any length.
    public bool TryWriteNumber(ReadOnlySpan<byte> text, ArrayBufferWriter<byte> to)
    {
        text = text.Trim(" \t"u8);
        int minusBytes = text.StartsWith("-"u8) ? 1 : text.StartsWith(MinusSign) ? MinusSign.Length : 0;
        bool isNegative = minusBytes > 0;
        text = text[(text.StartsWith("+"u8) ? 1 : minusBytes)..];
        byte point = Point ?? (byte)'.';
        int exponent = 0;
        int e = text.IndexOfAny((byte)'e', (byte)'E');
        if (e >= 0)
        {
            if (!int.TryParse(text[(e + 1)..], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out exponent) || Math.Abs((long)exponent) > ExponentBias / 2) return false;
            text = text[..e];
        }

        Span<byte> digits = text.Length <= 256 ? stackalloc byte[text.Length] : new byte[text.Length];
        int count = 0;
        int whole = -1;
        int seen = 0;
        int sinceGroup = -1;
        for (int i = 0; i < text.Length; i++)
        {
            byte b = text[i];
            if (b == point && whole < 0 && sinceGroup is -1 or 3)
            {
                whole = seen;
                sinceGroup = -1;
            }
            else if (whole < 0 && seen > 0 && sinceGroup is -1 or 3 && ThousandsSeparatorBytes(text[i..]) is > 0 and int separator)
            {
                // In 0.125 and 1234.567 the point separates no thousands.
                if (sinceGroup < 0 && (seen > 3 || digits[0] == '0')) return false;
                sinceGroup = 0;
                i += separator - 1;
            }
            else if (b is >= (byte)'0' and <= (byte)'9')
            {
                seen++;
                if (sinceGroup >= 0) sinceGroup++;
                digits[count++] = b;
            }
            else
            {
                return false;
            }
        }

        if (seen == 0 || sinceGroup is not (-1 or 3)) return false;
        int leading = digits[..count].IndexOfAnyExcept((byte)'0');
        if (leading < 0)
        {
            to.Write((ReadOnlySpan<byte>)[Zero]);
            return true;
        }

        ReadOnlySpan<byte> significant = digits[leading..count].TrimEnd((byte)'0');
        to.Write((ReadOnlySpan<byte>)[isNegative ? Negative : Positive]);
        int start = to.WrittenCount;
        System.Buffers.Binary.BinaryPrimitives.WriteInt32BigEndian(to.GetSpan(sizeof(int)), (whole < 0 ? seen : whole) - leading + exponent + ExponentBias);
        to.Advance(sizeof(int));
        to.Write(significant);
        to.Write((ReadOnlySpan<byte>)[0]);
        if (!isNegative) return true;
        Span<byte> written = System.Runtime.InteropServices.MemoryMarshal.AsMemory(to.WrittenMemory).Span[start..];
        for (int i = 0; i < written.Length; i++) written[i] = (byte)~written[i];
        return true;
    }
}
