using System.ComponentModel;
using Microsoft.Win32.SafeHandles;

namespace Quorleans.MapReduce.Engine;

/// <summary>The folder of a job's temporary files and unpublished output. Tests replace it with a failing disk.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public class WorkFiles
{
    private const int ErrorNoSpace = 28;
    private const int ErrorQuota = 122;
    private int _next;

    /// <param name="folder">An existing folder of the job's own.</param>
    public WorkFiles(string folder) => Folder = folder;

    /// <summary>The folder.</summary>
    public string Folder { get; }

    /// <summary>A new, unique path in the folder.</summary>
    public string NewPath(string prefix) => Path.Combine(Folder, $"{prefix}-{Interlocked.Increment(ref _next)}");

    /// <summary>Creates a file, or replaces an existing one.</summary>
    /// <exception cref="MapReduceException">It cannot be created.</exception>
    public virtual SafeFileHandle Create(string path)
    {
        try
        {
            // .NET truncates what it opens with FileMode.Create, even a new file, and ext4 then writes the whole file to the disk when it is closed.
            if (File.Exists(path)) File.Delete(path);
            return File.OpenHandle(path, FileMode.CreateNew, FileAccess.Write, FileShare.Read | FileShare.Delete);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Failed("created", path, e);
        }
    }

    /// <summary>Writes bytes at a place in a file.</summary>
    /// <exception cref="MapReduceException">The disk is full or failing.</exception>
    public void Write(SafeFileHandle file, string path, ReadOnlySpan<byte> bytes, long offset)
    {
        try
        {
            WriteCore(file, bytes, offset);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Failed("written", path, e);
        }
    }

    /// <summary>Writes a whole file.</summary>
    /// <param name="name">Its name in the folder.</param>
    /// <param name="bytes">Its content.</param>
    /// <param name="durable">Whether the content must survive a power failure.</param>
    /// <exception cref="MapReduceException">The disk is full or failing.</exception>
    public void WriteFile(string name, ReadOnlySpan<byte> bytes, bool durable)
    {
        string path = Path.Combine(Folder, name);
        using SafeFileHandle file = Create(path);
        if (bytes.Length > 0) Write(file, path, bytes, 0);
        if (durable) DurableFiles.Sync(file, path);
    }

    /// <summary>Writes bytes.</summary>
    protected virtual void WriteCore(SafeFileHandle file, ReadOnlySpan<byte> bytes, long offset) => RandomAccess.Write(file, bytes, offset);

    internal static MapReduceException Failed(string what, string path, Exception e) => e is IOException { HResult: ErrorNoSpace or ErrorQuota }
        ? new MapReduceException(JobFailure.DiskFull, $"no space left on the disk of {path}: make room there, or choose another folder", e)
        : new MapReduceException(JobFailure.Storage, $"{path} cannot be {what}: {e.Message}", e);
}
