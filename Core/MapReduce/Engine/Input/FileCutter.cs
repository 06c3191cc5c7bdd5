namespace Quorleans.MapReduce.Engine;

/// <summary>Cuts files into parts that can be read on their own.</summary>
/// <param name="progress">Gets the number of bytes that are planned, while files are read.</param>
internal sealed class FileCutter(InputReading reading, int maxRecordBytes, Action<long>? progress, CancellationToken cancellation)
{
    private long _planned;

    /// <summary>Cuts files into parts of about a size, where their format allows that.</summary>
    /// <param name="findsRecords">Whether to read the files, so that each part begins with a record.</param>
    public List<FileRange> Cut(List<FileRange> files, long partBytes, bool findsRecords)
    {
        // Only reading a table shows which of its line feeds are inside a record.
        findsRecords |= reading.Format is IFieldFormat { HasLinesInRecords: true };
        long alignment = findsRecords ? 1 : reading.Format.Alignment;
        List<FileRange> parts = [];
        foreach (FileRange file in files)
        {
            // Offsets in decoded text are not offsets in the file.
            bool isCut = EndOf(0, file.End, alignment, partBytes) < file.End && reading.IsPlain(file.Path);
            if (!isCut) parts.Add(file);
            else if (findsRecords) CutAtRecords(file, partBytes, parts);
            else CutAtOffsets(file, partBytes, parts);
            _planned += file.Bytes;
        }

        return parts;
    }

    private void CutAtOffsets(FileRange file, long partBytes, List<FileRange> parts)
    {
        for (long start = 0; start < file.End; start = parts[^1].End)
            parts.Add(file with { Start = start, End = EndOf(start, file.End, reading.Format.Alignment, partBytes) });
    }

    private void CutAtRecords(FileRange file, long partBytes, List<FileRange> parts)
    {
        using RecordReader reader = new(reading, maxRecordBytes, cancellation);
        reader.Open(new FileRange(file.Path, 0, file.End));
        long start = 0;

        // The first record stays with the header and the byte-order mark.
        reader.TryRead(out _);
        while (reader.TryRead(out _))
        {
            if (reader.Position - start < partBytes) continue;
            parts.Add(file with { Start = start, End = reader.Position });
            start = reader.Position;
            progress?.Invoke(_planned + start);
        }

        parts.Add(file with { Start = start });
    }

    private static long EndOf(long start, long length, long alignment, long partBytes)
    {
        if (alignment == 0) return length;
        long end = start + Math.Max(alignment, partBytes / alignment * alignment);

        // A small remainder joins the previous part.
        return end + (partBytes / 10) >= length ? length : end;
    }
}
