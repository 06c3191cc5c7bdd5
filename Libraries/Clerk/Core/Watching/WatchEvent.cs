namespace Quorleans.Clerk;

/// <summary>The kinds of events of a watch.</summary>
public enum WatchEventKind
{
    /// <summary>The key has a new value.</summary>
    Put,

    /// <summary>Bytes were appended to the key's value. <see cref="WatchEvent.Value"/> contains only these bytes.</summary>
    Append,

    /// <summary>The key was removed.</summary>
    Delete,

    /// <summary>The key's value when the watch began.</summary>
    State,

    /// <summary>
    /// All changes that were acknowledged before the watch began have been delivered. Returned once, and again after each <see cref="Restart"/>.
    /// </summary>
    Ready,

    /// <summary>Changes were missed, and the current keys follow. Keys that are not among them were removed.</summary>
    Restart,
}

/// <summary>An event of a watch.</summary>
/// <param name="Key">The key; empty with <see cref="WatchEventKind.Ready"/> and <see cref="WatchEventKind.Restart"/>.</param>
/// <param name="Value">The value, or the appended bytes; empty after a removal.</param>
/// <param name="Version">The key's version. A removal has a version, too.</param>
public readonly record struct WatchEvent(WatchEventKind Kind, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long Version);

/// <summary>
/// A watch of some keys, which returns each of their changes once. Changes of a key, and of all keys in the same shard, are in order. The enumeration
/// ends when it is cancelled, or with a <see cref="ClerkException"/>. It can be enumerated once.
/// </summary>
public interface IWatch : IAsyncEnumerable<WatchEvent>
{
    /// <summary>
    /// A token for <see cref="WatchRequest.Continuation"/>. Another watch can continue from it after the last event that this one has returned. Null
    /// until <see cref="WatchEventKind.Ready"/>. The cluster keeps only recent changes, so a token is valid for seconds to hours, depending on the
    /// load. A watch that continues from a token has one from its beginning.
    /// </summary>
    string? Continuation { get; }
}
