using System.ComponentModel;

namespace Quorleans.Clerk;

/// <summary>The work that the core requests. Reusable.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ClerkEffects
{
    /// <summary>Attempts to send, in any order.</summary>
    public List<ClerkAttempt> Sends { get; } = [];

    /// <summary>Completed operations, in order. They contain their result or error.</summary>
    public List<ClerkOperation> Completions { get; } = [];

    /// <summary>Whether there is no work.</summary>
    public bool IsEmpty => Sends.Count == 0 && Completions.Count == 0;

    /// <summary>Removes all work.</summary>
    public void Clear()
    {
        Sends.Clear();
        Completions.Clear();
    }
}
