using System.ComponentModel;

namespace Quorleans.MapReduce.Engine;

/// <summary>The progress of a job. Other threads may read it at any time.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class JobProgress
{
    private long _inputBytes;
    private long _mappedBytes;
    private long _records;
    private long _spilledBytes;
    private long _reducedPairs;
    private long _outputBytes;
    private long _pairs;
    private int _maps;
    private int _mapsDone;
    private int _reduces;
    private int _reducesDone;
    private string _job = "";

    /// <summary>The last status of user code.</summary>
    public string Status { get; private set; } = "";

    /// <summary>The report of the running job so far.</summary>
    public JobReport Report
    {
        get
        {
            long pairs = Volatile.Read(ref _pairs), reduced = Volatile.Read(ref _reducedPairs);
            return new JobReport
            {
                Job = _job, InputBytes = Volatile.Read(ref _inputBytes), MappedBytes = Volatile.Read(ref _mappedBytes), Records = Volatile.Read(ref _records),
                SpilledBytes = Volatile.Read(ref _spilledBytes), ReducedPairs = reduced, OutputBytes = Volatile.Read(ref _outputBytes), Maps = Volatile.Read(ref _maps),
                MapsDone = Volatile.Read(ref _mapsDone), Reduces = Volatile.Read(ref _reduces), ReducesDone = Volatile.Read(ref _reducesDone),
                Reduced = pairs == 0 ? 0 : Math.Min(1, (double)reduced / pairs),
            };
        }
    }

    internal void Begin(string job, long inputBytes, int maps, int reduces)
    {
        _job = job;
        Status = "";
        _inputBytes = inputBytes;
        _maps = maps;
        _reduces = reduces;
        _mappedBytes = _records = _spilledBytes = _pairs = _reducedPairs = _outputBytes = 0;
        _mapsDone = _reducesDone = 0;
    }

    internal void SetStatus(string text) => Status = text;

    internal void AddMapped(long records, long bytes)
    {
        Interlocked.Add(ref _records, records);
        Interlocked.Add(ref _mappedBytes, bytes);
    }

    internal void AddSpilled(long bytes) => Interlocked.Add(ref _spilledBytes, bytes);

    /// <summary>Sets the number of pairs in the intermediate files, which is known when the maps are done.</summary>
    internal void SetPairs(long pairs) => Volatile.Write(ref _pairs, pairs);

    internal void AddReduced(long pairs) => Interlocked.Add(ref _reducedPairs, pairs);

    internal void AddOutput(long bytes) => Interlocked.Add(ref _outputBytes, bytes);

    internal void EndMap() => Interlocked.Increment(ref _mapsDone);

    internal void EndReduce() => Interlocked.Increment(ref _reducesDone);
}
