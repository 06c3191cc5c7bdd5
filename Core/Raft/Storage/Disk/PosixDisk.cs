using System.ComponentModel;

namespace Quorleans.Raft.Storage;

/// <summary>The earlier name of <see cref="LocalDisk"/>.</summary>
/// <param name="path">The directory.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class PosixDisk(string path) : IDisk
{
    private readonly LocalDisk _disk = new(path);

    /// <inheritdoc/>
    public string Path => _disk.Path;

    /// <inheritdoc/>
    public long AvailableBytes => _disk.AvailableBytes;

    /// <inheritdoc/>
    public long TotalBytes => _disk.TotalBytes;

    /// <inheritdoc/>
    public IReadOnlyList<string> List() => _disk.List();

    /// <inheritdoc/>
    public bool Exists(string name) => _disk.Exists(name);

    /// <inheritdoc/>
    public IDiskFile Open(string name) => _disk.Open(name);

    /// <inheritdoc/>
    public IDiskFile Create(string name) => _disk.Create(name);

    /// <inheritdoc/>
    public IDiskFile Allocate(string name, long bytes) => _disk.Allocate(name, bytes);

    /// <inheritdoc/>
    public void Rename(string from, string to) => _disk.Rename(from, to);

    /// <inheritdoc/>
    public void Delete(string name) => _disk.Delete(name);

    /// <inheritdoc/>
    public void SyncDirectory() => _disk.SyncDirectory();
}
