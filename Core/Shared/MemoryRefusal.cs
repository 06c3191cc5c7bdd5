namespace Quorleans;

/// <summary>
/// Marks the refusal of a write by a node whose memory budget is used up. The response has the status of a full disk, which clients of
/// every version handle correctly: they report the error text, and send deletions again alone. The text's prefix names the cause.
/// </summary>
internal static class MemoryRefusal
{
    /// <summary>The prefix of the error text. It is on the wire and never changes.</summary>
    internal const string Prefix = "Memory is full: ";

    /// <summary>Whether an error text belongs to such a refusal.</summary>
    internal static bool Is(string? error) => error is not null && error.StartsWith(Prefix, StringComparison.Ordinal);
}
