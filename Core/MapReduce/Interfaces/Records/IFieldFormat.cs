using System.Buffers;

namespace Quorleans.MapReduce;

/// <summary>A format whose records have fields.</summary>
internal interface IFieldFormat : IRecordFormat
{
    /// <summary>
    /// Whether a record may contain a line feed, so that the file must be read from its beginning to find where records begin. Such a file is cut at
    /// positions that were found by reading it.
    /// </summary>
    bool HasLinesInRecords => false;

    /// <summary>Whether a record is only a blank line or, as spreadsheets write them, a row of separators. Such records are skipped.</summary>
    bool IsBlank(ReadOnlySpan<byte> record) => false;

    /// <summary>Checks a record before a mapper gets it. A mapper that reads no fields must not get merged records either.</summary>
    /// <param name="record">The record.</param>
    /// <param name="names">The file's header, if it has one.</param>
    /// <param name="isShort">Whether the record has fewer fields than the header.</param>
    /// <returns>The reason why the record is malformed; null if it is not.</returns>
    string? Check(ReadOnlySpan<byte> record, FieldNames? names, out bool isShort)
    {
        isShort = false;
        return null;
    }

    /// <summary>Splits a record into the fields of a row.</summary>
    /// <exception cref="FormatException">The record is malformed.</exception>
    void Split(ReadOnlySpan<byte> record, FieldNames? names, Row row);

    /// <summary>The record with its escapes resolved. If it has any, the result is in <paramref name="buffer"/>.</summary>
    ReadOnlySpan<byte> Unescape(ReadOnlySpan<byte> record, ArrayBufferWriter<byte> buffer) => record;

    /// <summary>The record without meaningless line breaks. If it has any, the result is in <paramref name="buffer"/>.</summary>
    ReadOnlySpan<byte> JoinLines(ReadOnlySpan<byte> record, ArrayBufferWriter<byte> buffer) => record;
}
