using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// The steps of a transaction over several shards (two-phase commit). One of its shards, the primary, decides. The numbers are part of logs and messages.
/// <code>
/// client ──Prepare──▶ each other shard      compares, locks the keys, keeps the operations
///        ──Decide───▶ primary               compares, executes its own operations, records "committed"
///        ──Commit───▶ each other shard      executes the operations, unlocks
///        ──Forget───▶ primary               removes the record
/// </code>
/// A client that waits too long for a lock asks the primary with <see cref="Resolve"/>, which records "aborted" if there is no decision yet.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum CommitPhase : byte
{
    /// <summary>No step; never encoded.</summary>
    None = 0,

    /// <summary>Compares and locks keys. It waits for other transactions' locks: the answer is then <see cref="OperationStatus.Busy"/>.</summary>
    Prepare = 1,

    /// <summary>As <see cref="Prepare"/>, but does not wait: <see cref="OperationStatus.NotFound"/> if another transaction has locked a key.</summary>
    TryPrepare = 2,

    /// <summary>At the primary: compares, executes and commits. <see cref="OperationStatus.NotFound"/> if the transaction was aborted.</summary>
    Decide = 3,

    /// <summary>
    /// Executes the prepared operations. <see cref="OperationStatus.NotFound"/> if that was done before. But if another client did it, the
    /// transaction's own client gets the results (<see cref="ClusterFormats.Holds"/>).
    /// </summary>
    Commit = 4,

    /// <summary>Drops the prepared operations.</summary>
    Abort = 5,

    /// <summary>At the primary: asks for the decision, and aborts a transaction without one. <see cref="OperationStatus.Ok"/> if it was committed, otherwise <see cref="OperationStatus.NotFound"/>.</summary>
    Resolve = 6,

    /// <summary>At the primary: removes the record of a commit that all shards have executed.</summary>
    Forget = 7,
}
