namespace Quorleans.KeyValue.Runs;

/// <summary>
/// Merges adjacent runs of a shard into one run in a new file. The caller paces it by its steps, and cancels it by disposing it, which
/// deletes the file. It holds references to its inputs. Creating it does no I/O. One thread may use it at a time.
/// </summary>
internal sealed class RunMerge : IDisposable
{
    private readonly RunStore _store;
    private readonly string _owner;
    private readonly RunFormat _format;
    private readonly RunCursor _cursor;
    private readonly bool _dropsMarks;
    private readonly long _afterRevision = long.MaxValue, _lastRevision;
    private RunFileWriter? _writer;
    private bool _unusable;

    /// <param name="owner">The owner of the new file; see <see cref="RunStore.Create"/>.</param>
    /// <param name="runs">All runs of the shard, the newest first.</param>
    /// <param name="plan">The runs to merge.</param>
    /// <param name="format">The format of the new run.</param>
    /// <exception cref="ArgumentException">The plan is empty, or would drop marks that hide items in other runs.</exception>
    public RunMerge(string owner, ReadOnlySpan<Run> runs, MergePlan plan, RunFormat format = RunFormat.Plain)
    {
        ReadOnlySpan<Run> inputs = runs.Slice(plan.Start, plan.Count);
        if (inputs.IsEmpty) throw new ArgumentException("A merge needs a run.", nameof(plan));
        if (plan.IsWhole && inputs.Length < runs.Length) throw new ArgumentException("A whole merge needs all runs.", nameof(plan));
        foreach (Run run in inputs)
        {
            _afterRevision = Math.Min(_afterRevision, run.Info.AfterRevision);
            _lastRevision = Math.Max(_lastRevision, run.Info.LastRevision);
            InputBytes += run.Info.Length;
        }

        (_store, _owner, _dropsMarks, _format) = (inputs[0].Store, owner, plan.IsWhole, format);
        _cursor = RunCursor.Whole(inputs);
    }

    /// <summary>The length of the inputs. The new file needs about this much space at most.</summary>
    public long InputBytes { get; }

    /// <summary>The part of <see cref="InputBytes"/> that has been merged.</summary>
    public long BytesPassed => _cursor.BytesPassed;

    /// <summary>Merges about this many more bytes of the inputs, and at least one key.</summary>
    /// <returns>Null if work remains. Otherwise the durable run that replaces the inputs; the caller owns one reference to it.</returns>
    /// <exception cref="RunDamagedException">An input is damaged. The merge can only be disposed after any exception.</exception>
    /// <exception cref="Raft.Storage.DiskException">The new file cannot be written.</exception>
    public Run? Step(long bytes)
    {
        if (_unusable) throw new InvalidOperationException("The merge has ended.");
        _unusable = true;
        if (_writer is null)
        {
            _writer = _store.Create(_owner, _format);
            _writer.Begin(_afterRevision, _lastRevision);
        }

        long start = BytesPassed, expanded = 0;
        while (_cursor.MoveNext())
        {
            if (!(_dropsMarks && _cursor.IsMark)) _writer.Add(_cursor);
            expanded += _cursor.Length;
            if (Math.Max(BytesPassed - start, expanded) < bytes) continue;
            _unusable = false;
            return null;
        }

        _writer.End();
        return _writer.Commit()[0];
    }

    /// <summary>Runs the remaining steps without pauses; see <see cref="Step"/>.</summary>
    public Run Finish(CancellationToken cancellation)
    {
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            if (Step(_store.Options.BufferBytes) is { } run) return run;
        }
    }

    public void Dispose()
    {
        _unusable = true;
        _cursor.Dispose();
        _writer?.Dispose();
    }
}
