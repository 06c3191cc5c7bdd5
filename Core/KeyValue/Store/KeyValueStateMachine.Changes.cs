namespace Quorleans.KeyValue.Store;

// Changes for watches. They are not part of the state: the state machine works the same with and without a receiver.
public sealed partial class KeyValueStateMachine
{
    private readonly Action<StoreChanges>? _changed;
    private readonly ChangeRecorder? _recorder;
    private readonly bool[] _toldServed = [];
    private bool _hasTold;

    /// <summary>Receives the changes of each entry, on the thread that applies entries. Null: no changes are recorded.</summary>
    public Action<StoreChanges>? Changed
    {
        get => _changed;
        init
        {
            _changed = value;
            _recorder = value is null ? null : new ChangeRecorder(Self);
            _toldServed = new bool[_state.Shards.Length];
        }
    }

    /// <summary>
    /// Reads the revision of each shard. Called on the thread that applies entries, after a read index was confirmed. The changes up to these
    /// revisions were already passed to <see cref="Changed"/>.
    /// </summary>
    /// <param name="withState">Whether to include the keys.</param>
    public ShardHeads ReadHeads(bool withState)
    {
        if (_recorder is not null && !_hasTold)
        {
            TellShards();
            EndChanges();
        }

        long[] revisions = new long[_state.Shards.Length];
        for (int i = 0; i < revisions.Length; i++) revisions[i] = _state.Serves(i) ? _state.Shards[i].Revision : -1;
        return new ShardHeads(Self, revisions, withState ? _view ??= _state.Clone() : null, withState ? RetainFiles() : null);
    }

    /// <summary>A shard that the replica serves; null for any other.</summary>
    internal Shard? FindServed(ShardId shard) => _state.Serves(shard.Value) ? _state.Shards[shard.Value] : null;

    private void BeginChanges(ReadOnlyMemory<byte> payload)
    {
        if (_recorder is null) return;
        if (!_hasTold) TellShards();
        _recorder.Begin(payload);
    }

    private void EndChanges()
    {
        if (_recorder?.End() is { } changes) _changed!(changes);
    }

    /// <summary>Reports for each shard whether it is served here. Called at the beginning, and after the whole state was replaced.</summary>
    private void TellShards()
    {
        _hasTold = true;
        for (int i = 0; i < _toldServed.Length; i++)
        {
            _toldServed[i] = !_state.Serves(i);
            TellShard(i);
        }
    }

    /// <summary>Reports a shard that a hand-off step may have replaced, or whose ownership may have changed.</summary>
    private void TellShard(int shard)
    {
        if (_recorder is null) return;
        _state.Shards[shard].Items.Recorder = _recorder;
        if (_state.Slots[shard].Import is { } import) import.Shard.Items.Recorder = _recorder;
        bool isServed = _state.Serves(shard);
        if (isServed == _toldServed[shard]) return;
        _toldServed[shard] = isServed;
        _recorder.Add(new ShardId(shard), isServed ? StoreChanges.Served : StoreChanges.Left, _state.Shards[shard].Revision, default, default);
    }
}
