namespace Quorleans.Clerk;

/// <summary>Marks the later operations of a write that needs several. An overloaded Clerk does not refuse them.</summary>
/// <remarks>
/// A refusal would waste the earlier operations, or leave the write's outcome unknown. The mark is ambient, because
/// <see cref="IClerk"/> has no parameter for it.
/// </remarks>
internal static class StartedWrite
{
    private static readonly AsyncLocal<bool> Mark = new();

    /// <summary>Whether the running code continues a write.</summary>
    public static bool IsCurrent => Mark.Value;

    /// <summary>Marks all further operations of the calling method, which must be <c>async</c>. The mark ends with that method.</summary>
    public static void Continue() => Mark.Value = true;
}
