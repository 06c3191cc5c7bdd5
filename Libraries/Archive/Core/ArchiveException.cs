namespace Quorleans.Archive;

/// <summary>The kinds of <see cref="ArchiveException"/>.</summary>
internal enum ArchiveError
{
    /// <summary>A request to the storage has failed, and may succeed later.</summary>
    Unavailable,

    /// <summary>The storage has refused a request for its credentials or its arguments, so a repetition would fail, too.</summary>
    Denied,

    /// <summary>The location, the key or the storage cannot be used for an archive.</summary>
    Misconfigured,

    /// <summary>Another cluster writes the archive.</summary>
    Foreign,

    /// <summary>No restore point covers the time.</summary>
    NotCovered,

    Missing,

    Damaged,

    /// <summary>An object needs another key, or a newer program.</summary>
    Locked,

    /// <summary>An object can be opened, but has an operation of a newer program.</summary>
    Unsupported,

    /// <summary>All objects are whole, but do not give the keys that the store had.</summary>
    Different,
}

/// <summary>The archive cannot be used, or lacks what was asked for. The message names the cause and the remedy.</summary>
internal sealed class ArchiveException(ArchiveError kind, string message, Exception? cause = null) : Exception(message, cause)
{
    public ArchiveError Kind => kind;

    /// <summary>The name of the one object that is missing, damaged or locked; null for all other causes.</summary>
    public string? ObjectName { get; private init; }

    /// <summary>Whether a request has failed, which says nothing about the archive's content.</summary>
    public bool IsOutage => kind is ArchiveError.Unavailable or ArchiveError.Denied;

    public bool IsLocked => kind == ArchiveError.Locked;

    public static ArchiveException Locked(string name, string reason) => Of(ArchiveError.Locked, name, reason);

    public static ArchiveException Missing(string name) => Of(ArchiveError.Missing, name, "is missing.");

    public static ArchiveException Damaged(string name) => Of(ArchiveError.Damaged, name, "is damaged.");

    private static ArchiveException Of(ArchiveError kind, string name, string problem) =>
        new(kind, $"The archive's object {name} {problem}") { ObjectName = name };
}
