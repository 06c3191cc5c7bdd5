using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Outbox.Persistent;

/// <summary>A read, a write or a clear of an <see cref="OutboxState{T}"/> that a call waits for.</summary>
internal sealed class OutboxOperation(StateOperation kind, StateUse use, CancellationToken cancellation)
    : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
{
    public StateOperation Kind => kind;

    public StateUse Use => use;

    public CancellationToken Cancellation => cancellation;

    /// <summary>The caller's context, which has its trace.</summary>
    public ExecutionContext? Context { get; } = HandlerRun.CaptureOutside();

    /// <summary>The content that the caller of a clear wants to remove.</summary>
    public StateImage? Cleared { get; set; }

    /// <summary>The number of the last event that was added before a clear.</summary>
    public long LastEvent { get; set; }

    /// <summary>The content before the caller of a read first accessed the state; null if it is unknown.</summary>
    public ReadOnlyMemory<byte>? Before { get; set; }

    /// <summary>The call whose changes and events a write leaves out, and the content without them.</summary>
    public (StateUse Call, ReadOnlyMemory<byte> Content)? Without { get; set; }

    /// <summary>Whether it comes from Orleans' queue. It cannot wait for a handler, whose write may be behind it there.</summary>
    public bool IsRedirected { get; set; }

    /// <summary>Whether the inbox has added it, after a handler without a write.</summary>
    public bool IsOptional { get; set; }

    /// <summary>Whether it waits for a handler.</summary>
    public bool IsHeld { get; set; }

    /// <summary>The handler that waits for it, and whose effect it therefore stores.</summary>
    public HandlerRun? Commits { get; set; }

    /// <summary>Whether it can share a write.</summary>
    public bool Merges => kind == StateOperation.Write && !cancellation.CanBeCanceled && !IsRedirected && Without is null;
}
