using System.ComponentModel;
using System.Runtime.CompilerServices;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Engine;

/// <summary>Runs one attempt of a map task: reads its split, calls the mapper, leaves sorted runs.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MapAttempt(MapSettings settings, WorkFiles files, JobProgress progress)
{
    private const int RecordsPerReport = 1024;
    private const long BytesPerReport = 1 << 20;

    /// <summary>Runs it on the calling thread.</summary>
    /// <exception cref="MapReduceException">It failed.</exception>
    /// <exception cref="OperationCanceledException">It was cancelled.</exception>
    public MapResult Run(InputSplit split, CancellationToken cancellation)
    {
        try
        {
            return Work(split, cancellation);
        }
        catch (Exception e) when (e is not MapReduceException && !(e is OperationCanceledException && cancellation.IsCancellationRequested))
        {
            // Errors of single records are handled below. Others come from constructors, combiners or the order of keys.
            throw new MapReduceException(JobFailure.UserCode, $"the application failed in a map task, not at a record: {Describe.Exception(e)}", e);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private MapResult Work(InputSplit split, CancellationToken cancellation)
    {
        using MapContext context = settings.Definition.Aggregation is { } aggregation
            ? aggregation.Accept(new ContextMaker(settings, files, progress.SetStatus, cancellation))
            : settings.Partitions == 0 ? new UnsortedMapContext(settings, files, progress.SetStatus, cancellation)
            : new Utf8MapContext(settings, files, progress.SetStatus, cancellation);
        InputReading reading = InputReading.Of(settings.Definition, settings.IsFirst) with { MemoryBytes = settings.MemoryBytes };
        using RecordReader reader = new(reading, settings.MaxRecordBytes, cancellation);
        InvalidTextReport invalidText = new(settings, reading);
        context.Reader = reader;
        bool holdsLines = settings.Definition.Input.HoldsLines;
        long records = 0;
        long shortRows = 0;
        long reportedRecords = 0;
        long reportedBytes = 0;
        foreach (FileRange range in split.Ranges)
        {
            reader.Open(range);
            string name = settings.NameOf(range.Path);
            context.InputPath = name;
            settings.Watch?.Open(name);
            while (reader.TryRead(out ReadOnlySpan<byte> record))
            {
                context.Position = reader.Position;
                if (settings.Skip is { } skip && skip.Contains(new RecordPlace(range.Path, reader.Position)))
                {
                    settings.BadRecords.SkipUnseen(range.Path, reader);
                    continue;
                }

                settings.Watch?.Begin(reader.Position);
                if (reader.CheckRecord(out bool isShort) is { } problem)
                {
                    settings.BadRecords.SkipMalformed(name, reader, problem);
                    continue;
                }

                try
                {
                    context.Map(record);
                    records += holdsLines ? record.Count((byte)'\n') : 1;
                }
                catch (Exception e) when (e is not MapReduceException && !(e is OperationCanceledException && cancellation.IsCancellationRequested))
                {
                    settings.BadRecords.Skip(name, reader, e);
                    context.Drop();
                    continue;
                }

                context.Release();
                if (isShort) shortRows++;
                if (records - reportedRecords >= RecordsPerReport || reader.BytesRead - reportedBytes >= BytesPerReport) Report();
            }

            if (reader.InvalidBytes > 0) invalidText.Add(reader, range, context, cancellation);
        }

        settings.Watch?.Close();
        AddCounters(context, shortRows);
        FinishMapper(context, cancellation);
        context.Finish();
        settings.Watch?.Close();
        Report();
        progress.AddSpilled(context.Runs.Sum(static run => run.Bytes));
        return new MapResult(context.TakeRuns(), records, context.Pairs, context.Counters);

        void Report()
        {
            cancellation.ThrowIfCancellationRequested();
            progress.AddMapped(records - reportedRecords, reader.BytesRead - reportedBytes);
            reportedRecords = records;
            reportedBytes = reader.BytesRead;
        }
    }

    private void AddCounters(MapContext context, long shortRows)
    {
        if (shortRows > 0) context.Count("rows with fewer fields than the header", shortRows);
        if (EqualKeys.MayBeSeparated(settings.Definition, settings.Partitioner, settings.Partitions)) context.Count(EqualKeys.Warning);
    }

    private static void FinishMapper(MapContext context, CancellationToken cancellation)
    {
        try
        {
            context.FinishMapper();
        }
        catch (Exception e) when (e is not MapReduceException && !(e is OperationCanceledException && cancellation.IsCancellationRequested))
        {
            throw new MapReduceException(JobFailure.UserCode, $"the mapper failed after the last record: {Describe.Exception(e)}", e);
        }

        context.Release();
    }

    private sealed class ContextMaker(MapSettings settings, WorkFiles files, Action<string> status, CancellationToken cancellation) : IAggregationVisitor<MapContext>
    {
        public MapContext Visit<TCombiner>()
            where TCombiner : struct, ICombiner<long> => new AggregatingMapContext<TCombiner>(settings, files, status, cancellation);
    }
}
