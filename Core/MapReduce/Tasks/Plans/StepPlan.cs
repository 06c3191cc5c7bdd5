using System.Text;
using Quorleans.MapReduce.Engine;

namespace Quorleans.MapReduce.Tasks;

/// <summary>The result of a plan task, which all tasks of its step use. It is in a file that never changes.</summary>
internal sealed record StepPlan
{
    private const int Version = 1;

    // The layout is the same. Earlier programs must refuse such a plan, because they would sort and reduce.
    private const int MapOnlyVersion = 2;

    // The layout is the same. Earlier programs must refuse such a plan, because they would send a key to another reduce task.
    private const int EqualKeysVersion = 3;

    public required int Step { get; init; }

    public required string Name { get; init; }

    /// <summary>The number of reduce tasks, or of copy tasks if <see cref="IsMapOnly"/>.</summary>
    public required int Reducers { get; init; }

    /// <summary>Whether the step has 0 reducers: see <see cref="MapOnly"/>.</summary>
    public bool IsMapOnly { get; init; }

    /// <summary>Whether <see cref="EqualKeys"/> chooses the partitions. A step that an earlier program has planned keeps its own.</summary>
    public bool JoinsEqualKeys { get; init; }

    /// <summary>The number of files read.</summary>
    public required int InputFiles { get; init; }

    /// <summary>One for each map task.</summary>
    public required IReadOnlyList<InputSplit> Splits { get; init; }

    /// <summary>The first key of each partition but the first, when outputs are ranges of keys.</summary>
    public IReadOnlyList<byte[]>? Bounds { get; init; }

    /// <summary>Whether the inputs are files with keys that were scanned in the store.</summary>
    public bool ReadsStore { get; init; }

    /// <summary>The input's size in bytes.</summary>
    public long InputBytes => Splits.Sum(static split => split.Bytes);

    private int WrittenVersion => this switch
    {
        { IsMapOnly: true } => MapOnlyVersion,
        { JoinsEqualKeys: true } => EqualKeysVersion,
        _ => Version,
    };

    /// <summary>The partitioner that all map tasks of the step use.</summary>
    public IPartitioner PartitionerOf(JobDefinition definition)
    {
        if (Bounds is not null) return new RangePartitioner(Bounds, definition.KeyOrder);
        if (!JoinsEqualKeys) return definition.Partitioner;
        return EqualKeys.PartitionerOf(definition, Reducers)
            ?? throw new MapReduceException(JobFailure.UserCode, $"the KeyOrder of {Name} has changed since the job began");
    }

    public void Write(string path, bool durable)
    {
        using MemoryStream bytes = new();
        using (BinaryWriter writer = new(bytes, Encoding.UTF8, leaveOpen: true))
        {
            writer.Write7BitEncodedInt(WrittenVersion);
            writer.Write7BitEncodedInt(Step);
            writer.Write(Name);
            writer.Write7BitEncodedInt(Reducers);
            writer.Write7BitEncodedInt(InputFiles);
            writer.Write(ReadsStore);
            WriteSplits(writer);
            writer.Write(Bounds is not null);
            writer.Write7BitEncodedInt(Bounds?.Count ?? 0);
            foreach (byte[] bound in Bounds ?? [])
            {
                writer.Write7BitEncodedInt(bound.Length);
                writer.Write(bound);
            }

            WriteMarks(writer);
        }

        SealedFile.Write(path, bytes.GetBuffer().AsSpan(0, (int)bytes.Length), durable);
    }

    /// <exception cref="MapReduceException">It cannot be read, or is damaged.</exception>
    public static StepPlan Read(string path)
    {
        try
        {
            using BinaryReader reader = new(new MemoryStream(SealedFile.Read(path).ToArray()), Encoding.UTF8);
            int version = reader.Read7BitEncodedInt();
            if (version is not (Version or MapOnlyVersion or EqualKeysVersion))
                throw new InvalidDataException(FileFormat.Newer(path, version, EqualKeysVersion).TrimEnd('.'));
            StepPlan plan = new()
            {
                IsMapOnly = version == MapOnlyVersion,
                JoinsEqualKeys = version == EqualKeysVersion,
                Step = reader.Read7BitEncodedInt(),
                Name = reader.ReadString(),
                Reducers = reader.Read7BitEncodedInt(),
                InputFiles = reader.Read7BitEncodedInt(),
                ReadsStore = reader.ReadBoolean(),
                Splits = ReadSplits(reader),
            };
            bool isRanged = reader.ReadBoolean();
            byte[][] bounds = new byte[reader.Read7BitEncodedInt()][];
            for (int i = 0; i < bounds.Length; i++) bounds[i] = reader.ReadBytes(reader.Read7BitEncodedInt());
            return plan with { Bounds = isRanged ? bounds : null, Splits = ReadMarks(reader, plan.Splits) };
        }
        catch (InvalidDataException e)
        {
            throw new MapReduceException(JobFailure.CorruptIntermediate, $"the job's plan is damaged: {e.Message}; run the job again, and check the disk", e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new MapReduceException(JobFailure.Storage, $"the job's plan {path} cannot be read: {e.Message}", e);
        }
    }

    // Thousands of splits mostly share their files, and a folder's files their beginning.
    private void WriteSplits(BinaryWriter writer)
    {
        Dictionary<string, int> numbers = new(StringComparer.Ordinal);
        writer.Write7BitEncodedInt(Splits.Count);
        foreach (InputSplit split in Splits)
        {
            writer.Write7BitEncodedInt(split.Ranges.Count);
            foreach (FileRange range in split.Ranges)
            {
                bool isNew = numbers.TryAdd(range.Path, numbers.Count);
                writer.Write7BitEncodedInt(numbers[range.Path]);
                if (isNew) writer.Write(range.Path);
                writer.Write7BitEncodedInt64(range.Start);
                writer.Write7BitEncodedInt64(range.End);
            }
        }
    }

    // The marks come last. Earlier programs stop reading before them, so plans work in both directions during a rolling upgrade.
    private void WriteMarks(BinaryWriter writer)
    {
        FileRange[] files = FilesOf(Splits);
        if (Array.Exists(files, static file => file.Mark is null)) return;
        foreach (InputMark mark in files.Select(static file => file.Mark!.Value))
        {
            writer.Write7BitEncodedInt64(mark.Bytes);
            writer.Write(mark.Checksum);
        }
    }

    private static IReadOnlyList<InputSplit> ReadMarks(BinaryReader reader, IReadOnlyList<InputSplit> splits)
    {
        if (reader.BaseStream.Position == reader.BaseStream.Length) return splits;
        Dictionary<string, InputMark> marks = new(StringComparer.Ordinal);
        foreach (FileRange file in FilesOf(splits)) marks.Add(file.Path, new InputMark(reader.Read7BitEncodedInt64(), reader.ReadUInt32()));
        return [.. splits.Select(split => new InputSplit([.. split.Ranges.Select(range => range with { Mark = marks[range.Path] })]))];
    }

    private static FileRange[] FilesOf(IReadOnlyList<InputSplit> splits) =>
        [.. splits.SelectMany(static split => split.Ranges).DistinctBy(static range => range.Path, StringComparer.Ordinal)];

    private static InputSplit[] ReadSplits(BinaryReader reader)
    {
        List<string> paths = [];
        InputSplit[] splits = new InputSplit[reader.Read7BitEncodedInt()];
        for (int i = 0; i < splits.Length; i++)
        {
            FileRange[] ranges = new FileRange[reader.Read7BitEncodedInt()];
            for (int j = 0; j < ranges.Length; j++)
            {
                int number = reader.Read7BitEncodedInt();
                if (number == paths.Count) paths.Add(reader.ReadString());
                ranges[j] = new FileRange(paths[number], reader.Read7BitEncodedInt64(), reader.Read7BitEncodedInt64());
            }

            splits[i] = new InputSplit(ranges);
        }

        return splits;
    }
}
