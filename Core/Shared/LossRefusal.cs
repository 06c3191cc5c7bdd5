namespace Quorleans;

/// <summary>
/// Marks the refusal of a batch that needs a lost key. The response has the status of an invalid batch, so clients of every version send
/// its operations again one by one, and only those with lost keys fail.
/// </summary>
internal static class LossRefusal
{
    /// <summary>The prefix of the error text. It is on the wire and never changes.</summary>
    internal const string Prefix = "Data is lost: ";

    /// <summary>Whether an error text belongs to such a refusal.</summary>
    internal static bool Is(string? error) => error is not null && error.StartsWith(Prefix, StringComparison.Ordinal);
}
