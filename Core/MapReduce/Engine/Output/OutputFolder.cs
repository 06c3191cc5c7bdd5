using System.ComponentModel;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Quorleans.MapReduce.Engine;

/// <summary>
/// Builds a job's output in a hidden folder beside the target. One rename publishes the output. Disposing removes
/// everything that was not published.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class OutputFolder : IDisposable
{
    private const string LockName = "lock";
    private const string ContentName = "output";
    private const string OldName = "old";
    private const int MostTries = 100;
    private const int ExclusiveWithoutWaiting = 2 | 4;
    private readonly IReadOnlyList<string>? _replacing;
    private readonly string _staging;
    private readonly Lock _publishing = new();
    private FileStream? _lock;
    private bool _isPublished;
    private bool _isClosed;

    // With the inputs of a job that may replace an old output; null for one that may not.
    private OutputFolder(string target, IReadOnlyList<string>? replacing)
    {
        Target = target;
        _replacing = replacing;
        _staging = Path.Combine(Path.GetDirectoryName(target)!, $".{Path.GetFileName(target)}.mr-{Guid.NewGuid():n}");
        Content = Path.Combine(_staging, ContentName);
        Work = Path.Combine(_staging, "work");
    }

    /// <summary>The path of the output.</summary>
    public string Target { get; }

    /// <summary>The folder in which the output is built.</summary>
    public string Content { get; }

    /// <summary>For temporary files.</summary>
    public string Work { get; }

    /// <summary>Begins an output. Programs that were compiled against commit ee343fb call this overload.</summary>
    /// <inheritdoc cref="Begin(string, bool, IReadOnlyList{string})"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static OutputFolder Begin(string path, bool overwrite) => Begin(path, overwrite, inputs: null);

    /// <summary>Begins an output.</summary>
    /// <param name="path">The path of the output.</param>
    /// <param name="overwrite">Whether the output of an earlier job is replaced, in the moment of publication; see <see cref="OldOutput"/>.</param>
    /// <param name="inputs">The job's input files, as full paths: a folder that holds one of them is never replaced.</param>
    /// <exception cref="MapReduceException">Something is there that must stay, or its parent cannot be written.</exception>
    public static OutputFolder Begin(string path, bool overwrite, IReadOnlyList<string>? inputs = null)
    {
        string target = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        if (Path.GetDirectoryName(target) is null) throw new MapReduceException(JobFailure.Output, $"{target} cannot be an output folder");
        RemoveAbandoned(target);
        if (File.Exists(target)) throw new MapReduceException(JobFailure.Output, $"the output {target} is a file; name a folder");
        if (!overwrite && Directory.Exists(target)) throw FolderRename.AlreadyThere(target);
        if (overwrite) OldOutput.Check(target, inputs ?? []);
        OutputFolder folder = new(target, overwrite ? inputs ?? [] : null);
        try
        {
            // The output itself gets the usual modes, because other programs read it. They apply once it leaves this folder.
            PrivateFiles.CreateFolder(folder._staging);
            Directory.CreateDirectory(folder.Content);
            Directory.CreateDirectory(folder.Work);
            folder._lock = Hold(folder._staging);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            folder.Dispose();
            throw new MapReduceException(JobFailure.Output, $"the output {target} cannot be created: {e.Message}", e);
        }

        return folder;
    }

    /// <summary>Publishes the output.</summary>
    /// <param name="durable">Whether it must be durable from then on.</param>
    /// <exception cref="MapReduceException">Something is there by now that must stay, or the rename failed: nothing was published.</exception>
    /// <exception cref="OperationCanceledException">The folder was closed before: nothing was published.</exception>
    public void Publish(bool durable)
    {
        if (durable) DurableFiles.SyncFolder(Content);
        lock (_publishing)
        {
            if (_isClosed) throw new OperationCanceledException();
            FolderRename.Publish(Content, Target, _replacing, Path.Combine(_staging, OldName));
            _isPublished = true;
        }

        if (durable) DurableFiles.SyncFolder(Path.GetDirectoryName(Target)!);
    }

    /// <summary>From now on nothing can be published, even if a thread of the job still runs.</summary>
    /// <returns>False when the output had been published before.</returns>
    public bool Close()
    {
        lock (_publishing)
        {
            _isClosed = true;
            return !_isPublished;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        // A replaced output is in one of these. The lock is held until nothing is left, so that no other process removes the folder meanwhile.
        DeleteFiles(Content);
        DeleteFiles(Path.Combine(_staging, OldName));
        Remove(_staging);
        _lock?.Dispose();
    }

    // A process that was killed leaves its folder; the next one for the same output removes it. The lock shows whether a process still uses the folder.
    private static void RemoveAbandoned(string target)
    {
        string parent = Path.GetDirectoryName(target)!;
        if (!Directory.Exists(parent)) return;
        try
        {
            foreach (string other in Directory.EnumerateDirectories(parent, $".{Path.GetFileName(target)}.mr-*"))
            {
                if (!File.Exists(Path.Combine(other, LockName))) continue;
                using FileStream? held = Hold(other);
                if (held is null) continue;

                // The process may have been killed while it replaced an old output.
                if (Directory.Exists(Path.Combine(other, ContentName))) FolderRename.Restore(Path.Combine(other, OldName), target);
                Remove(other);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or MapReduceException)
        {
            // This process may not delete them, and the job does not need them.
        }
    }

    /// <summary>
    /// Deletes the files directly in a folder, several at a time: the system frees the memory of their contents, which takes long for large files. Errors are
    /// left to the deletion of the folder itself.
    /// </summary>
    internal static void DeleteFiles(string folder)
    {
        string[] files = [];
        Try(() => files = Directory.Exists(folder) ? Directory.GetFiles(folder) : []);
        Parallel.ForEach(files, static file => Try(() => File.Delete(file)));

        static void Try(Action action)
        {
            try
            {
                action();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The folder's deletion finds the same error.
            }
        }
    }

    // Null when another process holds the folder, or when that cannot be known because the file system has no locks.
    private static FileStream? Hold(string folder)
    {
        FileStream file;
        try
        {
            file = new FileStream(Path.Combine(folder, LockName), FileMode.OpenOrCreate, FileAccess.ReadWrite, OperatingSystem.IsWindows() ? FileShare.None : FileShare.ReadWrite, 1);
        }
        catch (Exception e) when (OperatingSystem.IsWindows() && e is IOException or UnauthorizedAccessException)
        {
            return null;
        }

        // .NET ignores errors of this call, and can be told not to make it.
        if (OperatingSystem.IsWindows() || Flock(file.SafeFileHandle, ExclusiveWithoutWaiting) == 0) return file;
        file.Dispose();
        return null;
    }

    private static void Remove(string folder)
    {
        for (int tries = 0; tries < MostTries; tries++)
        {
            try
            {
                Directory.Delete(folder, recursive: true);
                return;
            }
            catch (DirectoryNotFoundException)
            {
                return;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // An abandoned thread may have created another file. The job's result is valid even if files remain here.
            }
        }
    }

    [LibraryImport("libc", EntryPoint = "flock")]
    private static partial int Flock(SafeFileHandle file, int operation);
}
