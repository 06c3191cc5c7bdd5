using System.ComponentModel;

namespace Quorleans.Raft.Storage;

/// <summary>A snapshot is damaged, incomplete, of another group or of a newer format. It must not be used.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SnapshotCorruptException : Exception
{
    /// <summary>Creates the exception.</summary>
    public SnapshotCorruptException() { }

    /// <summary>Creates the exception with a message.</summary>
    public SnapshotCorruptException(string message) : base(message) { }

    /// <summary>Creates the exception with a message and its cause.</summary>
    public SnapshotCorruptException(string message, Exception? inner) : base(message, inner) { }

    /// <summary>Creates the exception.</summary>
    /// <param name="file">The file's name.</param>
    /// <param name="offset">The position of the error.</param>
    /// <param name="what">The error.</param>
    public SnapshotCorruptException(string file, long offset, string what) : base($"Snapshot '{file}' is not usable at offset {offset}: {what}.")
    {
        File = file;
        Offset = offset;
    }

    /// <summary>The file's name.</summary>
    public string File { get; } = "";

    /// <summary>The position of the error.</summary>
    public long Offset { get; }

    /// <summary>The format of the file, if it is newer than this program supports; the file is then not damaged. Otherwise 0.</summary>
    public int NewerFormat { get; init; }
}
