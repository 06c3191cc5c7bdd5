namespace Quorleans;

/// <summary>
/// Creates files and folders that only their owner may use. Existing ones keep their modes. On Windows, new ones inherit the rights of
/// their folder.
/// </summary>
internal static partial class PrivateFiles
{
    private const UnixFileMode OfFile = UnixFileMode.UserRead | UnixFileMode.UserWrite, OfFolder = OfFile | UnixFileMode.UserExecute;

    /// <summary>Creates a folder unless it exists. Missing folders above it get the usual mode, because others may share them.</summary>
    public static DirectoryInfo CreateFolder(string path) =>
        OperatingSystem.IsWindows() ? Directory.CreateDirectory(path) : Directory.CreateDirectory(path, OfFolder);

    /// <summary>Opens a file, and creates it if <paramref name="mode"/> says so.</summary>
    public static FileStream Open(string path, FileMode mode, FileAccess access, FileShare share, int bufferBytes = 4096)
    {
        FileStreamOptions options = new() { Mode = mode, Access = access, Share = share, BufferSize = bufferBytes };
        if (!OperatingSystem.IsWindows() && mode is not (FileMode.Open or FileMode.Truncate)) options.UnixCreateMode = OfFile;
        return new FileStream(path, options);
    }

    /// <summary>Writes a whole file.</summary>
    public static void Write(string path, ReadOnlySpan<byte> content)
    {
        using FileStream file = Open(path, FileMode.Create, FileAccess.Write, FileShare.Read, bufferBytes: 0);
        file.Write(content);
    }

    /// <summary>Takes all rights to a temporary file or folder away from other users, if this process can.</summary>
    public static void Restrict(string path) => TrySetMode(path, Directory.Exists(path) ? OfFolder : OfFile);

    /// <summary>Gives a file or folder the mode of the one that it is about to replace, if there is one.</summary>
    public static void KeepMode(string replaced, string replacement)
    {
        if (OperatingSystem.IsWindows()) return;
        try
        {
            FileSystemInfo old = Directory.Exists(replacement) ? new DirectoryInfo(replaced) : new FileInfo(replaced);
            // A link's own mode allows everything.
            if (old.LinkTarget is not null) old = old.ResolveLinkTarget(returnFinalTarget: true) ?? old;
            if (old.Exists) TrySetMode(replacement, old.UnixFileMode);
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            // The link leads nowhere, so there is no mode to keep.
        }
    }

    private static void TrySetMode(string path, UnixFileMode mode)
    {
        try
        {
            if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(path, mode);
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            // Some file systems, such as SMB shares, have the same mode for all files.
        }
    }
}
