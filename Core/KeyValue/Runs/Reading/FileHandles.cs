using Quorleans.Raft.Storage;

namespace Quorleans.KeyValue.Runs;

/// <summary>Reads run files through a limited number of handles. The least recently used one is closed first. Thread-safe.</summary>
internal sealed class FileHandles(IDisk disk, int limit) : IDisposable
{
    private readonly Lock _lock = new();
    private readonly LinkedList<RunFile> _open = new();
    private long _reads, _bytesRead;
    private bool _disposed;

    /// <summary>The number of open files.</summary>
    public int Count => _open.Count;

    /// <summary>The number of reads so far.</summary>
    public long Reads => Volatile.Read(ref _reads);

    /// <summary>The bytes read so far.</summary>
    public long BytesRead => Volatile.Read(ref _bytesRead);

    public void Dispose()
    {
        lock (_lock)
        {
            _disposed = true;
            Trim(0);
        }
    }

    internal void Read(RunFile file, long offset, Span<byte> destination)
    {
        int read;
        try
        {
            IDiskFile handle = Enter(file, destination.Length);
            try
            {
                read = handle.Read(offset, destination);
            }
            finally
            {
                Leave(file);
            }
        }
        catch (DiskException cause) when (cause is not FileUnavailableException)
        {
            throw new RunDamagedException(disk.Path, file.Name, offset, cause.Message.TrimEnd('.'), cause);
        }

        if (read < destination.Length) throw new RunDamagedException(disk.Path, file.Name, offset, "the file ends too early");
    }

    internal void Close(RunFile file)
    {
        lock (_lock) CloseIfIdle(file);
    }

    private IDiskFile Enter(RunFile file, int bytes)
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            if (file.Handle is null) file.Handle = Open(file.Name);
            else _open.Remove(file.Node);
            _open.AddLast(file.Node);
            file.Readers++;
            _reads++;
            _bytesRead += bytes;
            return file.Handle;
        }
    }

    private void Leave(RunFile file)
    {
        lock (_lock)
        {
            file.Readers--;
            Trim(_disposed ? 0 : limit);
        }
    }

    private IDiskFile Open(string name)
    {
        Trim(limit - 1);
        try
        {
            return disk.Open(name);
        }
        catch (FileUnavailableException) when (_open.Count > 0)
        {
            // The process may be out of handles.
            Trim(_open.Count / 2);
            return disk.Open(name);
        }
    }

    private void Trim(int count)
    {
        for (LinkedListNode<RunFile>? node = _open.First; node is not null && _open.Count > count;)
        {
            RunFile file = node.Value;
            node = node.Next;
            CloseIfIdle(file);
        }
    }

    private void CloseIfIdle(RunFile file)
    {
        if (file.Readers > 0 || file.Handle is not { } handle) return;
        _open.Remove(file.Node);
        file.Handle = null;
        handle.Dispose();
    }
}
