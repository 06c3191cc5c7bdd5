using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

// The store's memory, for the node's budget.
public sealed partial class KeyValueStateMachine
{
    private readonly List<StatePin> _pins = [];

    /// <inheritdoc/>
    public long MemoryBytes
    {
        get
        {
            long bytes = 0;
            bool usesFiles = UsesFiles;
            for (int i = 0; i < _state.Shards.Length; i++)
            {
                if (_state.Phases[i] is ShardPhase.Absent or ShardPhase.Released) continue;
                bytes += usesFiles ? _state.DataOf(i).ResidentBytes : _state.DataOf(i).MemoryBytes;
            }

            return bytes;
        }
    }

    /// <inheritdoc/>
    public long PinnedBytes
    {
        get
        {
            long most = 0, sum = 0, dropped = 0;
            foreach (StatePin pin in _pins)
            {
                (long held, long since) = pin.BytesBeside(_state);
                (most, sum, dropped) = (Math.Max(most, held), sum + held, Math.Max(dropped, since));
            }

            // Without files, clones share most of the old values, and the oldest has the most. With files, each may have other cached
            // items, but together they keep no more than has left the trees since the oldest.
            return UsesFiles ? Math.Min(sum, dropped) + _handoff.MeasureViews().PinnedBytes : most;
        }
    }

    /// <summary>The stored items that moves keep. A move may wait for space itself.</summary>
    internal IEnumerable<StoredItems> ExportedItems => _handoff.ExportedItems;

    /// <summary>The files that captures keep. Their clients decide for how long.</summary>
    internal IEnumerable<IDisposable> CapturedFiles
    {
        get
        {
            foreach (StatePin pin in _pins)
                if (pin is { IsCapture: true, Files: IDisposable files }) yield return files;
        }
    }

    /// <inheritdoc/>
    public MemoryGrowth GrowthOf(ReadOnlyMemory<byte> payload)
    {
        if (!KeyValueCodec.IsInternal(payload.Span)) return BatchGrowth.Of(payload.Span, _state, _shardFunction, UsesFiles);
        // Only the copy of a shard waits for memory. The later steps of a move are small, and the source may have stopped serving.
        bool isCopy = IsCopy(payload.Span);
        if (isCopy && UsesFiles) isCopy = HasTables(payload.Span);
        return new MemoryGrowth(isCopy ? payload.Length : 0);
    }

    /// <inheritdoc/>
    public long GrowthOfLog(IReadOnlyList<LogEntry> entries)
    {
        ArgumentNullException.ThrowIfNull(entries);
        return UsesFiles ? 0 : LogGrowth.Of(entries, _state, _shardFunction);
    }

    /// <summary>Whether a command is a chunk of a shard that moves here.</summary>
    internal static bool IsCopy(ReadOnlySpan<byte> payload) =>
        payload is [KeyValueCodec.HandoffCommand, _, (byte)HandoffKind.ImportChunk, ..];

    /// <summary>Whether a chunk of a copy has ends or transactions, which stay in memory.</summary>
    private bool HasTables(ReadOnlySpan<byte> chunk) =>
        !HandoffCommand.Read(chunk, out HandoffCommand command).IsError && _handoff.Check(command, out int version) is null
        && version >= ClusterFormats.Expiry;

    /// <summary>Keeps the memory and the files of a clone in the node's books, until the pin is released.</summary>
    internal StatePin Pin(bool isCapture = false)
    {
        _pins.RemoveAll(static pin => pin.IsReleased);
        _pins.Add(new StatePin(_state, RetainFiles()) { IsCapture = isCapture });
        return _pins[^1];
    }
}
