using System.ComponentModel;

namespace Quorleans.MapReduce.Engine;

/// <summary>Samples the input to find ranges of keys with about the same number of records.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class KeySampler
{
    private const int Places = 64;
    private const int BytesPerPlace = 32 * 1024;
    private const int MostKeys = 100_000;
    private const long MostBytesPerPlace = 4 << 20;

    /// <summary>Finds the first key of each partition but the first, for a <see cref="RangePartitioner"/>. The same input gives the same ones.</summary>
    /// <exception cref="MapReduceException">The input cannot be read, or the mapper fails.</exception>
    public static IReadOnlyList<byte[]> FindBounds(
        JobDefinition definition, JobArguments arguments, IReadOnlyList<InputSplit> splits, int partitions, int maxRecordBytes, CancellationToken cancellation) =>
        FindBounds(definition, arguments, splits, partitions, maxRecordBytes, InputReading.Of(definition, isFirst: true), cancellation);

    internal static IReadOnlyList<byte[]> FindBounds(
        JobDefinition definition, JobArguments arguments, IReadOnlyList<InputSplit> splits, int partitions, int maxRecordBytes,
        InputReading reading, CancellationToken cancellation)
    {
        if (definition.Mapper is null) throw new MapReduceException(JobFailure.UserCode, $"the job {definition.Name} aggregates numbers, so its output cannot be in order as a whole");
        IUtf8Mapper mapper = definition.Mapper();
        using RecordReader reader = new(reading, maxRecordBytes, cancellation);
        Sampling sampling = new(arguments, reader, cancellation);
        List<FileRange> ranges = WholeRanges(splits);
        long step = Math.Max(1, ranges.Sum(static range => range.Bytes) / Places);
        long next = 0;
        foreach (FileRange range in ranges)
        {
            if (next < range.Bytes && (definition.Input.Alignment == 0 || !reading.IsPlain(range.Path)))
            {
                long places = (range.Bytes - next + step - 1) / step;
                SampleWhole(range, places);
                next += places * step;
            }

            for (; next < range.Bytes && sampling.Keys.Count < MostKeys; next += step) Sample(range, next);
            next -= range.Bytes;
        }

        if (definition.Grouping is { } grouping) sampling.Keys = [.. sampling.Keys.Select(key => key[..grouping.NameBytes(key)])];
        return Bounds(sampling.Keys, partitions, definition.KeyOrder);

        void Sample(FileRange range, long offset)
        {
            long alignment = definition.Input.Alignment;
            long start = range.Start + (offset / alignment * alignment);
            sampling.InputPath = range.Path;
            try
            {
                reader.Open(new FileRange(range.Path, start, Math.Min(range.End, start + Math.Max(alignment, BytesPerPlace / alignment * alignment))));
                while (sampling.Keys.Count < MostKeys && reader.TryRead(out ReadOnlySpan<byte> record)) Map(record);
            }
            catch (MapReduceException) when (start > 0 && definition.Input is IFieldFormat { HasLinesInRecords: true })
            {
                // The position is within a quoted field, so the record seems to have no end.
            }
        }

        // The file can only be read from its beginning. Reads a limited part and samples records in it.
        void SampleWhole(FileRange range, long places)
        {
            reader.Open(range);
            sampling.InputPath = range.Path;
            long limit = places * MostBytesPerPlace;
            long every = limit / Places;
            while (sampling.Keys.Count < MostKeys && reader.TryRead(out ReadOnlySpan<byte> record) && reader.Position < limit)
            {
                if (every < 2 * BytesPerPlace || reader.Position % every < BytesPerPlace) Map(record);
            }
        }

        void Map(ReadOnlySpan<byte> record)
        {
            // Mappers rely on getting no malformed record.
            if (reader.CheckRecord(out _) is not null) return;
            sampling.Position = reader.Position;
            try
            {
                mapper.Map(record, sampling);
            }
            catch (Exception e) when (e is not MapReduceException and not OperationCanceledException)
            {
                // The map task that owns the record will report it, or skip it.
            }
        }
    }

    // Samples the same places for any splits, so that the outputs do not depend on the splits.
    private static List<FileRange> WholeRanges(IReadOnlyList<InputSplit> splits) =>
        SplitPacking.Join(splits.SelectMany(static split => split.Ranges));

    private static List<byte[]> Bounds(List<byte[]> keys, int partitions, IKeyComparer? order)
    {
        keys.Sort((a, b) => order is null ? a.AsSpan().SequenceCompareTo(b) : order.Compare(a, b));
        List<byte[]> bounds = [];
        for (int i = 1; i < partitions && keys.Count > 0; i++)
        {
            byte[] bound = keys[(int)((long)i * keys.Count / partitions)];
            if (bounds.Count == 0 || !bounds[^1].AsSpan().SequenceEqual(bound)) bounds.Add(bound);
        }

        return bounds;
    }

    private sealed class Sampling(JobArguments arguments, RecordReader reader, CancellationToken cancellation)
        : IUtf8MapContext, IRecordSource
    {
        private readonly CurrentRow _row = new();

        public IRecordFormat Format => reader.Format;

        public Row Row => _row.Of(reader);

        public ReadOnlySpan<byte> Header => reader.Header;

        public List<byte[]> Keys { get; set; } = [];

        public string InputPath { get; set; } = "";

        public long Position { get; set; }

        public JobArguments Arguments => arguments;

        public CancellationToken Cancellation => cancellation;

        public ReadOnlySpan<byte> Unescape(ReadOnlySpan<byte> record) => reader.Unescape(record);

        public void Emit(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Keys.Add(key.ToArray());

        public void Count(string counter, long by = 1)
        {
        }

        public void Status(string text)
        {
        }
    }
}
