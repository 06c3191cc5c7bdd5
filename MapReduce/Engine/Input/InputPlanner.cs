using System.ComponentModel;
using Microsoft.Win32.SafeHandles;

namespace Quorleans.MapReduce.Engine;

/// <summary>Cuts input files into splits.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class InputPlanner
{
    private const long SmallestSplit = 4 << 20;
    private const long LargestSplit = 64 << 20;
    private const int MaxRecordBytes = 64 << 20;

    /// <summary>
    /// The splits, in the order of the files. Large files are cut, small ones packed together, so that neither 10,000 small files nor one large
    /// one determines the parallelism.
    /// </summary>
    /// <param name="files">Full paths.</param>
    /// <param name="format">The format of the records.</param>
    /// <param name="slots">The number of concurrent tasks.</param>
    /// <param name="splitBytes">The size of a split; 0: chosen by the input's size.</param>
    /// <exception cref="MapReduceException">A file no longer exists.</exception>
    public static IReadOnlyList<InputSplit> Plan(IReadOnlyList<string> files, IRecordFormat format, int slots, long splitBytes = 0) =>
        Plan(files, InputReading.Of(format), slots, splitBytes, MaxRecordBytes, null, CancellationToken.None);

    /// <summary>Divides files into splits.</summary>
    /// <param name="files">Full paths.</param>
    /// <param name="reading">The options for reading them.</param>
    /// <param name="slots">The number of concurrent tasks.</param>
    /// <param name="splitBytes">The size of a split; 0: chosen by the input's size.</param>
    /// <param name="maxRecordBytes">The longest record.</param>
    /// <param name="progress">Gets the number of bytes that are planned, while files are read.</param>
    /// <param name="cancellation">Cancels the reading.</param>
    internal static IReadOnlyList<InputSplit> Plan(
        IReadOnlyList<string> files, InputReading reading, int slots, long splitBytes, int maxRecordBytes, Action<long>? progress, CancellationToken cancellation)
    {
        InputState[] states = [.. files.Select(StateOf)];
        long[] lengths = [.. states.Select(static state => state.Mark.Bytes)];
        if (splitBytes <= 0) splitBytes = Math.Clamp(lengths.Sum() / (slots * 4L), SmallestSplit, LargestSplit);
        List<InputSplit> splits = [];
        List<FileRange> pack = [];
        long packed = 0;
        long planned = 0;
        for (int i = 0; i < files.Count; i++)
        {
            long alignment = reading.Format.Alignment;
            bool isCut = EndOf(0, lengths[i], alignment, splitBytes) < lengths[i];
            // Offsets in decoded text are not offsets in the file.
            if (isCut && !reading.IsPlain(files[i])) (isCut, alignment) = (false, 0);
            IReadOnlyList<long>? cuts = isCut && reading.Format is IFieldFormat { HasLinesInRecords: true } ? FindCuts(i) : null;
            for (long start = 0; start < lengths[i];)
            {
                long end = cuts is null ? EndOf(start, lengths[i], alignment, splitBytes) : cuts.FirstOrDefault(cut => cut > start, lengths[i]);
                if (packed + (end - start) > splitBytes) Close();
                pack.Add(new FileRange(files[i], start, end) { State = states[i], Mark = states[i].Mark });
                packed += end - start;
                start = end;
            }

            planned += lengths[i];
        }

        Close();
        return splits;

        void Close()
        {
            if (pack.Count > 0) splits.Add(new InputSplit([.. pack]));
            pack.Clear();
            packed = 0;
        }

        // Reads all records, because only this shows which line feeds are part of a record.
        List<long> FindCuts(int file)
        {
            List<long> cuts = [];
            using RecordReader reader = new(reading, maxRecordBytes, cancellation);
            reader.Open(new FileRange(files[file], 0, lengths[file]));
            long next = splitBytes;
            while (reader.TryRead(out _))
            {
                if (reader.Position < next) continue;
                cuts.Add(reader.Position);
                next = reader.Position + splitBytes;
                progress?.Invoke(planned + reader.Position);
            }

            return cuts;
        }
    }

    private static long EndOf(long start, long length, long alignment, long splitBytes)
    {
        if (alignment == 0) return length;
        long end = start + Math.Max(alignment, splitBytes / alignment * alignment);

        // A small remainder joins the previous split.
        return end + (splitBytes / 10) >= length ? length : end;
    }

    // The splits end at the length in the state, so a file whose length says nothing about its content would be cut silently.
    private static InputState StateOf(string path)
    {
        try
        {
            if (Directory.Exists(path)) throw Unreadable(path, "it is a folder");
            InputState state = InputState.Of(path) ?? throw Unreadable(path, "it does not exist, or is a link that leads nowhere");
            if (state.Kind != FileKind.File && path != "/dev/null") throw Unreadable(path, "it is a pipe, a socket or a device");
            if (state is { Kind: FileKind.File, Mark.Bytes: 0 } && HasContentWithoutLength(path))
                throw Unreadable(path, "its file system reports no length for it; copy it to another file system");
            return state;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unreadable(path, e.Message, e);
        }
    }

    // The length is asked for again, because a log may just have got its first line.
    private static bool HasContentWithoutLength(string path)
    {
        using SafeFileHandle file = File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        return RandomAccess.Read(file, stackalloc byte[1], 0) > 0 && FileFacts.Find(path) is { Bytes: 0 };
    }

    private static MapReduceException Unreadable(string path, string why, Exception? e = null) =>
        new(JobFailure.Input, $"the input {path} cannot be read: {why}", e);
}
