namespace Quorleans.Sql;

/// <summary>The private folder of one database. Creating one removes those of killed processes.</summary>
internal sealed class WorkFolder : IDisposable
{
    private const string Prefix = "quorleans-sql-", LockName = "lock";
    private readonly string _path;
    private readonly FileStream? _lock;
    private readonly Lock _removal = new();

    public WorkFolder(string parent)
    {
        _path = PrivateFiles.CreateFolder(Path.Combine(parent, NewName())).FullName;
        try
        {
            foreach (string other in Directory.GetDirectories(parent, Prefix + new string('?', 32))) Try(() => RemoveIfAbandoned(other));
            _lock = PrivateFiles.Open(PathOf(LockName), FileMode.CreateNew, FileAccess.Write, FileShare.None, bufferBytes: 0);
            _lock.WriteByte(1);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public string PathOf(string name) => Path.Combine(_path, name);

    /// <summary>Removes the folder while it is in use, because the process is about to end.</summary>
    public void Abort()
    {
        // Under another name, it gets no new files.
        string moved = Path.Combine(Path.GetDirectoryName(_path)!, NewName());
        lock (_removal)
        {
            Try(() => Directory.Move(_path, moved));
            Try(() => Remove(Directory.Exists(moved) ? moved : _path));
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _lock?.Dispose();
        lock (_removal) Try(() => Remove(_path));
    }

    private static string NewName() => $"{Prefix}{Guid.NewGuid():N}";

    private static void RemoveIfAbandoned(string folder)
    {
        // The owner of an empty file may be about to lock it.
        FileInfo file = new(Path.Combine(folder, LockName));
        if (file is not { Exists: true, Length: > 0, Directory.LinkTarget: null }) return;
        file.Open(FileMode.Open, FileAccess.Write, FileShare.None).Dispose();
        Remove(folder);
    }

    private static void Remove(string folder) => Directory.Delete(folder, recursive: true);

    private static void Try(Action remove)
    {
        try
        {
            remove();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The folder is in use or another user's, or another process removes it.
        }
    }
}
