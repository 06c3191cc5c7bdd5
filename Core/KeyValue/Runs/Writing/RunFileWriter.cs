using Quorleans.Raft.Storage;

namespace Quorleans.KeyValue.Runs;

/// <summary>
/// Writes a file of runs, one after another: each from its entries, or as a copy of another node's run. Its memory does not grow with a
/// run's size. Methods throw <see cref="DiskException"/>; after any exception it can only be disposed. One thread may use it at a time.
/// </summary>
internal sealed class RunFileWriter : IDisposable
{
    public const int MaxKeyBytes = 1 << 20;
    public const int MaxValueBytes = 1 << 27;

    private readonly RunStore _store;
    private readonly RunFile _file;
    private readonly FileOutput _output;
    private readonly RunBuilder _builder;
    private readonly List<RunInfo> _runs = [];
    private readonly ulong _salt;
    private RunInfo? _begun;
    private FrameChecker? _copy;
    private State _state;

    internal RunFileWriter(RunStore store, RunFile file, IDiskFile handle, ulong salt, RunFormat format)
    {
        (_store, _file, _salt) = (store, file, salt);
        _output = new FileOutput(store, handle);
        _builder = new RunBuilder(_output, store.Options.BlockBytes, format);
    }

    private enum State
    {
        BetweenRuns,
        InRun,
        InCopy,
        Failed,
        Closed,
    }

    /// <summary>The file's length so far.</summary>
    public long Length => _output.Position;

    /// <summary>Begins a run with a shard's changes in an interval of revisions.</summary>
    public void Begin(long afterRevision, long lastRevision)
    {
        Enter(State.BetweenRuns);
        ArgumentOutOfRangeException.ThrowIfNegative(afterRevision);
        ArgumentOutOfRangeException.ThrowIfLessThan(lastRevision, afterRevision);
        _begun = new RunInfo { File = _file.Name, AfterRevision = afterRevision, LastRevision = lastRevision };
        _builder.Begin(KeyFilter.Mix(_salt + (ulong)_runs.Count));
        _state = State.InRun;
    }

    /// <summary>Adds an item. Keys must ascend, compared as unsigned bytes.</summary>
    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long version, bool expires = false)
    {
        Enter(State.InRun);
        if (value.Length > _store.Options.BlockBytes) _builder.AddLarge(key, value, version, expires, _store.Hash(key, value, version));
        else _builder.AddSmall(key, value, version, expires);
        _state = State.InRun;
    }

    /// <summary>Adds a deletion mark.</summary>
    public void AddMark(ReadOnlySpan<byte> key, long revision)
    {
        Enter(State.InRun);
        _builder.AddMark(key, revision);
        _state = State.InRun;
    }

    /// <summary>Adds a cursor's current entry. A large value keeps its stored hash.</summary>
    public void Add(RunCursor cursor)
    {
        Enter(State.InRun);
        EntryCursor from = cursor.Current;
        ref readonly EntryHead head = ref from.Head;
        if (head.IsMark) _builder.AddMark(from.Key, head.Version);
        else if (head.Length <= _store.Options.BlockBytes) _builder.AddSmall(from.Key, from.ReadValue(), head.Version, head.Expires);
        else _builder.AddLarge(from.Key, from.ReadValue(), head.Version, head.Expires, from.Hash);
        _state = State.InRun;
    }

    /// <summary>Ends the run. It may be empty.</summary>
    public void End()
    {
        Enter(State.InRun);
        _runs.Add(_builder.End(_begun!));
        _state = State.BetweenRuns;
    }

    /// <summary>Begins a copy of another node's run.</summary>
    public void BeginCopy(RunInfo original)
    {
        Enter(State.BetweenRuns);
        _copy = new FrameChecker(original with { File = _file.Name, Offset = Length });
        _state = State.InCopy;
    }

    /// <summary>Adds the next bytes from <see cref="Run.ReadBytes"/>, in pieces of any size.</summary>
    /// <exception cref="RunDamagedException">The original is damaged, or the bytes were changed on their way.</exception>
    public void AppendCopy(ReadOnlySpan<byte> bytes)
    {
        Enter(State.InCopy);
        if (!_copy!.Accept(bytes)) throw BadCopy("a block of the received run is damaged");
        _output.Append(bytes);
        _state = State.InCopy;
    }

    /// <summary>Ends the copy.</summary>
    /// <exception cref="RunDamagedException">Bytes are missing.</exception>
    public void EndCopy()
    {
        Enter(State.InCopy);
        if (_copy!.Checked != _copy.Info.Length) throw BadCopy("the received run is incomplete");
        _runs.Add(_copy.Info);
        _state = State.BetweenRuns;
    }

    /// <summary>Makes the file and its name durable. A manifest may name the runs afterwards.</summary>
    /// <returns>The runs in the order of writing. The caller owns one reference to each.</returns>
    public Run[] Commit()
    {
        Enter(State.BetweenRuns);
        _output.Sync();
        _store.Disk.SyncDirectory();
        Run[] runs = [.. _runs.Select(info => _store.Open(info with { FileBytes = Length }))];
        Close();
        return runs;
    }

    /// <summary>Deletes the file unless it was committed.</summary>
    public void Dispose()
    {
        if (_state == State.Closed) return;
        Close();
        try
        {
            _store.DeleteIfUnused(_file.Name);
        }
        catch (DiskException)
        {
            // It must not hide the error that ended the writing. RunStore.DeleteUnused tries again and reports it.
        }
    }

    private void Close()
    {
        _state = State.Closed;
        _builder.Dispose();
        _output.Dispose();
        _store.Release(_file, 0);
    }

    /// <summary>Each method sets the state again at its end, so an exception leaves the writer failed.</summary>
    private void Enter(State expected)
    {
        if (_state != expected) throw new InvalidOperationException($"The writer of '{_file.Name}' is {_state}, not {expected}.");
        _state = State.Failed;
    }

    private RunDamagedException BadCopy(string reason) => new(_store.Disk.Path, _file.Name, _copy!.Info.Offset + _copy.Checked, reason);
}
