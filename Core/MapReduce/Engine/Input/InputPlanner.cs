using System.ComponentModel;
using Microsoft.Win32.SafeHandles;

namespace Quorleans.MapReduce.Engine;

/// <summary>Cuts input files into splits.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class InputPlanner
{
    private const long SmallestSplit = 4 << 20;
    private const long LargestSplit = 64 << 20;

    // A requested number of tasks shares an input up to this size by its records, and a larger one by its bytes.
    private const long ShortListBytes = 1 << 20;
    private const int PartsPerTask = 16;

    // A part that ended with a byte-order mark would lose the first record.
    private const long SmallestPart = 16;

    /// <summary>
    /// The splits, in the order of the files. Large files are cut, small ones packed together, so that neither 10,000 small files
    /// nor one large one determines the parallelism. Unless a size is given, files are never packed into fewer splits than there are slots.
    /// </summary>
    /// <param name="files">Full paths.</param>
    /// <param name="format">The format of the records.</param>
    /// <param name="slots">The number of concurrent tasks.</param>
    /// <param name="splitBytes">The size of a split; 0: chosen by the input's size.</param>
    /// <exception cref="MapReduceException">A file no longer exists.</exception>
    public static IReadOnlyList<InputSplit> Plan(IReadOnlyList<string> files, IRecordFormat format, int slots, long splitBytes = 0) =>
        Plan(files, InputReading.Of(format), slots, new JobRequest { Jobs = [], Inputs = files, Output = "", SplitBytes = splitBytes });

    /// <summary>Divides files into splits.</summary>
    /// <param name="slots">The number of concurrent tasks.</param>
    /// <param name="progress">Gets the number of bytes that are planned, while files are read.</param>
    internal static IReadOnlyList<InputSplit> Plan(
        IReadOnlyList<string> paths, InputReading reading, int slots, JobSettings settings, Action<long>? progress = null,
        CancellationToken cancellation = default)
    {
        List<FileRange> files = [.. paths.Select(WholeFile).Where(static file => file.Bytes > 0)];
        FileCutter cutter = new(reading, settings.MaxRecordBytes, progress, cancellation);
        if (settings.Maps is { } maps) return PlanTasks(files, reading, cutter, maps);
        bool isChosen = settings.SplitBytes > 0;
        long splitBytes = isChosen ? settings.SplitBytes : Math.Clamp(files.Sum(BytesOf) / (slots * 4L), SmallestSplit, LargestSplit);
        List<FileRange> parts = cutter.Cut(files, splitBytes, findsRecords: false);
        List<InputSplit> splits = SplitPacking.BySize(parts, splitBytes);
        bool leavesSlotsIdle = splits.Count < Math.Min(slots, parts.Count);
        return leavesSlotsIdle && !isChosen ? SplitPacking.ByCount(parts, slots, BytesOf) : splits;
    }

    private static List<InputSplit> PlanTasks(List<FileRange> files, InputReading reading, FileCutter cutter, int maps)
    {
        if (maps < 1) throw new MapReduceException(JobFailure.Input, $"the number of map tasks is {maps}; it must be 1 or more");
        long bytes = files.Sum(BytesOf);
        bool isFramed = reading.Format is IFramedRecordFormat;
        bool canStartAtAnyRecord = isFramed || reading.Format is IFieldFormat { Alignment: 1 };
        if (bytes <= ShortListBytes && canStartAtAnyRecord)
        {
            // The time that a mapper spends on a URL or a file name does not depend on its length.
            List<FileRange> records = cutter.Cut(files, partBytes: 1, findsRecords: true);
            bool areAllCut = files.TrueForAll(file => reading.IsPlain(file.Path));
            return SplitPacking.ByCount(records, maps, areAllCut ? static _ => 1 : BytesOf);
        }

        long partBytes = Math.Clamp(bytes / maps / PartsPerTask, SmallestPart, LargestSplit);
        return SplitPacking.ByCount(cutter.Cut(files, partBytes, findsRecords: isFramed), maps, BytesOf);
    }

    private static long BytesOf(FileRange range) => range.Bytes;

    private static FileRange WholeFile(string path)
    {
        InputState state = StateOf(path);
        return new FileRange(path, 0, state.Mark.Bytes) { State = state, Mark = state.Mark };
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
