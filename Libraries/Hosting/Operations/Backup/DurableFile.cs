namespace Quorleans.Hosting;

/// <summary>A file that is written under another name and then renamed, so that a file of its own name is always complete.</summary>
/// <remarks>Only its owner may read it, unless it replaces a file with another mode.</remarks>
internal sealed class DurableFile
{
    /// <summary>The text after the name of an unfinished file.</summary>
    public const string PartEnding = ".part";

    private readonly string _path;
    private readonly FileStream _part;

    private DurableFile(string path, FileStream part) => (_path, _part) = (path, part);

    /// <summary>Creates the unfinished file. The caller must call <see cref="WriteAsync"/> next.</summary>
    /// <exception cref="IOException">It cannot be created, or another process writes it.</exception>
    public static DurableFile Begin(string path)
    {
        FileStream part = PrivateFiles.Open(path + PartEnding, FileMode.Create, FileAccess.Write, FileShare.None);
        // A killed process may have left the file, with another mode.
        PrivateFiles.Restrict(part.Name);
        return new DurableFile(path, part);
    }

    /// <summary>Writes the content, and makes content and name durable. A failure removes the unfinished file.</summary>
    /// <param name="write">Writes the content.</param>
    /// <param name="overwrite">Whether a file of this name may be replaced.</param>
    /// <param name="syncName">Makes the name durable.</param>
    /// <exception cref="IOException">The disk is full or failing, or the name exists.</exception>
    public async Task WriteAsync(Func<Stream, Task> write, bool overwrite, Action<string> syncName)
    {
        string part = _path + PartEnding;
        try
        {
            await using (_part.ConfigureAwait(false))
            {
                await write(_part).ConfigureAwait(false);
                await _part.FlushAsync().ConfigureAwait(false);
                PrivateFiles.KeepMode(_path, part);
                FileSync.Sync(_part.SafeFileHandle);
            }

            if (overwrite) File.Move(part, _path, overwrite: true);
            else if (!PrivateFiles.TryRename(part, _path)) throw new IOException($"The file '{_path}' already exists.");
            syncName(_path);
        }
        catch
        {
            if (File.Exists(part)) File.Delete(part);
            throw;
        }
    }
}
