using System.Globalization;
using Quorleans.Raft.Storage;

namespace Quorleans.KeyValue.Runs;

/// <summary>
/// The run files of one data directory, with their page cache and open handles. Thread-safe. It has no thread and no clock: all I/O
/// happens in the caller's calls. <see cref="Open"/> and the reference counts never wait for the disk.
/// </summary>
internal sealed class RunStore : IDisposable
{
    /// <summary>The beginning of each file's name.</summary>
    public const string Prefix = "run-";

    private const int Digits = 16;
    private readonly Lock _lock = new();
    private readonly Dictionary<string, RunFile> _files = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _unused = new(StringComparer.Ordinal);
    private readonly ulong _seed;
    private long _lastNumber = -1;
    private long _bytesWritten;

    /// <summary>Creates the store without touching the disk.</summary>
    /// <param name="disk">The data directory.</param>
    /// <param name="options">The sizes.</param>
    /// <param name="hash">The hash of items. It must be the same whenever the files are used.</param>
    /// <param name="seed">Makes the salts. It should differ between nodes and between starts.</param>
    public RunStore(IDisk disk, RunOptions options, ItemHash hash, ulong seed)
    {
        options.Validate();
        (Disk, Options, Hash, _seed) = (disk, options, hash, seed);
        Cache = new PageCache(options.CacheBytes, options.BlockBytes);
        Handles = new FileHandles(disk, options.MaxOpenFiles);
    }

    public IDisk Disk { get; }

    public RunOptions Options { get; }

    public ItemHash Hash { get; }

    public PageCache Cache { get; }

    /// <summary>The open files, with the counts of reads.</summary>
    public FileHandles Handles { get; }

    /// <summary>The bytes written so far, by checkpoints, merges and copies.</summary>
    public long BytesWritten => Interlocked.Read(ref _bytesWritten);

    /// <summary>Whether <see cref="DeleteUnused"/> has work.</summary>
    public bool HasUnused
    {
        get
        {
            lock (_lock) return _unused.Count > 0;
        }
    }

    /// <summary>Opens a run without any I/O. The caller owns one reference.</summary>
    public Run Open(RunInfo info)
    {
        lock (_lock) return new Run(this, Hold(info.File, info.Length), info);
    }

    /// <summary>Creates a file for one or more runs, named <c>run-OWNER-NUMBER</c>.</summary>
    /// <param name="owner">A part of a file name that tells whose runs these are, such as a group's name.</param>
    /// <param name="format">The format of the runs. Copies keep their own.</param>
    /// <exception cref="DiskException">The file cannot be created.</exception>
    public RunFileWriter Create(string owner, RunFormat format = RunFormat.Plain)
    {
        long highest = Volatile.Read(ref _lastNumber) < 0 ? Disk.List().Select(NumberOf).Append(0).Max() : 0;
        RunFile file;
        long number;
        lock (_lock)
        {
            // An open run may name a file that is missing.
            if (_lastNumber < 0) _lastNumber = _files.Keys.Select(NumberOf).Append(highest).Max();
            number = ++_lastNumber;
            file = Hold(string.Create(CultureInfo.InvariantCulture, $"{Prefix}{owner}-{number:x16}"), 0);
        }

        try
        {
            return new RunFileWriter(this, file, Disk.Create(file.Name), KeyFilter.Mix(KeyFilter.Mix(_seed) + (ulong)number), format);
        }
        catch
        {
            Release(file, 0);
            throw;
        }
    }

    /// <summary>
    /// Deletes the files whose runs have all been released. So each manifest that a restart could load must hold references to its runs.
    /// </summary>
    /// <returns>The number of files.</returns>
    /// <exception cref="DiskException">A file cannot be deleted. The next call tries it again.</exception>
    public int DeleteUnused()
    {
        string[] names;
        lock (_lock) names = [.. _unused];
        return names.Count(DeleteIfUnused);
    }

    /// <summary>Deletes the files that no open run and no writer uses: the remains of a crash. Open all manifests' runs first.</summary>
    /// <param name="owner">Restricts it to the files that were created for this owner; null for all run files.</param>
    /// <returns>The number of files.</returns>
    /// <exception cref="DiskException">A file cannot be deleted.</exception>
    public int DeleteUnknown(string? owner = null) =>
        Disk.List().Where(name => NumberOf(name) > 0 && (owner is null || name[Prefix.Length..^(Digits + 1)] == owner))
            .Count(DeleteIfUnused);

    /// <summary>Closes the files and deletes nothing. Later reads throw <see cref="ObjectDisposedException"/>.</summary>
    public void Dispose() => Handles.Dispose();

    internal void CountWritten(int bytes) => Interlocked.Add(ref _bytesWritten, bytes);

    internal void Release(RunFile file, long bytes)
    {
        lock (_lock)
        {
            file.UsedBytes -= bytes;
            if (--file.References == 0) _unused.Add(file.Name);
        }
    }

    internal long UsedBytesOf(RunFile file)
    {
        lock (_lock) return file.UsedBytes;
    }

    internal bool DeleteIfUnused(string name)
    {
        RunFile? file;
        lock (_lock)
        {
            if (_files.TryGetValue(name, out file) && file.References > 0) return false;
            _files.Remove(name);
            _unused.Remove(name);
        }

        try
        {
            if (file is not null) Handles.Close(file);
            Disk.Delete(name);
            return true;
        }
        catch (DiskException)
        {
            lock (_lock) _unused.Add(name);
            throw;
        }
    }

    private RunFile Hold(string name, long bytes)
    {
        if (!_files.TryGetValue(name, out RunFile? file)) _files.Add(name, file = new RunFile(name));
        _unused.Remove(name);
        file.References++;
        file.UsedBytes += bytes;
        return file;
    }

    /// <summary>The number in the name of a run file; 0 for other names.</summary>
    private static long NumberOf(string name) =>
        name.Length > Prefix.Length + Digits && name.StartsWith(Prefix, StringComparison.Ordinal) && name[^(Digits + 1)] == '-'
        && long.TryParse(name.AsSpan(^Digits), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long number)
            ? number
            : 0;
}
