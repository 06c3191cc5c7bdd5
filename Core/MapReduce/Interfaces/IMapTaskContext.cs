using System.Text;

namespace Quorleans.MapReduce;

/// <summary>A map task's context: where the record comes from.</summary>
public interface IMapTaskContext : ITaskContext
{
    /// <summary>The full path of the record's file.</summary>
    string InputPath { get; }

    /// <summary>The offset in bytes at which the record begins in the file.</summary>
    long Position { get; }

    /// <summary>The record's fields, for formats that have fields: CSV, TSV, JSON, and lines, whose fields are separated by blanks. Valid until the next record.</summary>
    /// <exception cref="InvalidOperationException">The format has no fields.</exception>
    /// <exception cref="FormatException">The record is malformed.</exception>
    Row Row => throw new InvalidOperationException("the records of this job have no fields; give it another format, such as --format csv");

    /// <summary>The record with the names of the file's columns, unchanged; empty if there is none.</summary>
    ReadOnlySpan<byte> Header => [];

    /// <summary>
    /// Resolves the escapes of the job's format, for mappers that search a record's text or count its words. In JSON, <c>caf\u00e9</c>
    /// becomes <c>café</c>; in CSV, a doubled quote becomes one quote. Records of other formats stay as they are.
    /// </summary>
    /// <param name="record">A whole record, as the mapper got it.</param>
    /// <returns>UTF-8; valid until the next call or record.</returns>
    ReadOnlySpan<byte> Unescape(ReadOnlySpan<byte> record) => record;

    /// <summary>The same as <see cref="Unescape(ReadOnlySpan{byte})"/>, for mappers whose records are strings.</summary>
    /// <param name="record">A whole record, as the mapper got it.</param>
    string Unescape(string record) =>
        record.AsSpan().ContainsAny('\\', '"') ? Encoding.UTF8.GetString(Unescape(Encoding.UTF8.GetBytes(record))) : record;
}
