namespace Quorleans.MapReduce.Engine;

/// <summary>For jobs with 0 reducers: pairs are written to one run in the order in which they are emitted.</summary>
internal sealed class UnsortedMapContext(MapSettings settings, WorkFiles files, Action<string> status, CancellationToken cancellation)
    : MapContext(settings, files, status, cancellation), IUtf8MapContext
{
    private readonly IUtf8Mapper _mapper = (settings.Definition.OutputMapper ?? settings.Definition.Mapper!)();
    private readonly WorkFiles _files = files;
    private RunWriter? _writer;

    // A mapper may catch the exception of Emit. The run is incomplete after a failed write, so the attempt must still fail.
    private MapReduceException? _failure;

    public override void Map(ReadOnlySpan<byte> record) => _mapper.Map(record, this);

    public override void FinishMapper() => _mapper.Finish(this);

    public void Emit(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (Holds) Held.Add(key, value);
        else Add(key, value);
    }

    public override void Finish()
    {
        if (_failure is not null) throw _failure;
        if (_writer is { } writer) AddRun((_, _) => writer.Finish());
    }

    public override void Dispose()
    {
        _writer?.Dispose();
        (_mapper as IDisposable)?.Dispose();
    }

    protected override void AddHeld(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Add(key, value);

    private void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        Cancellation.ThrowIfCancellationRequested();
        if (_failure is not null) throw _failure;
        try
        {
            if (_writer is null)
            {
                _writer = new RunWriter(_files, _files.NewPath("run"), partitions: 1);
                _writer.BeginPartition(MapOnly.Partition);
            }

            _writer.Write(key, value);
        }
        catch (MapReduceException e)
        {
            _failure = e;
            throw;
        }

        Pairs++;
    }
}
