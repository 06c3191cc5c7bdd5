using Quorleans.Raft;

namespace Quorleans.Simulation;

/// <summary>A state machine that wraps another one.</summary>
public interface IWrappedMachine : IStateMachine
{
    /// <summary>The wrapped state machine.</summary>
    IStateMachine Inner { get; }
}

/// <summary>Passes all calls to another state machine. Derived classes observe some of them.</summary>
/// <param name="inner">The wrapped state machine.</param>
public class WrappedMachine(IStateMachine inner) : IWrappedMachine
{
    /// <inheritdoc/>
    public IStateMachine Inner => inner;

    /// <inheritdoc/>
    public LogTime? Alarm => inner.Alarm;

    IDiskState? IStateMachine.Disk => inner.Disk;

    /// <inheritdoc/>
    public virtual ReadOnlyMemory<byte> Apply(in LogEntry entry, bool wantResult) => inner.Apply(entry, wantResult);

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> request) => inner.Query(request);

    /// <inheritdoc/>
    public Func<ReadOnlyMemory<byte>>? Detach(ReadOnlyMemory<byte> request) => inner.Detach(request);

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> PassTime(LogTime since, long elapsedMs) => inner.PassTime(since, elapsedMs);

    /// <inheritdoc/>
    public bool FreesSpace(ReadOnlyMemory<byte> payload) => inner.FreesSpace(payload);

    /// <inheritdoc/>
    public bool IsUrgent(ReadOnlyMemory<byte> payload) => inner.IsUrgent(payload);

    /// <inheritdoc/>
    public long MemoryBytes => inner.MemoryBytes;

    /// <inheritdoc/>
    public long PinnedBytes => inner.PinnedBytes;

    /// <inheritdoc/>
    public MemoryGrowth GrowthOf(ReadOnlyMemory<byte> payload) => inner.GrowthOf(payload);

    /// <inheritdoc/>
    public long GrowthOfLog(IReadOnlyList<LogEntry> entries) => inner.GrowthOfLog(entries);

    /// <inheritdoc/>
    public string? Validate(ReadOnlyMemory<byte> payload, bool isQuery) => inner.Validate(payload, isQuery);

    /// <inheritdoc/>
    public virtual ISnapshotView Capture() => inner.Capture();

    /// <inheritdoc/>
    public object Load(Stream source, CancellationToken cancellationToken) => inner.Load(source, cancellationToken);

    /// <inheritdoc/>
    public virtual void Install(object loaded) => inner.Install(loaded);
}
