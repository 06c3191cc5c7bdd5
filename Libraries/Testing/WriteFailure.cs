using Quorleans.Clerk;

namespace Quorleans.Testing;

/// <summary>The moment at which <see cref="TestStore.FailNextWrite"/> fails a write.</summary>
public enum WriteFailure
{
    /// <summary>The store does not get the write. The exception's outcome is <see cref="OperationOutcome.DidNotHappen"/>.</summary>
    BeforeCommit,

    /// <summary>The store commits the write and its events. The exception's outcome is <see cref="OperationOutcome.Unknown"/>.</summary>
    AfterCommit,
}
