namespace Quorleans.MapReduce;

/// <summary>
/// How a file is cut into records. A file is read in parts; a part owns each record that begins in it, to the record's end, wherever that is.
/// Stateless: called by many threads.
/// </summary>
public interface IRecordFormat
{
    /// <summary>A part begins at a multiple of this many bytes; 0: a file is never cut into parts.</summary>
    long Alignment { get; }

    /// <summary>
    /// The number of bytes before its beginning at which a part starts to read, to skip the previous record: 1 for a delimiter of one byte. With 0, at each
    /// multiple of <see cref="Alignment"/> a record begins.
    /// </summary>
    int LookBehind { get; }

    /// <summary>
    /// The engine's conversion of a file's bytes before the format reads them. Offsets then count the bytes that the format sees. Default:
    /// <see cref="InputContent.Raw"/>.
    /// </summary>
    InputContent Content => InputContent.Raw;

    /// <summary>Whether a record has many lines. Reports then count its line feeds instead of the record. Default: false.</summary>
    bool HoldsLines => false;

    /// <summary>Takes the record at the buffer's beginning.</summary>
    /// <param name="buffer">The bytes that have been read so far, never empty.</param>
    /// <param name="owned">The number of bytes in the buffer that belong to the part, at least 1. It matters for formats that return several lines as one record.</param>
    /// <param name="isLast">Whether the file ends with the buffer.</param>
    /// <param name="recordBytes">The part of the buffer that is the record.</param>
    /// <param name="consumedBytes">The offset at which the next record begins: the length of the record with its delimiter.</param>
    /// <returns>False when the record's end is not there yet; with <paramref name="isLast"/> this means that the file is malformed.</returns>
    bool TryRead(ReadOnlySpan<byte> buffer, int owned, bool isLast, out int recordBytes, out int consumedBytes);
}
