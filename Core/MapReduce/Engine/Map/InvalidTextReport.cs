using System.Globalization;

namespace Quorleans.MapReduce.Engine;

/// <summary>Reports the files with bytes that are invalid in their encoding.</summary>
internal sealed class InvalidTextReport(MapSettings settings, InputReading reading)
{
    private const int MostFiles = 10;
    private int _files;

    /// <summary>Counts them under the file's name, or ends the job, as the job's definition says.</summary>
    /// <exception cref="MapReduceException">The job refuses such files.</exception>
    public void Add(RecordReader reader, FileRange range, MapContext context, CancellationToken cancellation)
    {
        if (settings.Definition.InvalidText == InvalidText.Refuse) throw Refused(reader.Encoding, range.Path, cancellation);
        string file = ++_files <= MostFiles ? context.InputPath : "more files";
        context.Count($"bytes that are not valid {reader.Encoding.ToUpperInvariant()} in {file}", reader.InvalidBytes);
        context.Release();
    }

    // Another part of the file may hold more: the message is the same whichever task finds them first.
    private MapReduceException Refused(string encoding, string path, CancellationToken cancellation)
    {
        using RecordReader whole = new(reading with { Format = RecordFormats.LineBlocks }, settings.MaxRecordBytes, cancellation);
        whole.Open(new FileRange(path, 0, FileFacts.Find(path)?.Bytes ?? 0));
        long line = 1;
        while (whole.TryRead(out ReadOnlySpan<byte> lines))
        {
            if (whole.InvalidBytes > 0)
            {
                if (Utf8Text.CountInvalid(lines, out int first) > 0) line += lines[..first].Count((byte)'\n');
                break;
            }

            line += lines.Count((byte)'\n');
        }

        while (whole.TryRead(out _))
        {
        }

        string place = whole.IsDecoded && encoding != "utf-8" ? "" : string.Create(CultureInfo.InvariantCulture, $", the first in line {line}");
        string what = whole.InvalidBytes == 1 ? "1 byte that is" : string.Create(CultureInfo.InvariantCulture, $"{whole.InvalidBytes} bytes that are");
        return new MapReduceException(JobFailure.Format,
            $"the input {path} has {what} not valid {encoding.ToUpperInvariant()}{place}; name its encoding, such as --encoding windows-1252, or read it as it is with --keep-invalid");
    }
}
