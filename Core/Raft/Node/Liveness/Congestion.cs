namespace Quorleans.Raft.Node;

/// <summary>The host's knowledge of messages that wait in the node's own process. Their senders are not silent (decision 0083).</summary>
/// <param name="ReadExtensionMs">Returns the time by which such messages may be late. The loop calls it in each turn with a tick.</param>
/// <param name="IsDown">Returns whether a node's process is known to have ended. No message of it is then waiting.</param>
/// <param name="IsAtCpuLimit">Returns whether the system keeps stopping the process at a limit of CPU time (decision 0068).</param>
/// <param name="ReadCpuCores">Returns that limit in cores; infinity if there is none.</param>
internal sealed record Congestion(
    Func<long> ReadExtensionMs, Func<string, bool> IsDown, Func<bool> IsAtCpuLimit, Func<double> ReadCpuCores);
