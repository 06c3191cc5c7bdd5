namespace Quorleans.KeyValue.Store;

// Scans on other threads, and deletions on a full disk.
public sealed partial class KeyValueStateMachine
{
    private StoreState? _view; // the state since the last change, shared by the scans that read it

    /// <summary>Creates a store that answers reads from a copy of another store's state.</summary>
    private KeyValueStateMachine(KeyValueStateMachine other, StoreState view) =>
        (_shardFunction, _limits, _scan, _handoff, _described, _state) = (other._shardFunction, other._limits, new ShardScan(other._limits), other._handoff, [], view);

    /// <inheritdoc/>
    public Func<ReadOnlyMemory<byte>>? Detach(ReadOnlyMemory<byte> request)
    {
        if (Files is not null && KeyValueCodec.IsInternal(request.Span))
            return PullRequest.Read(request, out PullRequest pull).IsError ? null : _handoff.Detach(_state, pull);
        return HasScan(request.Span) ? DetachScan(request) : null;
    }

    private Func<ReadOnlyMemory<byte>> DetachScan(ReadOnlyMemory<byte> request)
    {
        StoreState view = _view ??= _state.Clone();
        IDisposable? files = RetainFiles();
        return () =>
        {
            using (files) return new KeyValueStateMachine(this, view).Query(request);
        };
    }

    private static bool HasScan(ReadOnlySpan<byte> request)
    {
        if (KeyValueCodec.IsInternal(request)) return false;
        var batch = new ReadBatchReader(request);
        while (batch.TryRead(out ReadOperationView operation))
            if (operation.Kind == OperationKind.Scan) return true;
        return false;
    }

    /// <inheritdoc/>
    public bool FreesSpace(ReadOnlyMemory<byte> payload)
    {
        if (payload.Span is [TailCommand.FirstByte, (byte)TailAction.Trim or (byte)TailAction.Shorten or (byte)TailAction.Stop, ..])
            return true;
        if (KeyValueCodec.IsInternal(payload.Span)) return false;
        var batch = new WriteBatchReader(payload.Span);
        while (batch.TryRead(out WriteOperationView operation))
            if (!FreedSpace.By(operation.Operation)) return false;
        return !batch.Error.IsError;
    }

    /// <summary>Whether a command only deletes, or passes time, or belongs to a move of shards. Moves free space, too.</summary>
    public bool IsUrgent(ReadOnlyMemory<byte> payload) => KeyValueCodec.IsInternal(payload.Span) || FreesSpace(payload);
}
