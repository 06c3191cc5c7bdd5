namespace Quorleans.Archive;

/// <summary>The archive cannot be used, or lacks what was asked for. The message names the cause and the remedy.</summary>
internal sealed class ArchiveException(string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>The name of the object that is missing or damaged; null for all other causes.</summary>
    public string? ObjectName { get; private init; }

    public static ArchiveException Missing(string name) => new($"The archive's object {name} is missing.") { ObjectName = name };

    public static ArchiveException Damaged(string name) => new($"The archive's object {name} is damaged.") { ObjectName = name };
}
