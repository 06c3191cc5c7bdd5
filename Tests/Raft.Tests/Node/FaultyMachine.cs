namespace Quorleans.Raft.Tests.Node;

/// <summary>A state machine whose calls fail on request.</summary>
internal sealed class FaultyMachine : IStateMachine
{
    /// <summary>A command with this first byte cannot be applied.</summary>
    internal const byte Poison = 66;

    /// <summary>A command with this first byte frees space.</summary>
    internal const byte Deletion = 67;

    /// <summary>The first byte of a command that the machine cannot read at all.</summary>
    internal const byte Unreadable = 68;

    /// <summary>How many of the next snapshots fail with an exception that no disk throws.</summary>
    internal int FailingSnapshots { get; set; }

    /// <summary>How many of the next reads fail.</summary>
    internal int FailingQueries { get; set; }

    /// <summary>How many of the next calls of <see cref="Capture"/> fail.</summary>
    internal int FailingCaptures { get; set; }

    /// <summary>Makes the exception of a failing snapshot.</summary>
    internal Func<Exception> Failure { get; set; } = static () => new InvalidOperationException("unexpected");

    /// <summary>The size of a snapshot in bytes.</summary>
    internal int SnapshotBytes { get; set; } = 100;

    /// <summary>How many snapshots were begun.</summary>
    internal int Captured { get; private set; }

    public ReadOnlyMemory<byte> Apply(in LogEntry entry, bool wantResult) =>
        entry.Payload.Span[0] == Poison ? throw new InvalidOperationException("This command cannot be applied.") : Echo(entry.Payload);

    /// <summary>The one buffer for all results, each of which is its request; null for empty results.</summary>
    internal byte[]? EchoBuffer { get; set; }

    /// <summary>Called at each read.</summary>
    internal Action? Reading { get; set; }

    /// <summary>Called when the loop takes a command.</summary>
    internal Action? Proposing { get; set; }

    /// <summary>Whether reads run on other threads.</summary>
    internal bool IsDetaching { get; set; }

    /// <summary>Called at each snapshot, on the thread that writes its file.</summary>
    internal Action? WritingSnapshot { get; set; }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> request)
    {
        Reading?.Invoke();
        return FailingQueries-- > 0 ? throw Failure() : Echo(request);
    }

    public string? Validate(ReadOnlyMemory<byte> payload, bool isQuery) => null;

    public Func<ReadOnlyMemory<byte>>? Detach(ReadOnlyMemory<byte> request) => IsDetaching ? () => Query(request) : null;

    public bool FreesSpace(ReadOnlyMemory<byte> payload)
    {
        Proposing?.Invoke();
        return payload.Span[0] == Unreadable ? throw new InvalidOperationException("This command cannot be read.") : payload.Span[0] == Deletion;
    }

    public ISnapshotView Capture()
    {
        Captured++;
        if (FailingCaptures > 0)
        {
            FailingCaptures--;
            throw Failure();
        }

        Exception? failure = FailingSnapshots > 0 ? Failure() : null;
        if (failure is not null) FailingSnapshots--;
        return new View(failure, SnapshotBytes, WritingSnapshot);
    }

    public object Load(Stream source, CancellationToken cancellationToken) => this;

    public void Install(object loaded) { }

    private ReadOnlyMemory<byte> Echo(ReadOnlyMemory<byte> request)
    {
        if (EchoBuffer is not null) request.CopyTo(EchoBuffer);
        return EchoBuffer;
    }

    private sealed class View(Exception? failure, int bytes, Action? writing) : ISnapshotView
    {
        public void WriteTo(Stream destination, CancellationToken cancellationToken)
        {
            writing?.Invoke();
            if (failure is not null) throw failure;
            destination.Write(new byte[bytes]);
        }

        public void Dispose() { }
    }
}
