namespace Quorleans.Raft.Storage;

/// <summary>
/// A node's data directory, as a flat set of files. <see cref="IDiskFile.Sync"/> makes a file's bytes durable, <see cref="SyncDirectory"/> the names
/// of files. Methods throw <see cref="DiskException"/>. Never retry a failed sync: the kernel drops the pages that it could not write, so the next
/// sync succeeds without them.
/// </summary>
public interface IDisk
{
    /// <summary>The path of the directory, for messages.</summary>
    string Path { get; }

    /// <summary>Free space in bytes; <see cref="long.MaxValue"/> if unknown. Other programs may use it at any time.</summary>
    long AvailableBytes => long.MaxValue;

    /// <summary>The size of the file system in bytes; <see cref="long.MaxValue"/> if unknown.</summary>
    long TotalBytes => long.MaxValue;

    /// <summary>The names of all files, in ordinal order.</summary>
    IReadOnlyList<string> List();

    /// <summary>Whether a file with this name exists.</summary>
    /// <param name="name">A plain file name.</param>
    bool Exists(string name);

    /// <summary>Opens an existing file for reading and writing.</summary>
    /// <param name="name">A plain file name.</param>
    /// <exception cref="DiskException">The file does not exist or cannot be opened.</exception>
    IDiskFile Open(string name);

    /// <summary>Creates an empty file. Replaces an existing one with the same name.</summary>
    /// <param name="name">A plain file name.</param>
    IDiskFile Create(string name);

    /// <summary>
    /// Creates a file of <paramref name="bytes"/> zeros and syncs it with its name. All its blocks are allocated, so that later
    /// writes and syncs inside it change no metadata.
    /// </summary>
    /// <param name="name">A plain file name that does not exist yet.</param>
    /// <param name="bytes">Its size in bytes.</param>
    /// <exception cref="DiskFullException">There is not enough space. No file remains.</exception>
    IDiskFile Allocate(string name, long bytes);

    /// <summary>Renames a file atomically. Replaces an existing one with the new name.</summary>
    void Rename(string from, string to);

    /// <summary>Deletes a file, if it exists. Open handles remain usable.</summary>
    /// <param name="name">A plain file name.</param>
    void Delete(string name);

    /// <summary>Makes all earlier creations, renames and deletions durable.</summary>
    void SyncDirectory();
}
