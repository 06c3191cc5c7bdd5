namespace Quorleans.KeyValue.Store;

/// <summary>The result of <see cref="KeyValueStateMachine.Complete"/>.</summary>
internal enum CaptureProgress
{
    /// <summary>The capture contains the transactions, and can be read.</summary>
    Complete,

    /// <summary>The store has not executed all of them yet.</summary>
    Waiting,

    /// <summary>The store will not execute one of them: its shard has moved, or came from a snapshot. Capture the store again.</summary>
    Lost,
}
