using System.Diagnostics.CodeAnalysis;

namespace Quorleans.Archive;

/// <summary>An archive in a folder, with a file for each object. Only their owner may read them.</summary>
/// <param name="root">The folder's full path. The first object creates it.</param>
/// <param name="listMounts">Lists the mount points; null for those of this machine.</param>
[SuppressMessage("Usage", "CA2213", Justification = "Calls that hang release the semaphore later, and it holds no resource.")]
internal sealed class FolderStorage(string root, Func<string[]>? listMounts = null) : IArchiveStorage
{
    private const string Unfinished = ".part";
    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromDays(1);

    // A network file system may hang. Its calls must neither take threads of the application's pool, nor pile up.
    private readonly SemaphoreSlim _threads = new(32);
    private readonly Lock _creating = new();
    private readonly MountGuard _guard = new(root, listMounts ?? Environment.GetLogicalDrives);

    /// <inheritdoc/>
    public Task<bool> CreateAsync(string name, byte[] content, CancellationToken cancellationToken) => RunAsync(
        () =>
        {
            _guard.Check();
            string path = PathOf(name), part = $"{path}.{Guid.NewGuid():N}{Unfinished}";
            if (Path.GetDirectoryName(path) is { } folder && !Directory.Exists(folder))
            {
                CreateRoot();
                CreateFolder(folder);
            }

            try
            {
                using (FileStream file = PrivateFiles.Open(part, FileMode.CreateNew, FileAccess.Write, FileShare.Read, bufferBytes: 0))
                {
                    file.Write(content);
                    FileSync.Sync(file.SafeFileHandle);
                }

                bool isCreated = PrivateFiles.TryRename(part, path);
                // The existing file may be this writer's own, from an attempt that has failed here.
                FileSync.SyncName(path);
                _guard.Check();
                return isCreated;
            }
            finally
            {
                File.Delete(part);
            }
        },
        cancellationToken);

    /// <inheritdoc/>
    public Task<byte[]?> ReadAsync(string name, long offset, int length, CancellationToken cancellationToken) => RunAsync(
        () =>
        {
            try
            {
                using FileStream file = new(PathOf(name), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, 0);
                byte[] bytes = new byte[Math.Clamp(file.Length - offset, 0, length)];
                file.Position = offset;
                file.ReadExactly(bytes);
                return bytes;
            }
            catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
            {
                _guard.Check();
                return null;
            }
        },
        cancellationToken);

    /// <inheritdoc/>
    public async Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellationToken) =>
        [.. (await ListSizesAsync(folder, cancellationToken)).Keys];

    /// <inheritdoc/>
    public Task<IReadOnlyDictionary<string, long?>> ListSizesAsync(string folder, CancellationToken cancellationToken) =>
        RunAsync<IReadOnlyDictionary<string, long?>>(() => List(folder), cancellationToken);

    /// <inheritdoc/>
    public Task DeleteAsync(IReadOnlyList<string> names, CancellationToken cancellationToken) => RunAsync(
        () =>
        {
            foreach (string name in names) File.Delete(PathOf(name));
            return true;
        },
        cancellationToken);

    /// <inheritdoc/>
    public void Dispose()
    {
    }

    /// <summary>Whether a listed name is that of an unfinished file.</summary>
    public static bool IsUnfinished(string name) => name.EndsWith(Unfinished, StringComparison.Ordinal);

    private static void CreateFolder(string path)
    {
        if (Directory.Exists(path)) return;
        if (Path.GetDirectoryName(path) is { } parent) CreateFolder(parent);
        PrivateFiles.CreateFolder(path);
        FileSync.SyncName(path);
    }

    // A folder with other content may be a project's, whose files Git must still see.
    private void CreateRoot()
    {
        lock (_creating)
        {
            CreateFolder(root);
            if (!Directory.EnumerateFileSystemEntries(root).Any()) PrivateFiles.Write(PathOf(".gitignore"), "*\n"u8);
        }
    }

    private Dictionary<string, long?> List(string folder)
    {
        _guard.Check();
        Dictionary<string, long?> sizes = [];
        try
        {
            foreach (FileInfo file in new DirectoryInfo(PathOf(folder)).EnumerateFiles())
            {
                // An unfinished file that a killed process has left is listed, so that it is deleted.
                if (IsUnfinished(file.Name) && DateTime.UtcNow - file.LastWriteTimeUtc <= AbandonedAfter) continue;
                // The file may be gone by now, and the length of a link is not that of its target.
                sizes[folder + file.Name] = file.Exists && !file.Attributes.HasFlag(FileAttributes.ReparsePoint) ? file.Length : null;
            }

            return sizes;
        }
        catch (DirectoryNotFoundException)
        {
            return [];
        }
    }

    private string PathOf(string name) => Path.Combine(root, name);

    private async Task<T> RunAsync<T>(Func<T> call, CancellationToken cancellationToken)
    {
        await _threads.WaitAsync(cancellationToken);
        const TaskCreationOptions options = TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously;
        return await Task.Factory.StartNew(Run, CancellationToken.None, options, TaskScheduler.Default).WaitAsync(cancellationToken);

        T Run()
        {
            try
            {
                return call();
            }
            finally
            {
                _threads.Release();
            }
        }
    }
}
