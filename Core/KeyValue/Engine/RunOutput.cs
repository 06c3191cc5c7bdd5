using Quorleans.KeyValue.Runs;

namespace Quorleans.KeyValue.Engine;

/// <summary>
/// Writes a series of runs. Short ones share a file, because each file costs a sync. Long ones get their own, because a file stays on
/// disk as long as any of its runs. Disposing it releases the runs, and deletes an incomplete file.
/// </summary>
/// <param name="files">The store's files.</param>
/// <param name="fileBytes">The size at which a file is full.</param>
/// <param name="format">The format of the runs, except for copies.</param>
internal sealed class RunOutput(StoreFiles files, long fileBytes, RunFormat format = RunFormat.Plain) : IDisposable
{
    private readonly List<Run> _durable = [];
    private RunFileWriter? _writer;

    /// <summary>The durable runs, in the order of writing.</summary>
    public IReadOnlyList<Run> Durable => _durable;

    /// <summary>Returns the writer for the next run.</summary>
    /// <param name="bytes">The run's expected size.</param>
    public RunFileWriter Next(long bytes)
    {
        if (_writer?.Length + bytes > fileBytes) Commit();
        return _writer ??= files.Engine.Runs.Create(files.Owner, format);
    }

    /// <summary>Makes all runs so far durable.</summary>
    public void Commit()
    {
        if (_writer is null) return;
        _durable.AddRange(_writer.Commit());
        _writer = null;
    }

    public void Dispose()
    {
        _writer?.Dispose();
        _writer = null;
        foreach (Run run in _durable) run.Release();
        _durable.Clear();
        files.DeleteUnused();
    }
}
