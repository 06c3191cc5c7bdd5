using System.ComponentModel;

namespace Quorleans.Raft.Storage;

/// <summary>Operations on files of a data directory.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DiskExtensions
{
    /// <summary>Writes a small file durably and atomically. After a crash, the file has either the old content or the new one.</summary>
    /// <param name="disk">The data directory.</param>
    /// <param name="name">The file's name. The new content is first written to a file with the suffix <c>.tmp</c>.</param>
    /// <param name="content">The new content.</param>
    /// <exception cref="DiskException">The file cannot be written.</exception>
    public static void Replace(this IDisk disk, string name, ReadOnlySpan<byte> content)
    {
        ArgumentNullException.ThrowIfNull(disk);
        string temporary = name + ".tmp";
        using (IDiskFile file = disk.Create(temporary))
        {
            file.Write(0, content);
            file.Sync();
        }

        disk.Rename(temporary, name);
        disk.SyncDirectory();
    }
}
