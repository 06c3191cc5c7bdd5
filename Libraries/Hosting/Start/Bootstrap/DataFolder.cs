namespace Quorleans.Hosting;

/// <summary>The folder with the data directories of an application's nodes.</summary>
internal static class DataFolder
{
    /// <summary>The subfolder into which a restore writes a node.</summary>
    public const string Draft = ".restoring";

    /// <summary>Refuses the folder of a single node, or an unfinished restore. A new, empty store would begin inside it.</summary>
    /// <param name="path">The folder.</param>
    /// <exception cref="ClusterException">It is such a folder.</exception>
    public static void RefuseNodeFolder(string path)
    {
        if (Directory.Exists(Path.Combine(path, Draft)))
        {
            throw new ClusterException(ClusterError.DataDirectory, $"The data directory '{Path.GetFullPath(path)}' has an unfinished "
                + $"restore. Wait for `quorleans archive restore`, or repeat it. To begin empty instead, delete its folder '{Draft}'.");
        }

        // Earlier programs have created stores inside such folders, and those must still open.
        if (!IsNodeFolder(path) || Directory.EnumerateDirectories(path).Any(IsNodeFolder)) return;
        string folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        throw new ClusterException(ClusterError.DataDirectory, $"The data directory '{folder}' is the folder of a single node, so this "
            + $"process would begin without that data. Name its parent, '{Path.GetDirectoryName(folder)}'.");
    }

    /// <summary>Refuses a folder without a node that has a data directory inside. An empty store would begin beside that.</summary>
    /// <param name="path">The folder.</param>
    /// <param name="node">The name of the process's node.</param>
    /// <exception cref="ClusterException">It is such a folder.</exception>
    public static void RefuseFolderAbove(string path, string node)
    {
        if (Directory.Exists(Path.Combine(path, node)) || FoldersOf(path).Any(IsNodeFolder)) return;
        string folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        if (FoldersOf(folder).FirstOrDefault(static inner => FoldersOf(inner).Any(IsNodeFolder)) is not { } store) return;
        throw new ClusterException(ClusterError.DataDirectory, $"The data directory '{folder}' has no node's data, but '{store}' has, so "
            + $"this process would begin without that data. Name '{store}'. If that is another application's, or a copy, name an empty "
            + $"folder, or create the folder '{Path.Combine(folder, node)}'.");
    }

    /// <summary>
    /// Creates the folder if it does not exist, with a file that hides its content from Git. Most projects ignore <c>*.log</c>, so that a
    /// repository would have a node's identity without its log.
    /// </summary>
    /// <param name="path">The folder.</param>
    public static void Create(string path)
    {
        try
        {
            if (Directory.Exists(path)) return;
            PrivateFiles.CreateFolder(path);
            PrivateFiles.Write(Path.Combine(path, ".gitignore"), "*\n"u8);
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            // The node opens its directory next, and reports the error with the remedy.
        }
    }

    private static bool IsNodeFolder(string folder) => File.Exists(Path.Combine(folder, Raft.Storage.NodeIdentity.FileName));

    private static string[] FoldersOf(string path)
    {
        try
        {
            return Directory.Exists(path) ? Directory.GetDirectories(path) : [];
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            // Such as lost+found.
            return [];
        }
    }
}
