using Quorleans.KeyValue.Runs;
using Quorleans.KeyValue.Store;

namespace Quorleans.KeyValue.Engine;

/// <summary>The part of a checkpoint that moves the operations on exported shards to disk. Created and ended on the loop.</summary>
internal sealed class BacklogFiles(StoreFiles files) : IDisposable
{
    private readonly UnstoredOperations[] _parts = files.Store.BeginStoringBacklogs();

    // These runs live for minutes. In the checkpoint's own file they would take space until its shards are merged.
    private readonly RunOutput _output = new(files, fileBytes: 0);

    /// <summary>Writes a run for each backlog, on another thread.</summary>
    public void Write(CancellationToken cancellationToken)
    {
        try
        {
            foreach (UnstoredOperations part in _parts) Write(part, cancellationToken);
            _output.Commit();
        }
        catch
        {
            // This deletes the incomplete file, which the loop must not do.
            _output.Dispose();
            throw;
        }
    }

    /// <summary>Hands the runs to the backlogs, which take references of their own.</summary>
    public void Complete()
    {
        for (int i = 0; i < _parts.Length; i++)
        {
            byte[] last = StoredOperations.KeyOf(_parts[i].From + _parts[i].Operations.Length - 1);
            _parts[i].Backlog.CompleteStoring(_parts[i], new RunSet(files, [_output.Durable[i]], 0, _parts[i].Bytes, last));
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _output.Dispose();

    private void Write(UnstoredOperations part, CancellationToken cancellationToken)
    {
        RunFileWriter writer = _output.Next(part.Bytes);
        writer.Begin(0, 0);
        long number = part.From;
        foreach (RecordedOperation operation in part.Operations)
        {
            cancellationToken.ThrowIfCancellationRequested();
            writer.Add(StoredOperations.KeyOf(number++), operation.Encoded.Span, operation.ValueBytes + 1);
        }

        writer.End();
    }
}
