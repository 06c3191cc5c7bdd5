namespace Quorleans.MapReduce.Engine;

// Reads what stands before the rows of a CSV or TSV file: Excel's line with the separator, titles and the header.
internal sealed partial class RecordReader
{
    private const int RowsForSeparator = 20;

    // Each part of a file needs the header, and must not take it for a row.
    private long CopyTableHead()
    {
        using RecordReader first = new(reading, maxRecordBytes, cancellation);
        first.Open(_range with { Start = 0 });
        Use(first._format);
        _names = first._names;
        return first._position;
    }

    private void ReadTableHead(CsvFormat table)
    {
        if (table.HeaderRecord <= 1) PassBlanks();
        if (TryPeek(out ReadOnlySpan<byte> record) && record is [(byte)'s', (byte)'e', (byte)'p', (byte)'=', byte named] && named != '"')
        {
            if (table.Separator == 0) Use(table = table.With(named));
            Pass();
            if (table.HeaderRecord <= 1) PassBlanks();
        }

        if (table.HeaderRecord == 0)
        {
            if (table.Separator == 0) Use(table.With(SeparatorOfRows(table)));
            return;
        }

        int titles = 0;
        for (; titles + 1 < table.HeaderRecord && TryPeek(out _); titles++) Pass();
        if (TryPeek(out record)) ReadHeader(table, record.ToArray());
        else if (titles > 0) throw Malformed($"ends before line {table.HeaderRecord}, in which --header expects the names of the columns");
    }

    private void ReadHeader(CsvFormat given, byte[] header)
    {
        CsvFormat table = given.Separator != 0 ? given : given.With(CsvSeparators.OfHeader(header) ?? throw Malformed(
            $"has several kinds of separators in its header, {Describe.Bytes(header)}; name the right one, such as --separator ';'"));
        Use(table);

        // The separator determines which quotes open a field, and so where the header ends.
        TryPeek(out ReadOnlySpan<byte> record);
        header = record.ToArray();
        if ((table.HasReturnAsLineEnd(header) ? CsvFormat.MixedLineEnds : table.CountFields(header, out _)) is { } problem)
            throw Malformed($"has a malformed header{InLine(_position)}: {problem}");
        Row row = new();
        table.Split(header, null, row);
        string[] names = [.. Enumerable.Range(0, row.Count).Select(i => row[i].Trim())];
        Pass();
        PassBlanks();
        bool hasRow = TryPeek(out record);

        // The index of a table with one column often has no name.
        bool isTitle = names.Length > 1
            ? names is not ["", not ""] && names.Count(static name => name.Length > 0) < 2
            : table.HeaderRecord == 1 && hasRow && HasSeveralFields(given, record);
        if (isTitle)
        {
            throw Malformed($"begins with {Describe.Bytes(header)}, which looks like a title above the names of the columns; "
                + "say in which line these stand, such as --header 3, or --header 0 when there are none");
        }

        // In any other file, an empty field at the end shows a separator too many in a value.
        table.CountFields(record, out int fields);
        _names = new FieldNames(names, header, Math.Clamp(fields - names.Length, 0, table.EmptyFieldsAtEnd(record)));
    }

    private static bool HasSeveralFields(CsvFormat table, ReadOnlySpan<byte> record)
    {
        if (table.Separator == 0 && CsvSeparators.OfHeader(record) is { } found) table = table.With(found);
        table.CountFields(record, out int fields);
        return fields > 1;
    }

    private byte SeparatorOfRows(CsvFormat table)
    {
        List<byte[]> rows = [];
        ReadOnlySpan<byte> rest = _buffer.AsSpan(_from, _to - _from);
        while (rows.Count < RowsForSeparator && !rest.IsEmpty && table.TryRead(rest, rest.Length, _isLast, out int bytes, out int consumed))
        {
            if (!table.IsBlank(rest[..bytes])) rows.Add(rest[..bytes].ToArray());
            rest = rest[consumed..];
        }

        return CsvSeparators.OfRows(rows) ?? throw Malformed(
            $"has several kinds of separators in its first rows, {Describe.Bytes(rows[0])}; name the right one, such as --separator ';'");
    }

    private void PassBlanks()
    {
        while (TryPeek(out ReadOnlySpan<byte> record) && _fields!.IsBlank(record)) Pass();
    }

    // The next record, even if it lies behind the end of the part.
    private bool TryPeek(out ReadOnlySpan<byte> record)
    {
        bool isThere = TryTake(int.MaxValue, out int bytes, out _);
        record = _buffer.AsSpan(_from, bytes);
        return isThere;
    }

    private void Pass()
    {
        TryTake(int.MaxValue, out int bytes, out int consumed);
        if (_isText) _invalidBytes += Utf8Text.CountInvalid(_buffer.AsSpan(_from, bytes), out _);
        if (_decoded is null) BytesRead += Math.Clamp(_range.End - _position, 0, consumed);
        Advance(consumed);
    }
}
