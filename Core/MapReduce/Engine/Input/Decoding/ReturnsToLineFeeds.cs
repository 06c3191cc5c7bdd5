namespace Quorleans.MapReduce.Engine;

/// <summary>A text whose lines end with carriage returns alone, as on old Macs and in some exports, with line feeds instead.</summary>
internal sealed class ReturnsToLineFeeds(Stream text) : ReadOnlyStream
{
    private bool _isAfterReturn;

    /// <summary>Whether the lines of a text end with carriage returns alone, judged by its beginning.</summary>
    /// <remarks>
    /// A table may change to line feeds later. In other text with line feeds, a carriage return belongs to its line, as in a progress bar.
    /// </remarks>
    public static bool IsNeeded(ReadOnlySpan<byte> head, IRecordFormat format)
    {
        // Editors add a line feed to the end of any file.
        head = head.TrimEnd("\r\n"u8);
        if (!head.Contains((byte)'\r')) return false;
        if (!head.Contains((byte)'\n') && format is not CsvFormat { HasLinesInRecords: true }) return true;
        bool isQuoted = false, hasReturn = false;
        for (int at = 0; at < head.Length; at++)
        {
            if (head[at] == '"') isQuoted = !isQuoted;
            else if (head[at] == '\n' && !isQuoted) return format is CsvFormat table && table.HasReturnAsLineEnd(head[..at]);
            else if (head[at] == '\r' && !isQuoted) hasReturn = true;
        }

        return hasReturn;
    }

    public override int Read(Span<byte> buffer)
    {
        int kept = 0;
        while (kept == 0 && text.Read(buffer) is > 0 and int read)
        {
            foreach (byte b in buffer[..read])
            {
                // CR LF is one line end.
                if (b != '\n' || !_isAfterReturn) buffer[kept++] = b == '\r' ? (byte)'\n' : b;
                _isAfterReturn = b == '\r';
            }
        }

        return kept;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing) text.Dispose();
        base.Dispose(disposing);
    }
}
