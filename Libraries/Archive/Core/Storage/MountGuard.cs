namespace Quorleans.Archive;

/// <summary>Tells a folder that has become unreachable from one that was emptied. Thread-safe.</summary>
/// <remarks>
/// An unmounted share leaves an empty mount point. Objects that are written there would be hidden by the next mount, after the store has
/// released their changes.
/// </remarks>
/// <param name="root">The folder's full path.</param>
/// <param name="listMounts">Lists the machine's mount points.</param>
internal sealed class MountGuard(string root, Func<string[]> listMounts)
{
    // The mount points above the folder when it last existed; null if it never has.
    private volatile string[]? _mounts;

    /// <exception cref="IOException">The folder was on a file system that is no longer mounted, or a file is now in its path.</exception>
    public void Check()
    {
        // This comes first, because a look into the folder makes an automounter mount it again.
        bool exists = Directory.Exists(root + Path.DirectorySeparatorChar);
        string[] mounts = listMounts();
        if (_mounts?.Except(mounts).FirstOrDefault() is { } gone)
            throw new IOException($"{gone} is no longer mounted. Mount it, or restart the node if the archive has moved on purpose.");
        if (exists) _mounts = [.. PathsTo(Resolve(root)).Intersect(mounts)];
        else if (_mounts is not null && PathsTo(root).FirstOrDefault(File.Exists) is { } file)
            throw new IOException($"{file} is no folder.");
    }

    private static IEnumerable<string> PathsTo(string? path)
    {
        for (; path is not null; path = Path.GetDirectoryName(path)) yield return path;
    }

    private static string Resolve(string path)
    {
        if (Path.GetDirectoryName(path) is not { } parent) return path;
        path = Path.Combine(parent = Resolve(parent), Path.GetFileName(path));
        return new DirectoryInfo(path).LinkTarget is { } target ? Resolve(Path.GetFullPath(target, parent)) : path;
    }
}
