using System.ComponentModel;
using Microsoft.Win32.SafeHandles;

namespace Quorleans.Raft.Storage;

/// <summary>A directory on a real disk of Linux, macOS or Windows.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LocalDisk : IDisk
{
    private static readonly byte[] Zeros = new byte[64 << 10];
    private readonly SystemFiles _system;

    /// <summary>Opens an existing directory.</summary>
    /// <param name="path">The directory.</param>
    public LocalDisk(string path) : this(path, SystemFiles.Current)
    {
    }

    /// <summary>Opens an existing directory with the file operations of a given system.</summary>
    internal LocalDisk(string path, SystemFiles system) => (Path, _system) = (System.IO.Path.GetFullPath(path), system);

    /// <inheritdoc/>
    public string Path { get; }

    /// <inheritdoc/>
    public IReadOnlyList<string> List()
    {
        try
        {
            List<string> names = [];
            foreach (string file in Directory.EnumerateFiles(Path)) names.Add(System.IO.Path.GetFileName(file));
            names.Sort(StringComparer.Ordinal);
            return names;
        }
        catch (Exception cause) when (IsDisk(cause))
        {
            throw _system.Translate("list", Path, cause);
        }
    }

    /// <inheritdoc/>
    public bool Exists(string name) => File.Exists(Full(name));

    /// <inheritdoc/>
    public IDiskFile Open(string name) => Open(name, FileMode.Open);

    /// <inheritdoc/>
    public long AvailableBytes => AskDrive(static drive => drive.AvailableFreeSpace);

    /// <inheritdoc/>
    public long TotalBytes => AskDrive(static drive => drive.TotalSize);

    private long AskDrive(Func<DriveInfo, long> question)
    {
        try
        {
            return question(new DriveInfo(Path));
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return long.MaxValue;
        }
    }

    /// <inheritdoc/>
    public IDiskFile Create(string name) => Open(name, FileMode.Create);

    /// <inheritdoc/>
    public IDiskFile Allocate(string name, long bytes)
    {
        LocalDiskFile file = Open(name, FileMode.CreateNew);
        try
        {
            for (long at = 0; at < bytes; at += Zeros.Length) file.Write(at, Zeros.AsSpan(0, (int)Math.Min(Zeros.Length, bytes - at)));
            file.Sync();
            SyncDirectory();
            return file;
        }
        catch (DiskException)
        {
            file.Dispose();
            Delete(name);
            throw;
        }
    }

    /// <inheritdoc/>
    public void Rename(string from, string to)
    {
        try
        {
            PrivateFiles.KeepMode(Full(to), Full(from));
            _system.Rename(Full(from), Full(to));
        }
        catch (Exception cause) when (IsDisk(cause))
        {
            throw _system.Translate("rename", Full(from), cause);
        }
    }

    /// <inheritdoc/>
    public void Delete(string name)
    {
        try
        {
            File.Delete(Full(name));
        }
        catch (Exception cause) when (IsDisk(cause))
        {
            throw _system.Translate("delete", Full(name), cause);
        }
    }

    /// <inheritdoc/>
    public void SyncDirectory() => _system.SyncDirectory(Path);

    internal static bool IsDisk(Exception cause) => cause is (IOException and not DiskException) or UnauthorizedAccessException;

    private LocalDiskFile Open(string name, FileMode mode)
    {
        string path = Full(name);
        try
        {
            FileStream file = PrivateFiles.Open(path, mode, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete, bufferBytes: 0);
            return new LocalDiskFile(_system, file, name, path);
        }
        catch (Exception cause) when (IsDisk(cause))
        {
            throw _system.Translate("open", path, cause);
        }
    }

    private string Full(string name)
    {
        if (name.Length == 0 || name != System.IO.Path.GetFileName(name) || name is "." or "..")
            throw new ArgumentException($"'{name}' is not a plain file name.", nameof(name));
        return System.IO.Path.Combine(Path, name);
    }
}

/// <summary>An open file on a real disk.</summary>
/// <remarks>.NET sets the mode of a new file only through a stream. All reads and writes use the stream's handle.</remarks>
internal sealed class LocalDiskFile(SystemFiles system, FileStream file, string name, string path) : IDiskFile
{
    private readonly SafeFileHandle _handle = file.SafeFileHandle;

    public string Name => name;

    public long Length
    {
        get
        {
            try
            {
                return RandomAccess.GetLength(_handle);
            }
            catch (Exception cause) when (LocalDisk.IsDisk(cause))
            {
                throw system.Translate("stat", path, cause);
            }
        }
    }

    public int Read(long offset, Span<byte> destination)
    {
        try
        {
            int total = 0;
            while (total < destination.Length)
            {
                int read = RandomAccess.Read(_handle, destination[total..], offset + total);
                if (read == 0) break;
                total += read;
            }

            return total;
        }
        catch (Exception cause) when (LocalDisk.IsDisk(cause))
        {
            throw system.Translate("read", path, cause);
        }
    }

    public void Write(long offset, ReadOnlySpan<byte> source)
    {
        try
        {
            RandomAccess.Write(_handle, source, offset);
        }
        catch (Exception cause) when (LocalDisk.IsDisk(cause))
        {
            throw system.Translate("write", path, cause);
        }
        catch (ArgumentOutOfRangeException cause)
        {
            // .NET throws this for EFBIG: the file exceeds a limit (ulimit -f, or that of the file system).
            throw new DiskException("write", path, UnixFiles.Efbig, cause);
        }
    }

    public void Sync() => system.Sync(_handle, path);

    public void Truncate(long length)
    {
        try
        {
            RandomAccess.SetLength(_handle, length);
        }
        catch (Exception cause) when (LocalDisk.IsDisk(cause))
        {
            throw system.Translate("truncate", path, cause);
        }
    }

    public void Dispose() => file.Dispose();
}
