using System.Runtime.CompilerServices;

namespace Quorleans.MapReduce.Engine;

/// <summary>A map attempt's side of the user's code: calls the mapper and takes its pairs.</summary>
internal abstract class MapContext : TaskContext, IMapTaskContext, IRecordSource, IDisposable
{
    private readonly WorkFiles _files;
    private readonly List<Run> _runs = [];
    private readonly CurrentRow _row = new();

    protected MapContext(MapSettings settings, WorkFiles files, Action<string> status, CancellationToken cancellation)
        : base(settings.Arguments, status, cancellation)
    {
        Settings = settings;
        _files = files;
        Holds = settings.BadRecords.MaySkip;
    }

    public string InputPath { get; set; } = "";

    public long Position { get; set; }

    public IRecordFormat Format => Reader!.Format;

    public Row Row => _row.Of(Reader!);

    public ReadOnlySpan<byte> Header => Reader!.Header;

    /// <summary>Reads the task's records.</summary>
    public RecordReader? Reader { get; set; }

    /// <summary>The number of emitted pairs.</summary>
    public long Pairs { get; protected set; }

    /// <summary>The runs that were written.</summary>
    public IReadOnlyList<Run> Runs => _runs;

    protected MapSettings Settings { get; }

    /// <summary>The pairs of the current record, if it may still be skipped.</summary>
    protected HeldPairs Held { get; } = new();

    public ReadOnlySpan<byte> Unescape(ReadOnlySpan<byte> record) => Reader!.Unescape(record);

    /// <summary>A record without the line breaks that have no meaning in its format.</summary>
    public ReadOnlySpan<byte> JoinLines(ReadOnlySpan<byte> record) => Reader!.JoinLines(record);

    /// <summary>Calls the mapper.</summary>
    public abstract void Map(ReadOnlySpan<byte> record);

    /// <summary>Tells the mapper that there are no more records.</summary>
    public abstract void FinishMapper();

    /// <summary>Adds the record's pairs and counts to the result. Needed only if records may be skipped.</summary>
    public void Release()
    {
        if (!Holds) return;
        for (int at = 0; Held.TryRead(ref at, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value);) AddHeld(key, value);
        Held.Clear();
        ReleaseCounters();
    }

    /// <summary>Drops the record's pairs and counts.</summary>
    public void Drop()
    {
        Held.Clear();
        DropCounters();
    }

    /// <summary>Writes what is in memory.</summary>
    public abstract void Finish();

    /// <summary>Gives the memory back.</summary>
    public abstract void Dispose();

    /// <summary>The runs now belong to the caller.</summary>
    public IReadOnlyList<Run> TakeRuns()
    {
        Run[] taken = [.. _runs];
        _runs.Clear();
        return taken;
    }

    /// <summary>Adds a pair of a record that is not skipped.</summary>
    protected abstract void AddHeld(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    protected void AddRun(Func<WorkFiles, string, Run> write)
    {
        Cancellation.ThrowIfCancellationRequested();
        Settings.Watch?.Close();
        _runs.Add(write(_files, _files.NewPath("run")));
        Settings.Watch?.Begin(Position);
    }

    /// <summary>Releases the runs that nobody took.</summary>
    protected void ReleaseRuns()
    {
        foreach (Run run in _runs) run.Release();
        _runs.Clear();
    }

    protected int PartitionOf(ReadOnlySpan<byte> key) =>
        PartitionOf(Settings.Partitioner, Settings.Definition.Grouping is { } grouping ? key[..grouping.NameBytes(key)] : key, Settings.Partitions);

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    internal static int PartitionOf(IPartitioner partitioner, ReadOnlySpan<byte> key, int partitions)
    {
        int partition = partitioner.Partition(key, partitions);
        if ((uint)partition >= (uint)partitions)
            throw new MapReduceException(JobFailure.UserCode, $"the partitioner sent the key {Describe.Bytes(key)} to partition {partition} of {partitions}");
        return partition;
    }
}
